using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Protocol;

/// <summary>Extends the sliding expirations of cache entries, with one rewrite per key at a time. Thread-safe.</summary>
/// <remarks>
/// <para>A key stays in the queue until its entry is extended, replaced or removed, or would have expired anyway. A rewrite is conditional,
/// so a concurrent set or removal wins over it. A rewrite that has to wait holds no value, and reads the entry again in its turn.</para>
/// <para>During a write outage, each attempt may last until its timeout. The attempts in flight are therefore limited, so that they do not
/// starve reads. Retries have their own slots, so that unavailable keys do not hold up the others.</para>
/// </remarks>
/// <param name="client">The client.</param>
/// <param name="time">The clock for expirations.</param>
/// <param name="keyLimit">The maximum number of keys in the queue.</param>
internal sealed class RewriteQueue(IAkkaKvClient client, TimeProvider time, int keyLimit = 250_000)
{
    private const int FirstAttemptSlots = 256;
    private const int RetrySlots = 128;
    private const int BacklogKeys = 16 * FirstAttemptSlots;
    private const int ConflictLimit = 8;
    private const long LogIntervalMilliseconds = 10_000;

    private static readonly Backoff RetryBackoff = new(250, 1000);
    private static readonly Overloaded Busy = new(TimeSpan.FromSeconds(1));

    private readonly ILogger _log = client.Options.LoggerFactory?.CreateLogger("AkkaKv.Client") ?? NullLogger.Instance;
    private readonly SlotQueue _firstAttempts = new(FirstAttemptSlots);
    private readonly SlotQueue _retries = new(RetrySlots);

    /// <summary>Guards the fields below.</summary>
    private readonly Lock _gate = new();

    /// <summary>The newest rewrite of each key. Each key has one <see cref="RunAsync"/>, which removes it.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, PendingRewrite> _pending = new(KeyComparer.Instance);
    private bool _isFailing;
    private long _nextLogAt;

    /// <summary>True if rewrites succeed, but more slowly than they are added.</summary>
    public bool IsBehind
    {
        get
        {
            lock (_gate) return _pending.Count > BacklogKeys && !_isFailing;
        }
    }

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The time of the latest read of a key whose extension is not stored yet; null if there is none.</summary>
    public long? PendingReadOf(ReadOnlyMemory<byte> key)
    {
        lock (_gate) return _pending.GetValueOrDefault(key)?.ReadAt;
    }

    /// <summary>Queues the extension of an entry that has just been read.</summary>
    /// <returns>The <see cref="PendingRewrite.Outcome"/> of the next attempt. After a transient failure, the key stays queued.</returns>
    /// <exception cref="AkkaKvUnavailableException">The queue is full.</exception>
    public Task<RequestFailure?> Add(ReadOnlyMemory<byte> key, Found found, CacheEntry entry, long now)
    {
        PendingRewrite rewrite;
        lock (_gate)
        {
            if (_pending.TryGetValue(key, out var previous) && previous.TryJoin(entry, now)) return previous.Outcome;
            if (previous is null && _pending.Count >= keyLimit) throw QueueFull(key);
            rewrite = new PendingRewrite(now, entry.Touched(now).Until);
            _pending[key] = rewrite;
            if (previous is not null) return rewrite.Outcome;
        }

        _ = RunAsync(key, rewrite, found);
        return rewrite.Outcome;
    }

    private async Task RunAsync(ReadOnlyMemory<byte> key, PendingRewrite? rewrite, Found? found)
    {
        var failures = 0;
        while (rewrite is not null)
        {
            var slots = failures == 0 ? _firstAttempts : _retries;
            var turn = slots.EnterAsync();
            if (!turn.IsCompleted) found = null;
            await turn.ConfigureAwait(false);

            var failure = await TryRewriteAsync(key, rewrite, found).ConfigureAwait(false);
            found = null;
            failures = failure is null ? 0 : failures + 1;
            rewrite = Finish(key, rewrite, failure);
            // Pausing inside the slot limits the rate of failing retries, however many keys are queued.
            if (rewrite is not null && failures > 1)
            {
                var pause = TimeSpan.FromMilliseconds(RetryBackoff.Milliseconds(failures - 2, Random.Shared.NextDouble()));
                await Task.Delay(pause, client.Options.TimeProvider).ConfigureAwait(false);
            }

            slots.Leave();
        }
    }

    private async Task<RequestFailure?> TryRewriteAsync(ReadOnlyMemory<byte> key, PendingRewrite rewrite, Found? found)
    {
        try
        {
            for (var conflicts = 0; conflicts < ConflictLimit; conflicts++)
            {
                var current = conflicts == 0 && found is not null ? found : await ReadAsync(key).ConfigureAwait(false);
                var failure = current is Found stored
                    ? await WriteAsync(key, rewrite, stored).ConfigureAwait(false)
                    : current as RequestFailure;
                if (failure is not PreconditionFailed) return failure;
            }

            return Busy;
        }
        catch (Exception e)
        {
            // An application's wrapper around the client may throw anything, and the key must not be left without its task.
            return e is ObjectDisposedException ? NotReady.ClientDisposed : NotReady.Unreachable(e.Message);
        }
    }

    /// <summary>The key had a value a moment ago, so only a quorum of its owners can show that it has been removed.</summary>
    private async Task<ClientReply> ReadAsync(ReadOnlyMemory<byte> key)
    {
        var reply = await client.SendAsync(new Get(key)).ConfigureAwait(false);
        return reply is NotFound ? await client.SendAsync(new Get(key) { IsStrict = true }).ConfigureAwait(false) : reply;
    }

    private async Task<RequestFailure?> WriteAsync(ReadOnlyMemory<byte> key, PendingRewrite rewrite, Found found)
    {
        var now = Now;
        if (ClusterCache.Present(found) is not { } stored || rewrite.Plan(stored) is not { } entry || !entry.IsThere(now)) return null;
        var put = ClusterCache.PutOf(key, entry, now) with
        {
            Context = found.Context,
            Condition = new WriteCondition(WriteConditionKind.ETagIs, found.ETag) { IsAdvisory = true },
        };
        return await client.SendAsync(put).ConfigureAwait(false) as RequestFailure;
    }

    /// <summary>Reports an attempt's outcome, and returns the key's next attempt; null if the key has left the queue.</summary>
    private PendingRewrite? Finish(ReadOnlyMemory<byte> key, PendingRewrite rewrite, RequestFailure? failure)
    {
        var now = Now;
        PendingRewrite? next;
        bool isLogged;
        lock (_gate)
        {
            if (_pending[key] == rewrite)
            {
                var isRetried = failure is { IsTransient: true } && now < rewrite.Until;
                if (isRetried) _pending[key] = new PendingRewrite(rewrite.ReadAt, rewrite.Until);
                else _pending.Remove(key);
            }

            next = _pending.GetValueOrDefault(key);
            _isFailing = failure is not null;
            isLogged = _isFailing && now >= _nextLogAt;
            if (isLogged) _nextLogAt = now + LogIntervalMilliseconds;
        }

        rewrite.Complete(failure);
        if (isLogged) ClientLog.CacheEntryNotExtended(_log, failure!.Message);
        return next;
    }

    private AkkaKvUnavailableException QueueFull(ReadOnlyMemory<byte> key) => new(Busy, KeyText.Of(key))
    {
        Detail = $"The cache entry cannot be extended, because {keyLimit} others are waiting. "
            + "Run 'akkakv status' to see why writes fail or are slow.",
    };
}
