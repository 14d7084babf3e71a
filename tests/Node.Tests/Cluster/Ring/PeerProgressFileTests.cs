using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class PeerProgressFileTests
{
    private const string Path = "/data";

    private readonly FaultInjectionFileSystem _files = new();
    private readonly FakeTimeProvider _time = new();

    public PeerProgressFileTests() => _files.CreateDirectory(Path);

    [Fact]
    public void Disk_should_be_accepted_after_losing_only_unsynced_writes()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)));

        // Power_loss_should_not_be_mistaken_for_a_restored_disk: a power loss discarded unsynced writes, but everything reported as synced is present.
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(Hello(starts: 4, process: 8, (11, 500)), out _));
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(Hello(starts: 4, process: 8, (11, 501)), out _));
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(Hello(starts: 9, process: 8, (11, 500)), out _));
    }

    [Theory]
    [InlineData(2, 8, 11, 900, "start count 2,")]
    [InlineData(4, 8, 11, 499, "ends at sequence number 499")]
    [InlineData(4, 8, 11, 0, "ends at sequence number 0")]
    public void Disk_behind_its_recorded_state_should_be_outdated(ulong starts, ulong process, ulong store, ulong synced, string why)
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)));

        Assert.Equal(LaneVerdict.Outdated, peerProgress.Judge(Hello(starts, process, (store, synced)), out var reason));
        Assert.Contains(why, reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Second_process_with_the_same_start_should_be_noticed()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)));
        Assert.Equal(LaneVerdict.Repeated, peerProgress.Judge(Hello(starts: 3, process: 8, (11, 500)), out _));
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(Hello(starts: 3, process: 7, (11, 500)), out _));
    }

    [Fact]
    public void Messages_of_one_process_may_overtake_each_other()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)));
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(Hello(starts: 3, process: 7, (11, 400)), out _));
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 400)));
        Assert.Equal(500ul, peerProgress.Of(LoneNode.Second)!.Stores[0].Synced);
    }

    [Fact]
    public void Rebuilt_store_should_be_accepted_and_its_predecessor_rejected()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500), (12, 600)));
        var renewed = Hello(starts: 4, process: 8, (11, 500), (13, 0));
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(renewed, out _));
        peerProgress.Note(renewed);

        Assert.Equal(LaneVerdict.Outdated, peerProgress.Judge(Hello(starts: 9, process: 9, (11, 500), (12, 700)), out _));
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(Hello(starts: 9, process: 9, (11, 500), (13, 5)), out _));
    }

    [Fact]
    public void Peer_state_should_be_saved_periodically_and_survive_a_restart()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)));
        Assert.False(peerProgress.IsSaveDue);
        _time.Advance(PeerProgressFile.SaveInterval);
        Assert.True(peerProgress.IsSaveDue);
        peerProgress.Save();
        Assert.False(peerProgress.IsSaveDue);

        var again = Progress();
        Assert.Equal(LaneVerdict.Outdated, again.Judge(Hello(starts: 4, process: 8, (11, 499)), out _));
        Assert.Equal(LaneVerdict.Repeated, again.Judge(Hello(starts: 3, process: 8, (11, 500)), out _));
    }

    [Fact]
    public void Failed_save_should_be_retried_and_a_corrupt_file_treated_as_empty()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)));
        _files.OnCall = call => call.Operation == IoOperation.Sync ? IoFault.Fail : IoFault.None;
        peerProgress.Save();
        _files.OnCall = null;
        _time.Advance(PeerProgressFile.SaveInterval);
        Assert.True(peerProgress.IsSaveDue);
        peerProgress.Save();

        var path = $"{Path}/{PeerProgressFile.FileName}";
        var bytes = _files.Peek(path);
        bytes[^1] ^= 1;
        _files.Overwrite(path, bytes);
        Assert.Null(Progress().Of(LoneNode.Second));
    }

    [Fact]
    public void New_generation_of_the_ring_should_void_what_was_seen_before_it()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)));
        peerProgress.Use(0);
        Assert.NotNull(peerProgress.Of(LoneNode.Second));
        peerProgress.Use(1);
        Assert.Equal(LaneVerdict.None, peerProgress.Judge(Hello(starts: 1, process: 8, (11, 1)), out _));
        peerProgress.Note(Hello(starts: 1, process: 8, (11, 1)));
        peerProgress.Save();

        var again = Progress();
        again.Use(1);
        Assert.Equal(LaneVerdict.Outdated, again.Judge(Hello(starts: 2, process: 9, (11, 0)), out _));
    }

    [Fact]
    public void New_generation_of_the_ring_should_keep_the_features_of_peers()
    {
        var peerProgress = Progress();
        peerProgress.Note(Hello(starts: 3, process: 7, (11, 500)) with { Features = [NodeFeature.Channels] });

        peerProgress.Use(1);

        Assert.Equal(NodeFeature.Channels, Assert.Single(peerProgress.Of(LoneNode.Second)?.Features ?? []));
    }

    private PeerProgressFile Progress() => new(_files, Path, _time);

    private static LaneHello Hello(ulong starts, ulong process, params (ulong Store, ulong Synced)[] stores) =>
        new(Guid.Empty, LoneNode.Second, "n2", 1, 1, starts)
        {
            Process = process,
            Stores = [.. stores.Select(store => new StoreProgress(store.Store, store.Synced))],
        };
}
