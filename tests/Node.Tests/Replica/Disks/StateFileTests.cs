using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Small state files that are damaged or cannot be written.</summary>
public sealed class StateFileTests
{
    private static readonly NodeSettings Settings = NodeSettings.FromHocon("""akkakv.node { name = n1, data-directory = "/data" }""");

    private readonly FaultInjectionFileSystem _files = new();

    [Theory]
    [InlineData("transfers")]
    [InlineData("peers")]
    [InlineData("unverified")]
    [InlineData("epochs")]
    public void Corrupt_or_unreadable_file_of_repeatable_state_should_not_prevent_startup(string name)
    {
        Open().Dispose();
        var path = $"/data/{name}";
        _files.Overwrite(path, [.. "AKKAKV01"u8, .. new byte[12]]);
        using (var node = Open()) Assert.True(node.Disk.AcceptsWrites);

        CheckedFile.Write(_files, path, []);
        _files.OnCall = call => call.Operation == IoOperation.Read && call.Path == path ? IoFault.Fail : IoFault.None;
        using (var node = Open()) Assert.True(node.Disk.AcceptsWrites);
    }

    [Fact]
    public void First_ring_should_be_used_if_the_identity_could_not_be_updated()
    {
        RingDocument ring;
        using (var node = Open()) ring = RingOf(node);
        CheckedFile.Write(_files, "/data/ring", RingCodec.Encode(ring));

        using var again = Open();

        Assert.Equal((ring.ClusterId, ring.Epoch), (again.Disk.Directory.ClusterId, again.Context.Ring?.Epoch));
    }

    [Fact]
    public void Stored_ring_should_not_be_trusted_if_no_marker_can_be_created()
    {
        using (var node = Open()) Assert.True(node.Disk.Ring.TrySave(RingOf(node)));
        _files.OnCall = call => call.Operation == IoOperation.Create && call.Path.EndsWith(".unsaved", StringComparison.Ordinal)
            ? IoFault.Fail
            : IoFault.None;

        using var again = Open();

        Assert.Null(again.Context.Access.Policy);
    }

    [Fact]
    public void Node_should_be_read_only_until_it_can_store_purge_numbers()
    {
        using var node = Open();
        var purges = node.Disk.Directory.Purges;
        FailWritesOf("/data/purges.new");

        purges.AdoptIfPossible(default, 7);
        purges.TryRecover();

        Assert.Equal((0UL, false), (purges.NumberOf(default), node.Disk.AcceptsWrites));
        Assert.Equal(RefusalReason.ReadOnly, node.Disk.Gate.WhyNot(new ReplicaStore("key"u8.ToArray(), default))?.Reason);
        Assert.Null(node.Disk.Gate.WhyNot(new ReplicaRead("key"u8.ToArray())));

        _files.OnCall = null;
        purges.TryRecover();
        purges.AdoptIfPossible(default, 7);
        Assert.Equal((7UL, true), (purges.NumberOf(default), node.Disk.AcceptsWrites));
    }

    [Fact]
    public void Ended_transfers_should_be_forgotten_if_the_file_cannot_be_written()
    {
        using var node = Open();
        node.Moves.Log.Keep(PullProgress.Begin(partition: 1, epoch: 2));
        FailWritesOf("/data/transfers.new");

        node.Moves.Log.KeepOnly(new HashSet<(int, long)>());

        Assert.Empty(node.Moves.Log.Pulls);
    }

    [Fact]
    public void Shutdown_should_release_the_directory_if_the_identity_cannot_be_written()
    {
        var node = Open();
        var epoch = node.Disk.Directory.Epoch;
        FailWritesOf("/data/identity.new");
        node.Dispose();
        _files.OnCall = null;

        using var again = Open();

        Assert.True(again.Disk.Directory.Epoch > epoch);
    }

    [Fact]
    public void Disk_should_stay_unverified_across_a_restart_on_a_full_disk()
    {
        _files.CreateDirectory("/data");
        _files.CapacityBytes = 0;
        Assert.False(new UnverifiedProgress(_files, "/data/unverified", starts: 2, [new StoreProgress(7, 10)]).IsCarriedOver);
        Assert.True(new UnverifiedProgress(_files, "/data/unverified", starts: 3, [new StoreProgress(7, 10)]).IsCarriedOver);
    }

    private static RingDocument RingOf(NodeParts node) => Rings.Of(node.Context.Self, LoneNode.Second, LoneNode.Third);

    private void FailWritesOf(string path) =>
        _files.OnCall = call => call.Operation == IoOperation.Append && call.Path == path ? IoFault.Fail : IoFault.None;

    private NodeParts Open() => NodeParts.Open(Settings, _files, TimeProvider.System);
}
