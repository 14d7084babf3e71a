using AkkaKv.Storage;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

/// <summary>A store recovers from a transient write outage without an operator, and reports the cause in the meantime.</summary>
[Trait("Category", "Slow")]
public sealed class StoreOutageTests
{
    private const string Small = "akkakv.storage.memtable-bytes = 65536";

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Node_should_serve_reads_on_a_full_disk_and_resume_writes_when_there_is_space()
    {
        await using var cluster = await StartAsync();
        await cluster.Http.PutAsync("/kv/before", "x");
        await cluster.StopAllAsync();
        _files.CapacityBytes = _files.UsedBytes;

        for (var start = 0; start < 2; start++)
        {
            await cluster.StopAllAsync();
            await cluster[0].StartAndServeAsync();
            Assert.Equal("x", (await cluster.Http.GetAsync("/kv/before")).Json.GetProperty("value").GetString());
            await IsToldAsync(cluster, "No space left");
            Assert.Contains("MiB are free", (await cluster.Http.GetAsync("/health/ready")).Text, StringComparison.Ordinal);
        }

        await TakesWritesAgainAsync(cluster, () => _files.CapacityBytes = null);
    }

    [Fact]
    public async Task Store_should_resume_writes_after_a_transient_open_failure()
    {
        await using var cluster = await StartAsync();
        _files.OnCall = call => call.Operation == IoOperation.Create ? IoFault.Fail : IoFault.None;
        for (var key = 0; cluster[0].Running.Parts.Disk.Stores.All(store => store.State.AcceptsCommits); key++)
        {
            Assert.True(key < 2_000, "no file is ever needed");
            await cluster.Http.PutAsync($"/kv/large-{key % 20}", new string('x', 4_000));
        }

        await IsToldAsync(cluster, "Injected failure");
        await TakesWritesAgainAsync(cluster, () => _files.OnCall = null);
    }

    [Theory]
    [InlineData(IoOperation.Rename)]
    [InlineData(IoOperation.Delete)]
    public async Task Store_should_resume_writes_once_another_program_closes_its_file(IoOperation blocked)
    {
        await using var cluster = await StartAsync();
        await cluster.Http.PutAsync("/kv/before", "x");
        await cluster.StopAllAsync();
        var current = Path.Combine("store-0", "CURRENT");
        _files.OnCall = call => call.Operation == blocked && call.Path.Contains(current, StringComparison.Ordinal) ? IoFault.InUse : IoFault.None;

        await cluster[0].StartAndServeAsync();

        await IsToldAsync(cluster, "in use by another program");
        await TakesWritesAgainAsync(cluster, () => _files.OnCall = null);
        Assert.Equal("x", (await cluster.Http.GetAsync("/kv/before")).Json.GetProperty("value").GetString());
    }

    [Fact]
    public void Only_failures_that_cannot_lose_data_should_recover_automatically()
    {
        Assert.True(StoreOutage.IsTransient(new IOException("no space", 28)));
        Assert.True(StoreOutage.IsTransient(new StorageReadOnlyException(new IOException("too many open files", 24))));
        Assert.True(StoreOutage.IsTransient(new FileOpenException(new IOException("input/output error", 5))));
        Assert.False(StoreOutage.IsTransient(new IOException("a sync failed", 5)));
        Assert.False(StoreOutage.IsTransient(null));
    }

    private static async Task IsToldAsync(TestCluster cluster, string cause)
    {
        var put = await cluster.Http.PutAsync("/kv/refused", "x");
        Assert.Equal((503, "NotEnoughReplicas"), ((int)put.Status, put.Error));
        Assert.Contains(cause, put.Message, StringComparison.Ordinal);
        var ready = await cluster.Http.GetAsync("/health/ready");
        Assert.Equal(503, (int)ready.Status);
        Assert.Contains(cause, ready.Text, StringComparison.Ordinal);
        Assert.Contains(cause, (await cluster.Http.GetAsync("/cluster/status")).Text, StringComparison.Ordinal);
    }

    private static async Task TakesWritesAgainAsync(TestCluster cluster, Action mend)
    {
        var stopped = cluster[0].Running.WhenStopped;
        mend();
        var again = await Assert.ThrowsAsync<NodeStartException>(() => Eventually.CompletesAsync(stopped, "the node notices that it has passed"));
        Assert.True(again.CanStartAgain);
        await cluster.StopAllAsync();
        await cluster[0].StartAndServeAsync();
        Assert.Equal(204, (int)(await cluster.Http.PutAsync("/kv/after", "x")).Status);
    }

    private async Task<TestCluster> StartAsync()
    {
        var cluster = new TestCluster(1, OneNode.Hocon + Small);
        cluster[0].Configure = services => services.AddSingleton<IFileSystem>(_files);
        await cluster.StartAllAsync();
        return cluster;
    }
}
