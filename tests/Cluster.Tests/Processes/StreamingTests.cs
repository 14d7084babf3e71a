using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using AkkaKv.Node;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>A fourth node process joins despite faults in its streams, and every owner ends up with every key.</summary>
public sealed partial class StreamingTests(ITestOutputHelper output) : IDisposable
{
    private const int Keys = 120;
    private const int ValueBytes = 20_000;
    private const int Receiver = 3;
    private const string Small = "akkakv.cluster { partitions = 8, expect = 3 }\nakkakv.storage.memtable-bytes = 1048576\n";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(30) };

    public void Dispose() => _http.Dispose();

    [Fact]
    [Soak("processes")]
    public async Task Join_should_resume_after_a_corrupt_frame_a_killed_source_and_a_killed_receiver()
    {
        List<CorruptingProxy> proxies = [.. ProcessCluster.FreePorts(4).Select(port => new CorruptingProxy(port))];
        try
        {
            await using var cluster = await ProcessCluster.StartAsync(
                Small + "akkakv.transfer { bytes-per-second = 262144, parallel = 1 }", spares: 1,
                node => $"akkakv.lanes {{ port = {proxies[node].Target}, public-port = {proxies[node].Port} }}", loops: new LoopCounts());
            await FillAsync(cluster);
            var plan = await JoinAsync(cluster);
            Assert.InRange(plan.Bytes, 0.9 * 0.75 * Keys * ValueBytes, 1.1 * 0.75 * Keys * ValueBytes);
            Assert.InRange(plan.Seconds, plan.Bytes / 262_144.0, 2 * plan.Bytes / 262_144.0);
            await cluster[Receiver].WaitForLineAsync("a frame was corrupted in transit", Limit);

            // Any node reports the receiver's progress.
            await UntilAsync(cluster, 0, progress => progress is { BytesPerSecond: > 0, BytesLeft: > 0, SecondsLeft: > 0 }, "n0 shows the time left");
            await using (var moves = AkkaKvProcess.Start("cluster", "moves", "--server", cluster.AddressOf(0).ToString()))
                await moves.WaitForLineAsync("time left: ", Limit);

            // Kill all sources, because any of them may be the one that is streaming.
            await cluster.KillAsync(0, 1, 2);
            await UntilAsync(cluster, Receiver, progress => progress.Members.Any(member => member.Error?.Contains("will resume", StringComparison.Ordinal) == true), "n3 reports the failure");
            var before = await MetricAsync(cluster, Receiver, Pulled());
            await cluster.StartAsync(0, 1, 2);

            await Eventually.HoldsAsync(Limit, async () => await MetricAsync(cluster, Receiver, Pulled()) > before + 50_000, "n3 streams again");
            await cluster.KillAsync(Receiver);
            await cluster.StartAsync(Receiver);
            await VerifyAsync(cluster);
        }
        finally
        {
            foreach (var proxy in proxies) proxy.Dispose();
        }
    }

    [MountFact]
    [Soak("processes")]
    public async Task Join_should_wait_while_the_receivers_disk_is_full()
    {
        await using var cluster = await ProcessCluster.StartAsync(Small + "akkakv.transfer.bytes-per-second = 524288", spares: 1);
        var disk = Directory.CreateDirectory(cluster.PathOf("n3")).FullName;
        await Command.RunAsync(disk, "mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", disk);
        try
        {
            await FillAsync(cluster);
            await JoinAsync(cluster);
            await Eventually.HoldsAsync(Limit, async () => await MetricAsync(cluster, Receiver, Pulled()) > 100_000, "n3 is streaming");
            var filler = Path.Combine(disk, "filler");
            await Assert.ThrowsAsync<IOException>(() => File.WriteAllBytesAsync(filler, new byte[64 << 20]));

            await UntilAsync(cluster, 0, progress => progress.Members.Any(member => DiskFull().IsMatch(member.Error ?? "")), "n0 shows why n3 is waiting");
            await ReadAllAsync(cluster, 0, "quorum");
            File.Delete(filler);
            await VerifyAsync(cluster);
        }
        finally
        {
            await Command.RunAsync(Command.Repository, "umount", "--lazy", disk);
        }
    }

    /// <summary>n1 is upgraded first, so the receiver has sources of both builds.</summary>
    [ReleaseTheory]
    [InlineData(true)]
    [InlineData(false)]
    [Soak("upgrades")]
    public async Task Join_should_work_from_and_to_the_previous_release(bool isReceiverReleased)
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(ReleasedBuild.Latest, Small, spares: 1);
        await cluster.UpgradeAsync(1);
        if (!isReceiverReleased) cluster.UseCurrentBuild(Receiver);
        await cluster.UntilReadyAsync(0, 1, 2);
        await FillAsync(cluster);
        await JoinAsync(cluster);
        await VerifyAsync(cluster);
        Assert.True(await MetricAsync(cluster, 1, Served()) > 0);
    }

    [GeneratedRegex(@"^akkakv_transfer_pulled_bytes_total\S* ([0-9]+)", RegexOptions.Multiline)]
    private static partial Regex Pulled();

    [GeneratedRegex(@"^akkakv_transfer_served_bytes_total\S* ([0-9]+)", RegexOptions.Multiline)]
    private static partial Regex Served();

    [GeneratedRegex("is nearly full|No space left")]
    private static partial Regex DiskFull();

    private static string ValueOf(int key) => key.ToString(CultureInfo.InvariantCulture).PadLeft(ValueBytes, '.');

    private static string Describe(ExplainResponse explained) =>
        string.Join("; ", explained.Replicas.Select(replica => $"{replica.Role} {replica.Name} {replica.State} {replica.Hash}{replica.Reason}"));

    private Task FillAsync(ProcessCluster cluster) => Parallel.ForAsync(0, Keys, async (key, cancellation) =>
    {
        using var response = await _http.PutAsync(
            cluster.HttpOf(1, $"/kv/key-{key}?w=all&timeout=25000"), new StringContent(ValueOf(key)), cancellation);
        Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
    });

    private async Task<PlanResponse> JoinAsync(ProcessCluster cluster)
    {
        cluster.Begin(Receiver);
        await Eventually.HoldsAsync(Limit, async () => (await GetAsync<PlanResponse>(cluster, 1, "/cluster/plan")).Waiting.Count > 0, "n3 waits to join");
        using var staged = await _http.PostAsync(cluster.HttpOf(1, "/cluster/plan:join?node=n3"), null);
        using var committed = await _http.PostAsync(cluster.HttpOf(1, "/cluster/commit"), null);
        Assert.True(committed.IsSuccessStatusCode, await committed.Content.ReadAsStringAsync());
        return ApiJson.Deserialize<PlanResponse>(await staged.Content.ReadAsByteArrayAsync());
    }

    private async Task VerifyAsync(ProcessCluster cluster)
    {
        await Eventually.HoldsAsync(Limit, AreDoneAsync, "the partitions have moved", () => _http.GetStringAsync(cluster.HttpOf(1, "/cluster/moves")));
        await cluster.UntilReadyAsync(0, 1, 2, 3);
        // Compare the owners before any read can repair them.
        for (var key = 0; key < Keys; key++)
        {
            var explained = await ExplainAsync(cluster, $"key-{key}");
            Assert.True(explained.OwnersAgree, $"key-{key}: {Describe(explained)}");
        }

        await ReadAllAsync(cluster, Receiver, "all");

        async Task<bool> AreDoneAsync()
        {
            try
            {
                return await RingMoves.AreDoneAsync(_http, Enumerable.Range(0, 4).Select(cluster.AddressOf));
            }
            catch (Exception e) when (e is HttpRequestException or System.Net.Sockets.SocketException)
            {
                // A node restarts itself when its full disk has space again.
                return false;
            }
        }
    }

    /// <summary>Asks until all owners respond. A node gives each only two seconds, which a busy machine can exceed.</summary>
    private async Task<ExplainResponse> ExplainAsync(ProcessCluster cluster, string key)
    {
        ExplainResponse explained = new();
        await Eventually.HoldsAsync(Limit, async () =>
        {
            explained = await GetAsync<ExplainResponse>(cluster, 1, $"/cluster/explain?key={key}");
            var haveResponded = explained.Replicas.All(replica => replica.Role != "owner" || replica.State is "held" or "nothing");
            if (!haveResponded) output.WriteLine($"{key}: {Describe(explained)}");
            return haveResponded;
        }, $"all owners of {key} respond");
        return explained;
    }

    private Task ReadAllAsync(ProcessCluster cluster, int node, string quorum) => Parallel.ForAsync(0, Keys, async (key, cancellation) =>
    {
        using var found = JsonDocument.Parse(await _http.GetStringAsync(cluster.HttpOf(node, $"/kv/key-{key}?r={quorum}"), cancellation));
        Assert.Equal(ValueOf(key), found.RootElement.GetProperty("value").GetString());
    });

    private Task UntilAsync(ProcessCluster cluster, int node, Func<MoveProgressInfo, bool> holds, string what) => Eventually.HoldsAsync(
        Limit, async () => holds((await GetAsync<MovesResponse>(cluster, node, "/cluster/moves")).Progress!), what,
        () => _http.GetStringAsync(cluster.HttpOf(node, "/cluster/moves")));

    private async Task<T> GetAsync<T>(ProcessCluster cluster, int node, string path) =>
        ApiJson.Deserialize<T>(await _http.GetByteArrayAsync(cluster.HttpOf(node, path)));

    private async Task<long> MetricAsync(ProcessCluster cluster, int node, Regex metric) =>
        metric.Match(await _http.GetStringAsync(cluster.HttpOf(node, "/metrics"))) is { Success: true } match
            ? long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture)
            : 0;
}
