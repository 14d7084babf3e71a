using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends the single-key requests of transactions, with write IDs and retries.</summary>
/// <remarks>
/// The node is one writer, which keeps registers small. If two of its writes of a key overtake each other, the key rejects the older one
/// as stale, and it gets a new stamp.
/// </remarks>
internal sealed class StepSender(TransactionEnvironment environment)
{
    /// <summary>An attempt gives up on an unavailable key quickly, because its intents block other keys meanwhile.</summary>
    public const int FewTries = 3;

    private const int KeysInFlight = 128;

    private static readonly Backoff _backoff = new(4, 128);

    private readonly NodeWriter _writer = new(environment.Cluster.Time, environment.NewId);

    /// <summary>Calls a function for each item, with a bounded number in flight.</summary>
    public static async ValueTask ForEachAsync<T>(IReadOnlyList<T> items, Func<T, ValueTask> action, int limit = KeysInFlight)
    {
        var (next, workers) = (0, new Task[Math.Min(limit, items.Count)]);
        for (var i = 0; i < workers.Length; i++) workers[i] = WorkAsync();
        await Task.WhenAll(workers).ConfigureAwait(false);

        async Task WorkAsync()
        {
            while (next < items.Count) await action(items[next++]).ConfigureAwait(false);
        }
    }

    public ValueTask BackOffAsync(int failures) => environment.Cluster.DelayAsync((int)_backoff.Milliseconds(failures));

    /// <summary>Any failure other than <see cref="RequestTimeout"/> means that the request has no effect.</summary>
    /// <param name="request">The request, without a write ID.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    /// <param name="tries">The limit on transient failures, other than overload.</param>
    public async ValueTask<ClientReply> SendAsync(ClientRequest request, long deadline, int tries = FewTries)
    {
        var cluster = MayWait(request) ? environment.WaitingCluster : environment.Cluster;
        var id = request is WriteRequest ? _writer.Next() : default;
        for (var failures = 0; ; failures++)
        {
            var timeout = TimeoutUntil(deadline);
            var attempt = request is WriteRequest write
                ? write with { WriteId = id, Timeout = timeout, IsFromNode = true }
                : request with { Timeout = timeout, IsFromNode = true };
            var reply = await cluster.SendAsync(attempt).ConfigureAwait(false);
            if (reply is not RequestFailure { Outcome: not AttemptOutcome.Final } failure) return reply;

            failure = NodeWriter.Interpret(failure);
            var isRestamped = failure is StaleWrite && !id.IsRetry;
            if (isRestamped) id = _writer.Next(above: ((StaleWrite)failure).Stamp);
            else if (failure is RequestTimeout) id = id.AsRetry();
            var canRetry = isRestamped || failure is Overloaded || (failure.IsTransient && --tries > 0);
            if (canRetry && (failures > 0 || !isRestamped)) await BackOffAsync(failures).ConfigureAwait(false);
            if (!canRetry || environment.Now >= deadline) return id.IsRetry || isRestamped ? new RequestTimeout(0, 0) : failure;
        }
    }

    /// <summary>Reads a key, and waits for its intent until the deadline. Returns null on failure.</summary>
    public async ValueTask<KeyRead?> ReadAsync(ReadOnlyMemory<byte> key, long deadline)
    {
        while (await SendAsync(new ReadKey(key), deadline).ConfigureAwait(false) is KeyRead read)
        {
            if (read.Status == StepStatus.Done) return read;
            if (environment.Now >= deadline) break;
        }

        return null;
    }

    /// <summary>Sends one <see cref="ReadKeys"/>. Returns null if that fails, or if it would be no faster than separate reads.</summary>
    public async ValueTask<KeysRead?> TryReadTogetherAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, bool isSnapshot, long deadline)
    {
        var cluster = environment.Cluster;
        if (keys.Count is < 2 or > ReadKeys.MaximumKeys || !ReadKeys.IsSupported(cluster.Ring, cluster.AllNodesSupport)) return null;
        var read = new ReadKeys(keys) { IsSnapshot = isSnapshot, IsStep = true, Timeout = TimeoutUntil(deadline) };
        return await cluster.SendAsync(read).ConfigureAwait(false) as KeysRead;
    }

    /// <summary>Returns true once none of the keys has the attempt's intent.</summary>
    public async ValueTask<bool> ResolveAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, AttemptId attempt, bool isCommitted, long deadline)
    {
        var isResolved = true;
        await ForEachAsync(keys, async key =>
        {
            var reply = await SendAsync(new ResolveIntent(key, attempt, isCommitted), deadline).ConfigureAwait(false);
            // A key becomes ordinary only after its committed intents have been resolved.
            isResolved &= reply is KeyRead || environment.Cluster.Ring?.Conflicts.HasBecomeOrdinary(key.Span) == true;
        }).ConfigureAwait(false);
        return isResolved;
    }

    private TimeSpan TimeoutUntil(long deadline) =>
        TimeSpan.FromMilliseconds(Math.Clamp(deadline - environment.Now, 1, environment.Cluster.RequestTimeout.TotalMilliseconds));

    private static bool MayWait(ClientRequest request) => request is StageIntent { Intent.StartedAt: not 0 }
        || (request is ReadKey { IsValidation: false } && !request.Key.Span.SequenceEqual(TransactionKeys.Snapshot.Span));
}
