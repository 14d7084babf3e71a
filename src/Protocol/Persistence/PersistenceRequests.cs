using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Sends the persistence plugins' requests and retries transient failures. A retried write keeps its write ID, so it takes effect once.
/// </summary>
/// <remarks>
/// A put supersedes exactly the versions that its writer has read. If the writer has read nothing, the put requires the key to have no
/// value. Concurrent writers therefore never overwrite a version that they have not seen.
/// </remarks>
internal sealed class PersistenceRequests(
    IKeyValueStore store, PersistenceSettings settings, WriteIdSource writeIds, TimeProvider time, Func<double> chance)
{
    private readonly WriterPool _writers = new(writeIds);

    /// <summary>True if R equals W. A value that a read finds on all replicas that it contacts then has a write quorum.</summary>
    public bool HasEqualQuorums => settings.Read == settings.Write;

    /// <summary>The key of a row. Throws <see cref="PersistenceIdTooLongException"/> if the persistence ID is too long.</summary>
    public byte[] Key(string kind, string persistenceId, string row)
    {
        var key = UnicodeText.ToUtf8($"{settings.KeyPrefix}{kind}/{UnicodeText.Checked(persistenceId, "persistence id")}/{row}");
        return key.Length <= KeyLimits.MaximumBytes ? key : throw new PersistenceIdTooLongException(persistenceId, key.Length);
    }

    /// <summary>Starts the timeout of an operation, which covers all its attempts.</summary>
    public PersistenceOperation Begin(CancellationToken cancellationToken = default) => new(time.GetTimestamp(), cancellationToken);

    /// <summary>Reads a key: <see cref="Found"/> or <see cref="NotFound"/>. Throws <see cref="AkkaKvException"/> if that fails.</summary>
    public async Task<ClientReply> GetAsync(byte[] key, PersistenceOperation operation)
    {
        var reply = await RetryAsync(timeout => store.SendAsync(Read(key, timeout), operation.Cancelled), operation)
            .ConfigureAwait(false);
        return reply is RequestFailure failure ? throw new AkkaKvException(failure) : reply;
    }

    /// <summary>
    /// Reads several keys, retrying failed keys individually. Throws <see cref="AkkaKvException"/> if a key cannot be read.
    /// </summary>
    public async Task<ImmutableArray<ClientReply>> GetAsync(IReadOnlyList<byte[]> keys, PersistenceOperation operation)
    {
        if (keys.Count == 1) return [await GetAsync(keys[0], operation).ConfigureAwait(false)];
        var timeout = Least(settings.RequestTimeout, Left(operation));
        var gets = new MultiGet([.. keys.Select(key => Read(key, null))]) { Timeout = timeout };
        var replies = await store.ReadAsync(gets, operation.Cancelled).ConfigureAwait(false);
        var whole = ImmutableArray.CreateBuilder<ClientReply>(keys.Count);
        for (var index = 0; index < keys.Count; index++)
        {
            whole.Add(replies[index] is RequestFailure failure && (RetryRule.Persistence.Retries(failure) || failure is AnswerTooLarge)
                ? await GetAsync(keys[index], operation).ConfigureAwait(false)
                : replies[index]);
        }

        return whole.FirstOrDefault(reply => reply is RequestFailure) is RequestFailure error
            ? throw new AkkaKvException(error)
            : whole.MoveToImmutable();
    }

    /// <summary>Reads one page of a cluster-wide, keys-only prefix scan. Throws <see cref="AkkaKvException"/> on failure.</summary>
    public async Task<ScanPage> ScanAsync(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> cursor, PersistenceOperation operation)
    {
        var scan = new Scan { Prefix = prefix, Cursor = cursor, OmitsValues = true };
        var reply = await RetryAsync(timeout => store.ScanAsync(scan with { Timeout = timeout }, operation.Cancelled), operation)
            .ConfigureAwait(false);
        return reply switch
        {
            ScanPage page => page,
            RequestFailure failure => throw new AkkaKvException(failure),
            var other => throw new InvalidOperationException($"Unexpected response to a scan: {other.GetType().Name}."),
        };
    }

    /// <summary>Reads one page of keys in order, without values. Throws <see cref="AkkaKvException"/> on failure.</summary>
    public async Task<KeyPage> ListAsync(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> from, PersistenceOperation operation)
    {
        var list = new ListKeys { Prefix = prefix, From = from, OmitsValues = true, R = settings.Read };
        var reply = await RetryAsync(timeout => store.ListAsync(list with { Timeout = timeout }, operation.Cancelled), operation)
            .ConfigureAwait(false);
        return reply switch
        {
            KeyPage page => page,
            RequestFailure failure => throw new AkkaKvException(failure),
            var other => throw new InvalidOperationException($"Unexpected response to a listing: {other.GetType().Name}."),
        };
    }

    /// <summary>Makes one attempt to read a page of keys in order, without values. Returns null on failure.</summary>
    public async Task<KeyPage?> TryListAsync(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> from, int limit)
    {
        var list = new ListKeys
        {
            Prefix = prefix,
            From = from,
            Limit = limit,
            OmitsValues = true,
            R = settings.Read,
            Timeout = settings.RequestTimeout,
        };
        return await store.ListAsync(list, CancellationToken.None).ConfigureAwait(false) as KeyPage;
    }

    /// <inheritdoc cref="IKeyValueStore.WatchAsync"/>
    public IAsyncEnumerable<WatchBatch>? WatchAsync(WatchKeys request) => store.WatchAsync(request, CancellationToken.None);

    /// <summary>
    /// Puts a value that supersedes exactly the versions of a context. Returns false if the key has another value, and is strong or the
    /// context is empty. An earlier attempt of this put may have written that value. Throws <see cref="AkkaKvException"/> on failure.
    /// </summary>
    public async Task<bool> PutAsync(byte[] key, ReadOnlyMemory<byte> value, ReadOnlyMemory<byte> context, PersistenceOperation operation)
    {
        var put = new Put(key, value)
        {
            W = settings.Write,
            IsStrict = true,
            Context = context,
            Condition = context.IsEmpty ? new WriteCondition(WriteConditionKind.DoesNotExist) : default,
        };
        return await WriteAsync(put, operation).ConfigureAwait(false) is not PreconditionFailed;
    }

    /// <summary>Puts a value that supersedes whatever the key holds. Throws <see cref="AkkaKvException"/> if that fails.</summary>
    public async Task ReplaceAsync(byte[] key, ReadOnlyMemory<byte> value, PersistenceOperation operation)
    {
        for (var attempt = 0; ; attempt++)
        {
            var reply = await GetAsync(key, operation).ConfigureAwait(false);
            var context = reply is Found found ? found.Context : ((NotFound)reply).Context;
            if (await PutAsync(key, value, context, operation).ConfigureAwait(false)) return;
            await PauseAsync(attempt, operation).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes whatever a key holds. Throws <see cref="AkkaKvException"/> if that fails.</summary>
    public async Task RemoveAsync(byte[] key, PersistenceOperation operation)
    {
        if (await GetAsync(key, operation).ConfigureAwait(false) is Found found)
            await DeleteAsync(key, found.Context, operation).ConfigureAwait(false);
    }

    /// <summary>Deletes exactly the versions of a context. Throws <see cref="AkkaKvException"/> if that fails.</summary>
    public Task DeleteAsync(byte[] key, ReadOnlyMemory<byte> context, PersistenceOperation operation) =>
        WriteAsync(new Delete(key) { W = settings.Write, IsStrict = true, Context = context }, operation);

    /// <summary>Waits for a task until the operation's deadline, then throws <see cref="TimeoutException"/>.</summary>
    public Task<T> WithinAsync<T>(Task<T> task, PersistenceOperation operation) =>
        task.WaitAsync(Left(operation), time, operation.Cancelled);

    /// <summary>True if the operation's deadline has passed.</summary>
    public bool IsOver(PersistenceOperation operation) => time.GetElapsedTime(operation.Start) >= settings.Timeout;

    /// <summary>The time since the operation began.</summary>
    public TimeSpan Elapsed(PersistenceOperation operation) => time.GetElapsedTime(operation.Start);

    public Task WaitAsync(TimeSpan delay, CancellationToken cancellationToken) => Task.Delay(delay, time, cancellationToken);

    /// <summary>Waits with exponential backoff and jitter.</summary>
    public Task PauseAsync(int attempt, PersistenceOperation operation) =>
        WaitAsync(TimeSpan.FromMilliseconds(RetryRule.Persistence.Backoff.Milliseconds(attempt, chance())), operation.Cancelled);

    private async Task<ClientReply> WriteAsync(WriteRequest write, PersistenceOperation operation)
    {
        var key = Token.Of(write.Key.Span);
        var (id, isRetry, isUncertain) = (_writers.Take(key), false, false);
        var reply = await RetryAsync(SendAsync, operation).ConfigureAwait(false);
        var reported = WriteRetries.Report(reply, isUncertain);
        _writers.Complete(key, id, reported);
        return reply is not PreconditionFailed && reported is RequestFailure failure ? throw new AkkaKvException(failure) : reply;

        async Task<ClientReply> SendAsync(TimeSpan timeout)
        {
            while (true)
            {
                var request = write with { Timeout = timeout, WriteId = isRetry ? id.AsRetry() : id };
                var result = await store.SendAsync(request, operation.Cancelled).ConfigureAwait(false);
                isUncertain |= result is RequestTimeout;
                if (result is StaleWrite stale && !isRetry && !IsOver(operation))
                {
                    id = _writers.Restamp(id, stale);
                    continue;
                }

                // A key that has just become strong may never accept this ID. It rejects a new write whose context is outdated, so the
                // write still takes effect at most once.
                isRetry = result is not RequestTimeout { CauseCode: CauseCode.ExpiredWriteId };
                if (!isRetry) id = _writers.Take(key);
                return result;
            }
        }
    }

    private Get Read(byte[] key, TimeSpan? timeout) => new(key) { R = settings.Read, IsStrict = true, Timeout = timeout };

    /// <summary>Retries a request until its response is final or the deadline is near. Returns the last response.</summary>
    private async Task<ClientReply> RetryAsync(Func<TimeSpan, Task<ClientReply>> send, PersistenceOperation operation)
    {
        var retries = new RetryLoop(RetryRule.Persistence, time, operation.Start) { Chance = chance };
        while (true)
        {
            var reply = await send(Least(settings.RequestTimeout, Left(operation))).ConfigureAwait(false);
            if (!await retries.TryWaitAsync(reply, settings.Timeout, operation.Cancelled).ConfigureAwait(false)) return reply;
        }
    }

    private TimeSpan Left(PersistenceOperation operation)
    {
        var left = settings.Timeout - time.GetElapsedTime(operation.Start);
        return left > TimeSpan.FromMilliseconds(10) ? left : TimeSpan.FromMilliseconds(10);
    }

    private static TimeSpan Least(TimeSpan left, TimeSpan right) => left < right ? left : right;
}

/// <summary>The start and cancellation of an operation, which bound all its attempts.</summary>
/// <param name="Start">When the operation began, as a timestamp of the time provider.</param>
/// <param name="Cancelled">Signaled when the caller stops waiting.</param>
internal readonly record struct PersistenceOperation(long Start, CancellationToken Cancelled);
