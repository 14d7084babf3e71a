using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class BlockingIoTests
{
    private const string File = "/data/file";

    private readonly List<string> _reports = [];
    private readonly LoopCheckedFileSystem _files;

    public BlockingIoTests()
    {
        _files = new LoopCheckedFileSystem(new FaultInjectionFileSystem(), new BlockingIo(_reports.Add));
        _files.CreateDirectory("/data");
        CheckedFile.Write(_files, File, [1]);
    }

    [Fact]
    public async Task Write_on_an_event_loop_should_succeed_and_be_reported_once()
    {
        await RunOnLoopAsync(() => CheckedFile.Write(_files, File, [2]));

        Assert.Contains(File, Assert.Single(_reports));
        Assert.Equal([2], CheckedFile.Read(_files, File));
    }

    [Fact]
    public async Task Event_loop_should_be_allowed_to_read_only_from_the_page_cache()
    {
        using var file = _files.OpenRead(File);
        await RunOnLoopAsync(() => file.TryReadCached(0, new byte[1]));
        Assert.Empty(_reports);

        await RunOnLoopAsync(() => file.Read(0, new byte[1]));
        Assert.Single(_reports);
    }

    [Fact]
    public async Task Metadata_writer_should_write_off_the_loop_until_it_is_closed()
    {
        var writer = new MetadataWriter();
        await RunOnLoopAsync(() => writer.RunAsync(() => CheckedFile.Write(_files, File, [2])));
        await writer.CloseAsync();

        await Assert.ThrowsAsync<IOException>(() => writer.RunAsync(() => _files.Delete(File)));
        Assert.Equal([2], CheckedFile.Read(_files, File));
        Assert.Empty(_reports);
    }

    private static async Task RunOnLoopAsync(Action action)
    {
        using var loop = new EventLoop("test");
        var task = new Task(action, TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(_ => task.RunSynchronously(), task);
        await task;
    }
}
