using System.Collections.Immutable;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends the requests of transactions, with write IDs and retries. Any event loop may use it.</summary>
/// <remarks>
/// The node is one writer, which keeps registers small. If two of its writes of a key overtake each other, the key rejects the older one
/// as stale, and it gets a new stamp.
/// </remarks>
internal sealed class StepSender(TransactionEnvironment environment)
{
    /// <summary>An attempt gives up on an unavailable key quickly, because its intents block other keys meanwhile.</summary>
    public const int FewTries = 3;

    public const int KeysInFlight = 128;

    /// <summary>A vector takes one place in the router's window. Further steps are sent alone, so that they wait for room there.</summary>
    private const int VectoredStepLimit = 4_096;

    private readonly NodeWriter _writer = new(environment.Cluster.Time, environment.NewId);
    private int _vectoredSteps;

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
    /// <param name="request">A request without a write ID, or the retry of a step of a vector.</param>
    /// <param name="deadline">Monotonic milliseconds.</param>
    /// <param name="tries">The limit on transient failures, other than overload.</param>
    public ValueTask<ClientReply> SendAsync(ClientRequest request, long deadline, int tries = FewTries)
    {
        var cluster = MayWait(request) ? environment.WaitingCluster : environment.Cluster;
        var step = request is WriteRequest { WriteId: null } write
            ? Stamp(write, deadline)
            : request with { Timeout = cluster.TimeoutUntil(deadline), IsFromNode = true };
        return cluster.SendWithRetriesAsync(step, deadline, tries, _writer);
    }

    /// <summary>Sends a request for each key, until one gets a response that is not expected. Returns that response, or null.</summary>
    public async ValueTask<ClientReply?> SendToEachAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> keys, Func<ReadOnlyMemory<byte>, ClientRequest> requestOf, Func<ClientReply, bool> isExpected)
    {
        ClientReply? unexpected = null;
        await ForEachAsync(keys, async key =>
        {
            if (unexpected is not null) return;
            var reply = await SendAsync(requestOf(key), environment.DefaultDeadline).ConfigureAwait(false);
            if (!isExpected(reply)) unexpected ??= reply;
        }).ConfigureAwait(false);
        return unexpected;
    }

    /// <summary>Returns the first attempt of a write.</summary>
    public WriteRequest Stamp(WriteRequest write, long deadline) =>
        write with { WriteId = _writer.Next(), Timeout = environment.Cluster.TimeoutUntil(deadline), IsFromNode = true };

    /// <summary>Divides steps into vectors. Returns null if they should be sent one by one.</summary>
    public List<List<int>>? TryGroup(IReadOnlyList<WriteRequest> steps) =>
        steps.Count > 1 && environment.Cluster.Ring is { } ring ? StepGroups.Of(steps, ring, environment.Loops) : null;

    /// <summary>Sends stamped steps as one vector, without retries, and returns a result for each.</summary>
    public async ValueTask<ImmutableArray<StepResult>> SendVectorAsync(WriteRequest[] steps, long deadline)
    {
        if (Volatile.Read(ref _vectoredSteps) + steps.Length > VectoredStepLimit) return ResultsOf(steps, StepOutcome.NotApplied);
        var cluster = Array.Exists(steps, MayWait) ? environment.WaitingCluster : environment.Cluster;
        var vector = new StepVector(ImmutableCollectionsMarshal.AsImmutableArray(steps)) { Timeout = cluster.TimeoutUntil(deadline) };
        Interlocked.Add(ref _vectoredSteps, steps.Length);
        var reply = await cluster.SendAsync(vector).ConfigureAwait(false);
        Interlocked.Add(ref _vectoredSteps, -steps.Length);
        return reply switch
        {
            StepResults { Results: var results } when results.Length == steps.Length => results,
            RequestFailure { Outcome: AttemptOutcome.NotApplied } => ResultsOf(steps, StepOutcome.NotApplied),
            _ => ResultsOf(steps, StepOutcome.Unknown),
        };
    }

    /// <summary>Reads a key, and waits for its intent until the deadline. Returns null on failure.</summary>
    public async ValueTask<KeyRead?> ReadAsync(ReadOnlyMemory<byte> key, long deadline) =>
        await ReadOrFailAsync(key, deadline).ConfigureAwait(false) as KeyRead;

    /// <summary>Like <see cref="ReadAsync"/>, but returns the failure.</summary>
    public async ValueTask<ClientReply> ReadOrFailAsync(ReadOnlyMemory<byte> key, long deadline)
    {
        while (true)
        {
            var reply = await SendAsync(new ReadKey(key), deadline).ConfigureAwait(false);
            if (reply is not KeyRead { Status: not StepStatus.Done }) return reply;
            if (environment.Now >= deadline) return new RequestTimeout(0, 0);
        }
    }

    /// <summary>Sends one <see cref="ReadKeys"/>. Returns null if that fails, or is not possible.</summary>
    public async ValueTask<KeysRead?> TryReadTogetherAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, bool isSnapshot, long deadline)
    {
        var cluster = environment.Cluster;
        if (keys.Count is 0 or > ReadKeys.MaximumKeys || !ReadKeys.IsSupported(cluster.Ring)) return null;
        var read = new ReadKeys(keys) { IsSnapshot = isSnapshot, IsStep = true, Timeout = cluster.TimeoutUntil(deadline) };
        return await cluster.SendAsync(read).ConfigureAwait(false) as KeysRead;
    }

    /// <summary>Returns true once none of the keys has the attempt's intent.</summary>
    public async ValueTask<bool> ResolveAsync(IReadOnlyList<ReadOnlyMemory<byte>> keys, AttemptId attempt, bool isCommitted, long deadline)
    {
        List<WriteRequest> resolves = [.. keys.Select(key => new ResolveIntent(key, attempt, isCommitted))];
        var replies = await new StepPhase(this, resolves, deadline).RunAsync().ConfigureAwait(false);
        for (var index = 0; index < keys.Count; index++)
        {
            if (replies[index] is KeyRead) continue;
            // A key becomes ordinary only after its committed intents have been resolved.
            if (environment.Cluster.Ring?.Conflicts.HasBecomeOrdinary(keys[index].Span) != true) return false;
        }

        return true;
    }

    /// <summary>Like <see cref="ResolveAsync"/>, for any number of keys. It gives up if slices keep timing out.</summary>
    public async ValueTask<bool> ResolveInSlicesAsync(
        IEnumerable<ReadOnlyMemory<byte>> keys, AttemptId attempt, bool isCommitted, Func<ReadOnlyMemory<byte>, long> bytesOf)
    {
        var isComplete = true;
        foreach (var slice in Slices.Paced(environment, keys, bytesOf))
        {
            var deadline = environment.DefaultDeadline;
            if (await ResolveAsync(slice, attempt, isCommitted, deadline).ConfigureAwait(false)) continue;
            if (!isComplete && environment.Now >= deadline) return false;
            isComplete = false;
        }

        return isComplete;
    }

    private static ImmutableArray<StepResult> ResultsOf(WriteRequest[] steps, StepOutcome outcome) =>
        [.. Enumerable.Repeat(new StepResult(outcome), steps.Length)];

    private static bool MayWait(ClientRequest request) => request is StageIntent { Intent.StartedAt: not 0 }
        || (request is ReadKey { IsValidation: false } && !request.Key.Span.StartsWith(TransactionKeys.Snapshot.Span));
}
