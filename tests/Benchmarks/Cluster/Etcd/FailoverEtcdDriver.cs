namespace AkkaKv.Benchmarks;

/// <summary>
/// An etcd client that fails over. It skips members that fail a health check, and retries a failed or slow request on the next member. Its
/// timeouts are shorter than etcd's election timeout, so a stall reflects the election rather than the client. Retrying is safe here,
/// because the benchmark always writes the same value to a key.
/// </summary>
internal sealed class FailoverEtcdDriver : IClusterDriver
{
    private const long BackoffNanoseconds = 25_000_000;

    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan HealthInterval = TimeSpan.FromMilliseconds(100);
    private static readonly ReadOnlyMemory<byte> HealthKey = "health"u8.ToArray();

    private readonly EtcdDriver _members;
    private readonly bool[] _isDown;
    private readonly Task _checks;
    private volatile bool _isStopping;

    public FailoverEtcdDriver(EtcdServers servers)
        : this(servers.Addresses)
    {
    }

    public FailoverEtcdDriver(IReadOnlyList<string> addresses)
    {
        _members = new EtcdDriver(addresses, AttemptTimeout);
        _isDown = new bool[addresses.Count];
        _checks = Task.WhenAll(Enumerable.Range(0, _isDown.Length).Select(CheckHealthAsync));
    }

    public int? Connections => null;

    public ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w) =>
        RetryAsync(lane, member => _members.PutAsync(member, key, value, w));

    public ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r) =>
        RetryAsync(lane, member => _members.GetAsync(member, key, r));

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await _checks;
        await _members.DisposeAsync();
    }

    private async ValueTask<Answer> RetryAsync(int lane, Func<int, ValueTask<Answer>> sendAsync)
    {
        var deadline = MonotonicClock.Now + (long)IClusterDriver.Timeout.TotalNanoseconds;
        for (var member = FirstHealthy(lane); ; member = FirstHealthy(member + 1))
        {
            var answer = await sendAsync(member).ConfigureAwait(false);
            if (answer.Failure is null or EtcdDriver.NotFound || MonotonicClock.Now >= deadline)
                return answer;
            await MonotonicClock.WaitUntilAsync(MonotonicClock.Now + BackoffNanoseconds, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private int FirstHealthy(int member)
    {
        for (var skipped = 0; skipped < _isDown.Length && Volatile.Read(ref _isDown[member % _isDown.Length]); skipped++)
            member++;
        return member % _isDown.Length;
    }

    /// <summary>A serializable read needs no leader, so it fails only if the member itself is down or hung.</summary>
    private async Task CheckHealthAsync(int member)
    {
        using var timer = new PeriodicTimer(HealthInterval);
        while (await timer.WaitForNextTickAsync() && !_isStopping)
        {
            var answer = await _members.GetAsync(member, HealthKey, r: 1);
            Volatile.Write(ref _isDown[member], answer.Failure is not (null or EtcdDriver.NotFound));
        }
    }
}
