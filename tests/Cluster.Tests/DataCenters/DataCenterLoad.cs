using System.Collections.Concurrent;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// An application in one data center. With the .NET client and the default quorums, it writes new keys, and reads each one back together
/// with an earlier one. Every request must succeed, and every read must return its write.
/// </summary>
/// <remarks>The only exception is the documented one: while the client has failed over, it can miss what it wrote at home.</remarks>
internal sealed class DataCenterLoad : IAsyncDisposable
{
    private const int WritesPerSecond = 10;

    private readonly WanCluster _cluster;
    private readonly string _home;
    private readonly IAkkaKvClient _client;
    private readonly PeriodicTimer _pace = new(TimeSpan.FromSeconds(1.0 / WritesPerSecond));
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly Task _completion;

    /// <summary>The acknowledged writes. Only the running load changes this list and the counters.</summary>
    private readonly List<(string Key, bool WasAtHome)> _written = [];
    private volatile int _rounds;
    private volatile int _remoteWrites;
    private volatile int _missedReads;
    private volatile bool _mayFailOver;

    public DataCenterLoad(WanCluster cluster, string home)
    {
        _cluster = cluster;
        _home = home;
        _client = cluster.Connect(home);
        _completion = Task.Run(RunAsync);
    }

    private bool IsFailedOver => _client.DataCenter is { IsFailedOver: true };

    /// <summary>Waits for more writes, and asserts that nothing has failed.</summary>
    public async Task WaitForWritesAsync(int writes = 2 * WritesPerSecond)
    {
        var target = _rounds + writes;
        await UntilAsync(() => _rounds >= target, $"the client of {_home} makes {writes} writes");
    }

    /// <summary>Lets an outage last for the writes of <see cref="NetworkNamespaces.PartitionTime"/>.</summary>
    public Task WriteDuringOutageAsync() => WaitForWritesAsync(WritesPerSecond * (int)NetworkNamespaces.PartitionTime.TotalSeconds);

    /// <summary>Causes an outage, and waits for the failover. At any other time, a failover fails the test.</summary>
    public Task FailOverAsync(string dataCenter, Action outage)
    {
        _mayFailOver = true;
        outage();
        return UntilAsync(() => _client.DataCenter == new AkkaKvDataCenter(_home, dataCenter), $"the client of {_home} uses {dataCenter}");
    }

    public async Task UntilFailedBackAsync()
    {
        await UntilAsync(() => !IsFailedOver, $"the client of {_home} fails back");
        await WaitForWritesAsync();
        _mayFailOver = false;
    }

    public async Task StopAsync()
    {
        _pace.Dispose();
        await _completion;
        AssertNoFailures();
        Assert.NotEmpty(_written);
        _cluster.Log($"the client of {_home} made {_written.Count} writes, {_remoteWrites} of them after a failover, "
            + $"during which {_missedReads} reads missed an earlier write");
    }

    /// <summary>Asserts that the replicas in a data center have every acknowledged write. Stop the load first.</summary>
    public async Task VerifyInAsync(string dataCenter)
    {
        await using var client = _cluster.Connect(dataCenter);
        var keys = _written.Select(write => write.Key);
        await Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (key, stop) =>
        {
            var reply = await client.SendAsync(new Get(key) { IsStrict = true, WantsReplicas = true }, stop);
            Assert.True(HasValueOf(key, reply), $"{key} in {dataCenter}: {reply}");
            Assert.Empty(((Found)reply).Replicas.Except(_cluster.NamesIn(dataCenter)));
        });
    }

    public async ValueTask DisposeAsync()
    {
        _pace.Dispose();
        await _client.DisposeAsync();
        // The test has reported any failure, unless it has failed itself.
        await _completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        var random = new Random(1);
        while (await _pace.WaitForNextTickAsync())
        {
            if (await TryWriteAsync($"{_home}-{_rounds}"))
            {
                await ReadAsync(_written[^1]);
                // The latest writes are the most likely to be missing after a failback.
                await ReadAsync(_written[^Math.Min(_written.Count, 2)]);
                await ReadAsync(_written[random.Next(_written.Count)]);
            }

            if (IsFailedOver && !_mayFailOver) Fail($"The client failed over to {_client.DataCenter?.Current}.");
            _rounds++;
        }
    }

    private async Task<bool> TryWriteAsync(string key)
    {
        var wasAtHome = !IsFailedOver;
        var reply = await _client.SendAsync(new Put(key, ValueOf(key)));
        if (reply is not Written)
        {
            Fail($"PUT {key}: {reply}");
            return false;
        }

        _written.Add((key, wasAtHome));
        if (!wasAtHome) _remoteWrites++;
        return true;
    }

    private async Task ReadAsync((string Key, bool WasAtHome) write)
    {
        var wasFailedOver = IsFailedOver;
        var reply = await _client.SendAsync(new Get(write.Key));
        if (HasValueOf(write.Key, reply)) return;
        if (reply is NotFound && write.WasAtHome && (wasFailedOver || IsFailedOver)) _missedReads++;
        else Fail($"GET {write.Key} with {_client.DataCenter}: {reply}");
    }

    private async Task UntilAsync(Func<bool> condition, string what)
    {
        await Eventually.HoldsAsync(WanCluster.Limit, () => condition() || !_failures.IsEmpty || _completion.IsFaulted, what);
        if (_completion.IsFaulted) await _completion;
        AssertNoFailures();
    }

    private void Fail(string failure) => _failures.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} {failure}");

    private void AssertNoFailures() =>
        Assert.True(_failures.IsEmpty, $"{_failures.Count} failures in {_home}, including:\n{string.Join('\n', _failures.Take(10))}");

    private static string ValueOf(string key) => key.PadRight(1_000, '.');

    /// <summary>A write that was retried in another data center can have two equal versions.</summary>
    private static bool HasValueOf(string key, ClientReply reply) =>
        reply is Found found && found.Versions.All(version => Encoding.UTF8.GetString(version.Value.Span) == ValueOf(key));
}
