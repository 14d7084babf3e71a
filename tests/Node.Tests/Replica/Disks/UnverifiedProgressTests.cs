using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class UnverifiedProgressTests
{
    private const string File = "/data/unverified";

    private readonly FaultInjectionFileSystem _files = new();

    public UnverifiedProgressTests() => _files.CreateDirectory("/data");

    [Fact]
    public void File_should_keep_its_format()
    {
        Start(2, synced: 10);
        Assert.Equal("1002220B090700000000000000100A", Convert.ToHexString(CheckedFile.Read(_files, File)!));
    }

    [Fact]
    public void Progress_should_stay_frozen_across_restarts_until_a_majority_confirms_the_disk()
    {
        Assert.Equal(10UL, Start(2, synced: 10).ToReport(At(20))[0].Synced);
        var progress = Start(3, synced: 20);
        var check = new IdentityCheck(TimeProvider.System, isNeeded: true, TimeSpan.Zero, progress);
        check.Use([new ReplicaId(2), new ReplicaId(3)]);

        check.Confirmed(new ReplicaId(2), isWitness: true);
        Assert.Equal((true, false, 10UL), (check.IsConfirmed, check.IsVerified, progress.ToReport(At(30))[0].Synced));

        check.Confirmed(new ReplicaId(3));
        Assert.Equal((true, 30UL), (check.IsVerified, progress.ToReport(At(30))[0].Synced));
        Assert.False(Start(4, synced: 30).IsCarriedOver);
    }

    [Fact]
    public void File_should_be_ignored_after_an_older_release_has_run()
    {
        Start(2, synced: 10);
        Assert.Equal(20UL, Start(4, synced: 20).ToReport(At(30))[0].Synced);
    }

    private static ImmutableArray<StoreProgress> At(ulong synced) => [new StoreProgress(7, synced)];

    private UnverifiedProgress Start(ulong starts, ulong synced) => new(_files, File, starts, At(synced));
}
