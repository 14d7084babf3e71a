using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>A data directory's purge numbers never decrease, and their loss is always detected.</summary>
public sealed class PurgeNumbersTests
{
    private const string Path = "/data";
    private const string File = $"{Path}/purges";

    private static readonly RingDocument Ring = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));
    private static readonly TokenRange Half = new(new Token(0), new Token(ulong.MaxValue / 2));

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public void Number_and_purge_state_should_survive_a_restart()
    {
        using (var directory = Open())
        {
            Assert.True(directory.Purges.TryRaise(Half, 7, id: 70));
            directory.Purges.NotePruned(Half, [new PrunedKey(5, 0, [new VersionActor(new ReplicaId(9), 2)])]);
        }

        using var again = Open();
        Assert.True(again.Purges.IsOf(Half, 7, 70));
        Assert.True(again.Purges.Of(Half).IsOpen);
        Assert.Equal(new VersionActor(new ReplicaId(9), 2), Assert.Single(again.Purges.PrunedOf(new Token(5))));
        Assert.Equal((7UL, 0UL), (again.Purges.NumberOf(Half.Last), again.Purges.NumberOf(new Token(ulong.MaxValue))));
        Assert.Equal(7UL, again.Purges.Of(TokenRange.All).Number);
    }

    [Fact]
    public void Crash_at_any_call_should_never_lower_a_number()
    {
        for (var call = 1; call < 60; call++)
        {
            var files = new FaultInjectionFileSystem(call) { OnCall = io => io.Number == call ? IoFault.Crash : IoFault.None };
            var raised = 0UL;
            try
            {
                using var directory = DataDirectory.Open(files, Path, "n1");
                for (var number = 1UL; number <= 6; number++)
                {
                    directory.Purges.Adopt(TokenRange.All, number);
                    raised = number;
                }
            }
            catch (Exception e) when (e is SimulatedCrashException or NodeStartException)
            {
                // The simulated power is off.
            }

            using var after = DataDirectory.Open(files.AfterCrash(), Path, "n1");
            Assert.InRange(after.Purges.NumberOf(default), raised, raised + 1);
        }
    }

    [Fact]
    public void Directory_with_corrupt_numbers_should_be_moved_aside_if_its_rows_are_replicated()
    {
        ReplicaId replica;
        using (var directory = Open())
        {
            replica = directory.ReplicaId;
            directory.WriteRing(Ring);
            directory.Purges.Adopt(TokenRange.All, 3);
        }

        Flip();
        using var again = Open();
        Assert.NotEqual(replica, again.ReplicaId);
        Assert.Null(again.ClusterId);
        Assert.Contains("purged records could reappear", Assert.Single(again.Notices), StringComparison.Ordinal);
        Assert.True(_files.FileExists($"{Path}/aside-1/purges"));
    }

    [Fact]
    public void Directory_with_corrupt_numbers_should_not_open_if_it_has_the_only_copy()
    {
        ReplicaId replica;
        using (var directory = Open())
        {
            replica = directory.ReplicaId;
            directory.WriteRing(Ring with { Replicas = 1 });
            directory.Purges.Adopt(TokenRange.All, 3);
        }

        Flip();
        var refusal = Assert.Throws<NodeStartException>(Open);
        Assert.Contains("Restore the file 'purges' from a backup", refusal.Message, StringComparison.Ordinal);
        _files.Delete(File);
        using var again = Open();
        Assert.Equal(replica, again.ReplicaId);
    }

    /// <summary>A new replica must learn of earlier purges before it accepts a record, even across a restart.</summary>
    [Fact]
    public void Replica_that_joins_an_existing_cluster_should_lack_the_numbers_until_it_adopts_them()
    {
        using var other = DataDirectory.Open(new FaultInjectionFileSystem(), Path, "n2");
        other.WriteRing(Ring);
        Assert.False(other.LacksPurgeNumbers);
        other.Purges.Adopt(Half, 4);

        using (var directory = Open())
        {
            Assert.False(directory.LacksPurgeNumbers);
            directory.WriteRing(Ring with { Epoch = 2 });
            Assert.True(directory.LacksPurgeNumbers);
        }

        using (var directory = Open())
        {
            Assert.True(directory.LacksPurgeNumbers);
            directory.TakePurgeNumbers(other.Purges.Encoded);
            directory.WriteRing(Ring with { Epoch = 3 });
        }

        using var again = Open();
        Assert.False(again.LacksPurgeNumbers);
        Assert.Equal((4UL, 0UL), (again.Purges.NumberOf(Half.First), again.Purges.NumberOf(new Token(ulong.MaxValue))));
    }

    [Fact]
    public void Founder_that_was_down_should_not_lack_the_numbers()
    {
        using var directory = Open();
        directory.WriteRing(Ring);
        directory.WriteRing(Ring with { Epoch = 5 });
        Assert.False(directory.LacksPurgeNumbers);
    }

    private DataDirectory Open() => DataDirectory.Open(_files, Path, "n1");

    private void Flip()
    {
        var bytes = _files.Peek(File);
        bytes[^1] ^= 1;
        _files.Overwrite(File, bytes);
    }
}
