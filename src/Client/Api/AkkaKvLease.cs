using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>A lease that this process holds. It is renewed until it is disposed or lost. Thread-safe.</summary>
/// <remarks>
/// The lease counts from when it was requested, on a monotonic clock, so it expires here before anybody else gets it. But a process that
/// is paused, by its garbage collector or with its virtual machine, cannot know that its time is up. So what the lease protects should be told the
/// <see cref="FencingToken"/>, and refuse every one that is lower than the highest it has seen.
/// </remarks>
public sealed class AkkaKvLease : IAsyncDisposable
{
    /// <summary>The lease is renewed this often within its duration, so that one lost request does not end it.</summary>
    private const int Renewals = 3;

    private readonly IAkkaKvClient _client;
    private readonly Acquire _request;
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _disposed = new();
    private readonly Task _renewing;

    /// <summary>When the request was sent that the lease counts from.</summary>
    private long _since;
    private int _isDisposed;

    internal AkkaKvLease(IAkkaKvClient client, string key, Acquire request, long since)
    {
        (_client, Key, _request, _since) = (client, key, request, since);
        _lost = new CancellationTokenSource(Remaining, Time);
        Lost = _lost.Token;
        _renewing = RenewAsync();
    }

    /// <summary>The key.</summary>
    public string Key { get; }

    /// <summary>Higher than the token of every earlier holder. Stays the same while this lease lasts.</summary>
    public long FencingToken => _request.FencingToken;

    /// <summary>
    /// Cancelled when the lease is lost: its time is up and it could not be renewed, or somebody has deleted the key. Not when it is disposed.
    /// </summary>
    public CancellationToken Lost { get; }

    /// <summary>True while this process has the lease, as far as it can know.</summary>
    public bool IsHeld => !_disposed.IsCancellationRequested && !Lost.IsCancellationRequested && Remaining > TimeSpan.Zero;

    /// <summary>How long the lease lasts after each renewal.</summary>
    public TimeSpan Duration => _request.Duration;

    /// <summary>The time until the lease expires, unless it is renewed first.</summary>
    public TimeSpan Remaining
    {
        get
        {
            var left = _request.Duration - Time.GetElapsedTime(Volatile.Read(ref _since));
            return left > TimeSpan.Zero ? left : TimeSpan.Zero;
        }
    }

    private TimeProvider Time => _client.Options.TimeProvider;

    /// <summary>Ends the lease, so that others get it at once. If the cluster cannot be reached, it runs out by itself.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1) return;
        await _disposed.CancelAsync().ConfigureAwait(false);
        await _renewing.ConfigureAwait(false);
        // Release a lost lease too, without waiting: the last renewal may have succeeded even though its response was late.
        var released = _client.SendAsync(new Release(_request.Key, _request.Holder), CancellationToken.None);
        if (!Lost.IsCancellationRequested) await released.ConfigureAwait(false);
        // Disposing would drop the callbacks of a loss that have not run yet.
        if (!Lost.IsCancellationRequested) _lost.Dispose();
        _disposed.Dispose();
    }

    private async Task RenewAsync()
    {
        try
        {
            while (!Lost.IsCancellationRequested)
            {
                // An overdue renewal is retried at a short interval.
                var due = (Duration / Renewals) - Time.GetElapsedTime(_since);
                await Task.Delay(due > Duration / 30 ? due : Duration / 30, Time, _disposed.Token).ConfigureAwait(false);
                var sent = Time.GetTimestamp();
                switch (await _client.SendAsync(_request with { Timeout = TimeoutOf(Remaining) }, _disposed.Token).ConfigureAwait(false))
                {
                    case Acquired:
                        Volatile.Write(ref _since, sent);
                        _lost.CancelAfter(Remaining);
                        break;
                    case RequestFailure { IsTransient: true }:
                        break;
                    default:
                        // The key was deleted or has another holder. Do not await the callbacks: one may dispose the lease,
                        // which waits for this loop.
                        _ = _lost.CancelAsync();
                        break;
                }
            }
        }
        catch (OperationCanceledException) when (_disposed.IsCancellationRequested)
        {
            // The lease is being released.
        }
    }

    private static TimeSpan TimeoutOf(TimeSpan left) =>
        left < TimeSpan.FromMilliseconds(1) ? TimeSpan.FromMilliseconds(1) : left > RequestLimits.MaximumTimeout ? RequestLimits.MaximumTimeout : left;
}
