using System.CommandLine;
using System.Text;
using System.Text.Json;
using AkkaKv.Cluster.Tests;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http;
using Xunit.Abstractions;

namespace AkkaKv.Cli.Tests;

/// <summary>Interrupts restores, and counts what the next run sends and what the nodes read for it.</summary>
[Soak("backup")]
public sealed class ResumedRestoreTests(ITestOutputHelper log) : IDisposable
{
    private const int Keys = 600, ValueBytes = 2_000, ChunkEntries = 20;

    private readonly TemporaryFolder _folder = new();
    private int _chunkEntries = ChunkEntries;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Restore_should_continue_after_the_command_is_killed_and_after_a_node_restarts()
    {
        var rows = await BackUpAsync(prefix: "k/", hocon: "");
        await using var cluster = await InProcessCluster.StartAsync(3);
        await InterruptAsync(cluster, afterChunks: 12);
        await InterruptAsync(cluster, afterChunks: 12);
        await cluster.StopNodeAsync(1);
        await cluster.StartNodeAsync(1);
        await cluster.UntilUpAsync(3);
        var deleted = rows.Keys.MinBy(key => Token.Of(Encoding.UTF8.GetBytes(key)).Value)!;
        await cluster.SendAsync<Deleted>(new Delete(deleted));
        var readBefore = await cluster.BytesReadAsync();
        _chunkEntries = Keys;

        await using var proxy = new RecordingProxy(cluster.Address);
        var report = await RestoreAsync(proxy);

        var stored = (2 * 12 * ChunkEntries) - 1;
        Assert.Equal((Keys, stored), (report.GetProperty("keys").GetInt32(), report.GetProperty("alreadyRestored").GetInt32()));
        Assert.InRange(proxy.BytesSent("chunk"), (Keys - stored) * ValueBytes, (Keys - stored) * (ValueBytes + 200));
        Assert.Equal(proxy.BytesSent("chunk"), proxy.BytesSent("compare"));
        var read = await cluster.BytesReadAsync() - readBefore;
        log.WriteLine($"{proxy.BytesSent("chunk"):N0} bytes of entries, {proxy.BytesSent("confirm"):N0} of states, and {read:N0} read");
        Assert.InRange(read, 0, stored * ValueBytes / 2);
        Assert.Equal(rows, await cluster.RowsAsync(Consistency.All));
    }

    [Fact]
    public async Task Overwrite_should_send_only_the_strong_keys_that_it_lacks_or_that_have_changed()
    {
        const string Strong = """cluster.consistency.strong = ["s/"]""";
        var rows = await BackUpAsync(prefix: "s/", Strong);
        await using var cluster = await InProcessCluster.StartAsync(1, Strong);
        await InterruptAsync(cluster, afterChunks: 20, "--overwrite");
        await cluster.PutAsync((rows.Keys.MinBy(key => Token.Of(Encoding.UTF8.GetBytes(key)).Value)!, "changed"));

        await using var proxy = new RecordingProxy(cluster.Address);
        var report = await RestoreAsync(proxy, "--overwrite");

        var stored = (20 * ChunkEntries) - 1;
        Assert.Equal(stored, report.GetProperty("alreadyRestored").GetInt32());
        Assert.InRange(proxy.BytesSent("chunk"), (Keys - stored) * ValueBytes, (Keys - stored) * (ValueBytes + 300));
        Assert.Equal(rows, await cluster.RowsAsync());
    }

    [Fact]
    public async Task Restore_should_not_send_the_pages_of_collections_that_it_has_installed()
    {
        await using var source = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        await using var original = await RedisNodes.ConnectAsync(source.RedisPortOf(0), "allowAdmin=true");
        await CollectionSamples.WriteSmallAndPagedAsync(original.GetDatabase());
        await source.JsonAsync("backup", "create", _folder.Path);
        await using var cluster = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        await using var first = new RecordingProxy(cluster.Address) { Rejects = request => IsStep(request, "finish") };
        await Assert.ThrowsAsync<CliException>(() => RestoreAsync(first));
        await using var redis = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0), "allowAdmin=true");
        await redis.GetDatabase().KeyDeleteAsync("paged:list");

        await using var second = new RecordingProxy(cluster.Address);
        await RestoreAsync(second);

        Assert.InRange(second.BytesSent("chunk"), 1, first.BytesSent("chunk") / 4);
        Assert.Equal(await CollectionSamples.DescribeAsync(original.GetDatabase()), await CollectionSamples.DescribeAsync(redis.GetDatabase()));
    }

    private static bool IsStep(HttpRequest request, string step) => request.Path == $"/cluster/restore:{step}";

    private async Task<Dictionary<string, string>> BackUpAsync(string prefix, string hocon)
    {
        await using var source = await InProcessCluster.StartAsync(1, hocon);
        var random = new Random(1);
        var rows = Enumerable.Range(0, Keys).Select(key => ($"{prefix}{key}", random.GetHexString(ValueBytes))).ToList();
        await Task.WhenAll(rows.Chunk(ChunkEntries).Select(chunk => source.PutAsync(chunk)));
        await source.JsonAsync("backup", "create", _folder.Path);
        return await source.RowsAsync();
    }

    /// <summary>Ends a run once the cluster has recorded that many chunks. The next ones may be stored too.</summary>
    private async Task InterruptAsync(InProcessCluster cluster, int afterChunks, params string[] options)
    {
        var checkpoints = 0;
        await using var proxy = new RecordingProxy(cluster.Address)
        {
            Rejects = request => IsStep(request, "checkpoint") && ++checkpoints > afterChunks,
        };
        Assert.Equal("Injected", (await Assert.ThrowsAsync<CliException>(() => RestoreAsync(proxy, options))).Error);
    }

    private async Task<JsonElement> RestoreAsync(RecordingProxy proxy, params string[] options)
    {
        using var output = new MemoryStream();
        using var stop = new StopSignals();
        var terminal = new Terminal { Input = Stream.Null, Output = output, Error = TextWriter.Null, Stop = stop };
        var environment = BackupEnvironment.Of(terminal) with { ChunkEntries = _chunkEntries };
        string[] args = ["backup", "restore", _folder.Path, "--json", "--server", await proxy.StartAsync(), .. options];
        var parsed = CommandLineReader.Read(new RootCommand { BackupCommand.Create(terminal, environment) }, args);
        await parsed.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null });
        return new CliRun(ExitCode.Success, output.ToArray(), "").Json;
    }
}
