using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>Queues a client's <c>UpdateAsync</c> calls per key, so that they conflict only with other writers. Thread-safe.</summary>
/// <remarks>
/// <para>A key has a queue exactly while one task drains it. That task stores the waiting updates in batches (<see cref="UpdateBatch"/>);
/// with a write per update, a burst of a few thousand would outlast its timeout.</para>
/// <para>The client's request limits bound the number of updates. An update that times out while it waits is removed and never
/// written. One that is in flight finishes its attempt, so that the caller learns the outcome.</para>
/// </remarks>
internal sealed class UpdateQueue(IAkkaKvClient client)
{
    private const int MaximumBatchSize = 1024;

    private static readonly Backoff ConflictBackoff = new(1, 100, Jitter: 1);
    private static readonly ConditionalWeakTable<IAkkaKvClient, UpdateQueue> ByClient = [];

    private readonly LastWrites _lastWrites = new(client.Options.TimeProvider);

    // Also the lock for the queues, their updates and _count.
    private readonly Dictionary<string, LinkedList<PendingUpdate>> _queues = new(StringComparer.Ordinal);
    private int _count;

    /// <summary>The queue of a client.</summary>
    public static UpdateQueue Of(IAkkaKvClient client) => ByClient.GetValue(client, static owner => new UpdateQueue(owner));

    /// <summary>Applies an update after the earlier updates of its key, and returns what it did.</summary>
    /// <remarks>If <paramref name="merge"/> is null, siblings are merged with <see cref="IMergeable{T}"/>.</remarks>
    /// <exception cref="AkkaKvException">The value was not changed, or the outcome is unknown.</exception>
    public async Task<AkkaKvUpdateResult<T>> UpdateAsync<T>(
        string key, Func<T?, AkkaKvUpdate<T>, AkkaKvUpdateResult<T>> decide, Func<T, T, T>? merge, AkkaKvWriteOptions? options,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(decide);
        if (options is { IfMatch: not null } or { Context.Length: > 0 })
            throw new ArgumentException("UpdateAsync uses the context and ETag that it reads. Omit IfMatch and Context.", nameof(options));
        cancellationToken.ThrowIfCancellationRequested();

        var (keyBytes, serializer) = (KeyText.ToBytes(key), client.Options.Serializer);
        TransactionCallback.RejectDirectWrite(client, keyBytes);
        options ??= new();
        var canMerge = merge is not null || typeof(T).IsAssignableTo(typeof(IMergeable<T>));
        AkkaKvUpdateResult<T> result = null!;
        await RunAsync(key, new PendingUpdate(options, canMerge, Apply), cancellationToken).ConfigureAwait(false);
        return result;

        WriteRequest? Apply(ClientReply read, WriteRequest? previous)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var current = Decode(read, previous);
            var value = Merge(current);
            var origins = current is null ? ObjectOrigins.None : ObjectOrigins.Of(serializer, value);
            result = decide(value, new AkkaKvUpdate<T>(current is not null, value))
                ?? throw new InvalidOperationException("The update function returned null. Return the result of Put, Delete or Abort.");
            if (result.Action == AkkaKvUpdateAction.Abort)
            {
                // The function may have modified its copy.
                result = new(AkkaKvUpdateAction.Abort, Merge(Decode(read, previous)));
                return null;
            }

            if (result.Action == AkkaKvUpdateAction.Delete)
                return new Delete(keyBytes) { W = options.Consistency, IsStrict = options.IsStrict, Timeout = options.Timeout };
            if (previous is null) MergeableValues.RejectReplacement(key, read);
            var (bytes, contentType) = current is null
                ? ValueCodec.Encode(serializer, result.Value)
                : ValueUpdate.Encode(serializer, current, value, origins, result.Value!);
            return RequestBuilder.Put(client, keyBytes, bytes, options) with { ContentType = contentType };
        }

        // Each function gets its own decoded copy, so that it cannot modify another caller's result.
        DecodedSiblings<T>? Decode(ClientReply read, WriteRequest? previous) => (previous, read) switch
        {
            (Put put, _) => new(keyBytes, new Found([ValueUpdate.VersionOf(put)], default, "", "", IsSloppy: false), serializer),
            (null, Found found) => new(keyBytes, found, serializer),
            _ => null,
        };

