using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>What a node detects on its own when it opens a data directory.</summary>
public sealed class DiskIdentityTests
{
    private const string Path = "/data";
    private const string Own = $"{Path}/identity";
    private const string Copy = $"{Path}/store-0/identity";

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public void Every_store_should_hold_a_copy_that_names_it()
    {
        using var directory = Open();
        var copy = Protocol.Wire.NodeIdentity.Parser.ParseFrom(CheckedFile.Read(_files, Copy));
        Assert.Equal(("n1", directory.ReplicaId.Value, 1u, 1ul, 1u), (copy.Name, copy.Replica, copy.Epoch, copy.Starts, copy.Store));
        Assert.Equal(directory.StoreIds, copy.StoreIds);
        Assert.All(directory.StoreIds, id => Assert.NotEqual(0ul, id));
    }

    [Theory]
    [InlineData(Own, false)]
    [InlineData(Own, true)]
    [InlineData(Copy, false)]
    [InlineData(Copy, true)]
    public async Task Identity_file_and_its_copy_should_repair_each_other(string path, bool isMissing)
    {
        var (replica, epoch) = await FillAsync();
        if (isMissing) _files.Delete(path);
        else Flip(path);

        using var again = Open();
        Assert.Equal(replica, again.ReplicaId);
        Assert.True(again.Epoch > epoch || path == Copy, $"the epoch is still {again.Epoch}");
        Assert.Empty(again.Notices);
        Assert.NotNull(CheckedFile.Read(_files, path));
    }

    [Fact]
    public async Task Missing_store_should_be_recreated_with_every_row_marked_as_lost()
    {
        var (replica, epoch) = await FillAsync();
        foreach (var name in _files.ListFiles($"{Path}/store-0")) _files.Delete($"{Path}/store-0/{name}");

        using var again = Open();
        Assert.Equal(replica, again.ReplicaId);
        Assert.True(again.Epoch > epoch);
        Assert.Contains("it is missing", Assert.Single(again.Notices), StringComparison.Ordinal);
        Assert.Contains("it is missing", Assert.Single(new LostRanges(_files, $"{Path}/store-0").All).What, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Store_of_another_node_should_be_moved_aside_and_kept()
    {
        await FillAsync();
        var others = new FaultInjectionFileSystem(1);
        await FillAsync(others, "n2");
        foreach (var name in others.ListFiles($"{Path}/store-0")) _files.Overwrite($"{Path}/store-0/{name}", others.Peek($"{Path}/store-0/{name}"));

        using var again = Open();
        Assert.Contains("belongs to n2", Assert.Single(again.Notices), StringComparison.Ordinal);
        Assert.Equal(others.Peek($"{Path}/store-0/CURRENT"), _files.Peek($"{Path}/aside-1/store-0/CURRENT"));
        Assert.False(_files.FileExists($"{Path}/store-0/CURRENT"));
    }

    [Fact]
    public async Task Retired_directory_should_be_moved_aside_and_the_node_start_as_a_new_replica()
    {
        var (replica, _) = await FillAsync();
        using (var retired = Open()) retired.Retire("it is a backup");

        using var again = Open();
        Assert.NotEqual(replica, again.ReplicaId);
        Assert.Equal((1ul, false), (again.Starts, again.IsRestart));
        Assert.Contains("it is a backup", Assert.Single(again.Notices), StringComparison.Ordinal);
        Assert.Equal(["identity", "retired"], _files.ListFiles($"{Path}/aside-1").Order());
        Assert.Contains("CURRENT", _files.ListFiles($"{Path}/aside-1/store-0"));
        Assert.False(_files.FileExists($"{Path}/store-0/CURRENT"));
    }

    /// <summary>Cuts the power at each step of the move. The next open finishes the move and never serves part of the old data.</summary>
    [Fact]
    public async Task Move_should_resume_after_a_crash()
    {
        var (replica, _) = await FillAsync();
        using (var retired = Open()) retired.Retire("it is a backup");
        var crashes = 0;
        for (var step = 1; ; step++)
        {
            var files = _files.Copy();
            var last = files.Calls + step;
            files.OnCall = call => call.Number == last ? IoFault.Crash : IoFault.None;
            try
            {
                using var whole = DataDirectory.Open(files, Path, "n1");
                Assert.True(crashes > 10, $"{crashes} crashes");
                return;
            }
            catch (NodeStartException)
            {
                crashes++;
            }
            catch (SimulatedCrashException)
            {
                crashes++;
            }

            var after = files.AfterCrash();
            using var again = DataDirectory.Open(after, Path, "n1");
            Assert.NotEqual(replica, again.ReplicaId);
            Assert.False(after.FileExists($"{Path}/store-0/CURRENT"), $"after a crash at step {step} the old store is still there");
            Assert.True(after.FileExists($"{Path}/aside-1/store-0/CURRENT"), $"after a crash at step {step} the old store is nowhere");
        }
    }

    [Fact]
    public void Second_move_should_not_touch_the_first()
    {
        for (var round = 1; round <= 3; round++)
        {
            using (var directory = Open()) directory.Retire($"round {round}");
            using var again = Open();
            Assert.Contains($"aside-{round}", Assert.Single(again.Notices), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Directory_of_a_release_without_store_ids_should_get_them()
    {
        var (replica, _) = await FillAsync();
        var old = Protocol.Wire.NodeIdentity.Parser.ParseFrom(CheckedFile.Read(_files, Own));
        old.StoreIds.Clear();
        CheckedFile.Write(_files, Own, Google.Protobuf.MessageExtensions.ToByteArray(old));
        _files.Delete(Copy);

        using var again = Open();
        Assert.Equal(replica, again.ReplicaId);
        Assert.Single(again.StoreIds);
        Assert.Empty(again.Notices);
    }

    private DataDirectory Open() => DataDirectory.Open(_files, Path, "n1");

    private async Task<(Protocol.ReplicaId Replica, uint Epoch)> FillAsync() => await FillAsync(_files, "n1");

    private static async Task<(Protocol.ReplicaId Replica, uint Epoch)> FillAsync(IFileSystem files, string name)
    {
        using var directory = DataDirectory.Open(files, Path, name);
        await using (LsmStore.Open(directory.StorePath(0), new StorageOptions(), files))
        {
            // The file only has to exist.
        }

        directory.MarkCleanlyStopped();
        return (directory.ReplicaId, directory.Epoch);
    }

    private void Flip(string path)
    {
        var bytes = _files.Peek(path);
        bytes[^1] ^= 1;
        _files.Overwrite(path, bytes);
    }
}
