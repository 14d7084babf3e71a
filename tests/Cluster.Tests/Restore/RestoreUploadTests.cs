using AkkaKv.Node;

namespace AkkaKv.Cli.Tests;

public sealed class RestoreUploadTests
{
    [Fact]
    public async Task Progress_should_count_only_what_the_cluster_has_acknowledged()
    {
        var cluster = new TestBackups();
        using var target = new MemoryTarget(cluster.Time);
        cluster.Fill(30);
        var chain = await new BackupRepository(target).OpenAsync((await cluster.CreateAsync(target)).Id, CancellationToken.None);
        var (sent, allSent, stored) = (0, new TaskCompletionSource(), new TaskCompletionSource<RestoreChunkResponse>());
        var upload = new RestoreUpload(chain, new RestoreOptions(Prefix: [], ChunkEntries: 10), SendAsync, (_, _) => Task.CompletedTask);

        var running = upload.RunAsync(CancellationToken.None);
        await allSent.Task.WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal((0, 0), (upload.Progress, upload.Totals.Keys));
        stored.SetResult(new RestoreChunkResponse { Keys = 10 });
        await running;
        Assert.Equal((1, 30), (upload.Progress, upload.Totals.Keys));

        Task<RestoreChunkResponse> SendAsync(ReadOnlyMemory<byte> entries, CancellationToken cancellation)
        {
            if (++sent == 3) allSent.SetResult();
            return stored.Task;
        }
    }
}