        T? Merge(DecodedSiblings<T>? current)
        {
            if (current is null) return default;
            return merge is null ? current.Resolve() : current.Values.Aggregate(merge);
        }
    }

    private async Task RunAsync(string key, PendingUpdate update, CancellationToken cancellationToken)
    {
        var timeoutMilliseconds = (int)Math.Clamp((update.Options.Timeout ?? client.Options.Timeout).TotalMilliseconds, 0, int.MaxValue);
        using var deadline = new CancellationTokenSource(TimeSpan.FromMilliseconds(timeoutMilliseconds), client.Options.TimeProvider);
        var entry = Enqueue(key, update);
        using var onTimeout = deadline.Token.Register(() => Withdraw(entry));
        try
        {
            if (await update.Outcome.Task.WaitAsync(cancellationToken).ConfigureAwait(false)) return;
        }
        catch (OperationCanceledException)
        {
            Withdraw(entry);
            throw;
        }

        var timedOut = FormattableString.Invariant($"The update timed out after {timeoutMilliseconds} ms and was not applied");
        const string advice = "Try again, or increase the timeout.";
        if (update.Conflict is not { } conflict) throw Overload(key, $"{timedOut}: earlier updates had not finished. {advice}");
        throw new AkkaKvPreconditionException(conflict, key) { Detail = $"{timedOut}: other writers kept changing the key. {advice}" };
    }

    private LinkedListNode<PendingUpdate> Enqueue(string key, PendingUpdate update)
    {
        LinkedList<PendingUpdate>? queue;
        LinkedListNode<PendingUpdate> entry;
        lock (_queues)
        {
            if (_count - client.Options.RequestsInFlight >= client.Options.RequestsWaiting)
                throw Overload(key, "The client has too many pending updates. Start fewer at a time, or increase RequestsWaiting.");
            _count++;
            if (_queues.TryGetValue(key, out queue)) return queue.AddLast(update);
            _queues.Add(key, queue = new LinkedList<PendingUpdate>());
            entry = queue.AddLast(update);
        }

        _ = DrainAsync(key, queue);
        return entry;
    }

    private async Task DrainAsync(string key, LinkedList<PendingUpdate> queue)
    {
        var (batchSize, conflicts) = (MaximumBatchSize, 0);
        var batch = BeginAttempt(key, queue, batchSize);
        while (batch.Count > 0)
        {
            var failure = await UpdateBatch.RunAsync(client, _lastWrites, key, batch).ConfigureAwait(false);
            var conflict = failure as PreconditionFailed;
            EndAttempt(queue, conflict);
            if (conflict is null)
            {
                conflicts = 0;
                batchSize = failure is null ? Math.Min(2 * batchSize, MaximumBatchSize) : batch.Count / 2;
            }
            else
            {
                // Jitter keeps conflicting writers from retrying at the same moment.
                var pause = ConflictBackoff.Milliseconds(conflicts++, Random.Shared.NextDouble());
                await Task.Delay(TimeSpan.FromMilliseconds(pause), client.Options.TimeProvider).ConfigureAwait(false);
            }

            batch = BeginAttempt(key, queue, batchSize);
            // If the client responds synchronously, this is still the first caller's thread, which must not serve all later callers.
            if (batch.Count > 0) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
    }

    /// <summary>Marks the first updates as in flight and returns them. Removes the queue if it is empty.</summary>
    private List<PendingUpdate> BeginAttempt(string key, LinkedList<PendingUpdate> queue, int batchSize)
    {
        lock (_queues)
        {
            if (queue.Count == 0) _queues.Remove(key);
            var batch = queue.TakeWhile(update => update.CanBatchWith(queue.First!.Value)).Take(batchSize).ToList();
            foreach (var update in batch) update.IsInFlight = true;
            return batch;
        }
    }

    private void EndAttempt(LinkedList<PendingUpdate> queue, PreconditionFailed? conflict)
    {
        lock (_queues)
        {
            for (var next = queue.First; next is { Value: { IsInFlight: true } update } entry;)
            {
                next = entry.Next;
                (update.IsInFlight, update.Conflict) = (false, conflict);
                if (update.IsWithdrawn || update.Outcome.Task.IsCompleted) Remove(entry);
            }
        }
    }

    private void Withdraw(LinkedListNode<PendingUpdate> entry)
    {
        lock (_queues)
        {
            entry.Value.IsWithdrawn = true;
            if (entry.List is not null && !entry.Value.IsInFlight) Remove(entry);
        }
    }

    private void Remove(LinkedListNode<PendingUpdate> entry)
    {
        entry.List!.Remove(entry);
        _count--;
        entry.Value.Outcome.TrySetResult(false);
    }

    private static AkkaKvUnavailableException Overload(string key, string detail) =>
        new(new Overloaded(TimeSpan.FromMilliseconds(ConflictBackoff.LimitMilliseconds)), key) { Detail = detail };
}
