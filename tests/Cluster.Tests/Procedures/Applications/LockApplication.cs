namespace AkkaKv.Cluster.Tests;

/// <summary>Holds one lock for as long as it runs, and acquires another for each step. Fencing tokens must always increase.</summary>
internal sealed class LockApplication : Application
{
    private const string LeaderLock = "lock/leader";
    private const string JobLock = "lock/job";
    private const string Jobs = "lock/jobs-done";

    /// <summary>Longer than a test, so that a lock that was wrongly restored does not expire.</summary>
    private static readonly TimeSpan Duration = TimeSpan.FromHours(1);

    /// <summary>Survives restarts, like the state of a resource that the locks protect.</summary>
    private readonly Dictionary<string, long> _highestTokens = [];
    private AkkaKvLease? _leadership;

    public override string Prefix => "lock/";

    public override async Task<Dictionary<string, long>> ReadAsync()
    {
        await using var rival = await Client.TryAcquireAsync(LeaderLock, Duration);
        Assert.True(rival is null, "A held lock was granted again.");
        return new() { [Jobs] = await Client.GetValueAsync<long>(Jobs) ?? 0 };
    }

    public override async Task WriteAsync()
    {
        await using var job = await AcquireAsync(JobLock);
        await Client.TransactAsync(transaction =>
        {
            transaction.Require(_leadership!);
            transaction.Require(job);
            transaction.Add(Jobs);
            return Task.CompletedTask;
        });
    }

    protected override async Task OnStartAsync() => _leadership = await AcquireAsync(LeaderLock);

    protected override async Task OnStopAsync()
    {
        if (_leadership is not null) await _leadership.DisposeAsync();
    }

    private async Task<AkkaKvLease> AcquireAsync(string key)
    {
        var lease = await Client.AcquireAsync(key, Duration, wait: TimeSpan.FromSeconds(30));
        var highest = _highestTokens.GetValueOrDefault(key);
        Assert.True(lease.FencingToken > highest, $"'{key}' has the fencing token {lease.FencingToken} after {highest}.");
        _highestTokens[key] = lease.FencingToken;
        return lease;
    }
}
