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

    /// <summary>Any failure other than <see cref="RequestTimeout"/> means that the request has no effect.</summary>
    /// <param name="request">The request, without a write ID.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    /// <param name="tries">The limit on transient failures, other than overload.</param>
    public ValueTask<ClientReply> SendAsync(ClientRequest request, long deadline, int tries = FewTries)
    {
        var cluster = MayWait(request) ? environment.WaitingCluster : environment.Cluster;
        var timeout = cluster.TimeoutUntil(deadline);
        var step = request is WriteRequest write
            ? write with { WriteId = _writer.Next(), Timeout = timeout, IsFromNode = true }
            : request with { Timeout = timeout, IsFromNode = true };
        return cluster.SendWithRetriesAsync(step, deadline, tries, _writer);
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
        var read = new ReadKeys(keys) { IsSnapshot = isSnapshot, IsStep = true, Timeout = cluster.TimeoutUntil(deadline) };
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

    private static bool MayWait(ClientRequest request) => request is StageIntent { Intent.StartedAt: not 0 }
        || (request is ReadKey { IsValidation: false } && !request.Key.Span.SequenceEqual(TransactionKeys.Snapshot.Span));
}
