using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>A lease that this process holds. It is renewed until it is disposed or lost. Thread-safe.</summary>
/// <remarks>
/// The duration is measured on a monotonic clock from when the lease was requested, so the lease expires locally before another caller can
/// acquire it. However, a process paused by garbage collection or a suspended VM cannot tell that its lease has expired. Pass the
/// <see cref="FencingToken"/> to the protected resource, which should reject any token lower than the highest it has seen.
/// </remarks>
public sealed class AkkaKvLease : IAsyncDisposable
{
    private readonly IAkkaKvClient _client;
    private readonly Acquire _request;
    private readonly LeaseTiming _timing;
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _disposed = new();
    private readonly Task _renewing;

    /// <summary>The send time of the last successful acquire or renewal.</summary>
    private long _since;
    private int _isDisposed;

    internal AkkaKvLease(IAkkaKvClient client, string key, Acquire request, LeaseTiming timing, long since)
    {
        (_client, Key, _request, _timing, _since) = (client, key, request, timing, since);
        _lost = new CancellationTokenSource(Remaining, Time);
        Lost = _lost.Token;
        _renewing = RenewAsync();
    }

    /// <summary>The key.</summary>
    public string Key { get; }

    /// <summary>Higher than the token of every earlier holder. Stays the same while this lease lasts.</summary>
    public long FencingToken => _request.FencingToken;

    /// <summary>
    /// Canceled when the lease is lost, because it expired before it could be renewed or the key was deleted. Disposing does not cancel it.
    /// </summary>
    public CancellationToken Lost { get; }

    /// <summary>True while this process holds the lease, to the best of its knowledge.</summary>
    public bool IsHeld => !_disposed.IsCancellationRequested && !Lost.IsCancellationRequested && Remaining > TimeSpan.Zero;

    /// <summary>How long the lease lasts after each renewal.</summary>
    public TimeSpan Duration => _request.Duration;

    /// <summary>The time until the lease expires, unless it is renewed first.</summary>
    public TimeSpan Remaining
    {
        get
        {
            var left = _request.Duration - _timing.Margin - Time.GetElapsedTime(Volatile.Read(ref _since));
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    private TimeProvider Time => _client.Options.TimeProvider;

    /// <summary>Releases the lease so that others can acquire it immediately. If the cluster is unreachable, the lease expires.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1) return;
        await StopRenewingAsync().ConfigureAwait(false);
        // Release a lost lease too, without waiting: the last renewal may have succeeded even though its response was late.
        var released = SendReleaseAsync(CancellationToken.None);
        if (!Lost.IsCancellationRequested) await released.ConfigureAwait(false);
        // Disposing would drop cancellation callbacks that have not run yet.
        if (!Lost.IsCancellationRequested) _lost.Dispose();
        _disposed.Dispose();
    }

    /// <summary>Ends the renewals without releasing the lease, which then expires.</summary>
    internal async Task StopRenewingAsync()
    {
        await _disposed.CancelAsync().ConfigureAwait(false);
        await _renewing.ConfigureAwait(false);
    }

    /// <summary>Releases the lease in the cluster. This cannot affect a later lease, because each one has its own holder ID.</summary>
    internal Task<ClientReply> SendReleaseAsync(CancellationToken cancellationToken) =>
        _client.SendAsync(new Release(_request.Key, _request.Holder), cancellationToken);

    private async Task RenewAsync()
    {
        try
        {
            while (true)
            {
                // An overdue renewal is retried at a short interval.
                var (due, retry) = (_timing.RenewalInterval - Time.GetElapsedTime(_since), _timing.RenewalInterval / 10);
                await Task.Delay(due > retry ? due : retry, Time, _disposed.Token).ConfigureAwait(false);
                if (!await SendRenewalAsync().ConfigureAwait(false)) break;
            }

            // Do not await the callbacks: one may dispose the lease, which waits for this loop.
            _ = _lost.CancelAsync();
        }
        catch (OperationCanceledException) when (_disposed.IsCancellationRequested)
        {
            // The lease is being released.
        }
    }

    /// <summary>Returns false if the lease is lost: it has expired, or the key was deleted or has another holder.</summary>
    private async Task<bool> SendRenewalAsync()
    {
        // After a pause of the process, a renewal would block the next holder for a whole duration, although this one has to stop.
        var (sent, left) = (Time.GetTimestamp(), Remaining);
        if (left == TimeSpan.Zero || Lost.IsCancellationRequested) return false;
        var reply = await _client.SendAsync(_request with { Timeout = TimeoutOf(left) }, _disposed.Token).ConfigureAwait(false);
        if (reply is not Acquired) return reply is RequestFailure { IsTransient: true };
        Volatile.Write(ref _since, sent);
        _lost.CancelAfter(Remaining);
        return true;
    }

    private static TimeSpan TimeoutOf(TimeSpan left) =>
        left < TimeSpan.FromMilliseconds(1) ? TimeSpan.FromMilliseconds(1)
        : left > RequestLimits.MaximumTimeout ? RequestLimits.MaximumTimeout
        : left;
}
