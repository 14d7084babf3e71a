using System.Threading.Channels;
using AkkaKv.Node;
using AkkaKv.Protocol;
using StackExchange.Redis;

namespace AkkaKv.Cli;

/// <summary>The outcome of measuring or fetching one key.</summary>
internal abstract record RedisKeyState
{
    /// <summary>The key can be fetched, which will take about this much memory.</summary>
    public sealed record Measured(bool IsHash, long Bytes) : RedisKeyState;

    public sealed record Fetched(KvVersion Version) : RedisKeyState;

    /// <summary>The key must be read in parts.</summary>
    public sealed record Collection(CollectionType Type) : RedisKeyState;

    public sealed record Skipped(string Reason) : RedisKeyState;

    /// <summary>The key was deleted or has expired.</summary>
    public sealed record Missing : RedisKeyState;

    /// <summary>The key changed between two commands, so it must be measured again.</summary>
    public sealed record Changed : RedisKeyState;
}

/// <summary>
/// Reads the keys of one database in two steps. The first finds a key's type and size, so that an oversized value is never transferred.
/// The second reads the value and its time to live in one transaction, so that they belong together. Concurrent calls are pipelined.
/// </summary>
/// <param name="database">The source database.</param>
/// <param name="valueBytesLimit">The largest value that the cluster accepts.</param>
/// <param name="time">Converts a time to live to an expiry time. The source's clock is never used.</param>
internal sealed class RedisKeyReader(IDatabase database, int valueBytesLimit, TimeProvider time)
{
    public const string FieldExpiry = "the hash has fields with their own expiry, which is not supported";

    private const int Attempts = 10;

    /// <summary>How much a string may grow between the two steps before it is measured again.</summary>
    private const int GrowthBytes = 4096;

    /// <summary>The least that a field adds to the stored hash: <c>"":"",</c>.</summary>
    private const int StoredFieldBytes = 6;

    /// <summary>More than Redis needs for a hash table entry and its share of the buckets.</summary>
    private const int FieldOverheadBytes = 192;

    /// <summary>The number of fields of one hash that are measured together.</summary>
    private const int FieldsPerBatch = 128;

    private const long NoExpiry = -1;
    private const long NotFound = -2;

    private static readonly RedisKeyState LargeHash = new RedisKeyState.Collection(CollectionType.Hash);

    /// <summary>Cleared when the server turns out to be older than Redis 7.4 or Valkey 9.</summary>
    private volatile bool _hasFieldExpiry = true;

    /// <summary>Cleared when MEMORY USAGE fails. Hosted and compatible servers often disable it or support only a part of it.</summary>
    private volatile bool _hasMemoryUsage = true;

    /// <summary>Hashes with more than one batch of fields take turns, so that only one long list of names is in memory.</summary>
    private readonly Channel<bool> _largeHashTurn = Channel.CreateBounded<bool>(1);

    /// <summary>True if a time to live was dropped because it exceeds <see cref="ExpiryTime.MaxTimeToLive"/>.</summary>
    public bool HasDroppedExpiry { get; private set; }

    public Task<RedisKeyState> MeasureAsync(byte[] key) => GuardAsync(async () =>
        (string?)await database.ExecuteAsync("TYPE", (RedisKey)key) switch
        {
            "none" => new RedisKeyState.Missing(),
            "string" => await MeasureStringAsync(key),
            "hash" => await MeasureHashAsync(key),
            "list" => new RedisKeyState.Collection(CollectionType.List),
            "set" => new RedisKeyState.Collection(CollectionType.Set),
            "zset" => new RedisKeyState.Collection(CollectionType.SortedSet),
            "stream" => new RedisKeyState.Collection(CollectionType.Stream),
            var type => new RedisKeyState.Skipped($"the type {ReadableText.Of(type ?? "")} is not supported"),
        });

    /// <summary>Fetches a measured key. Other states are returned unchanged.</summary>
    public Task<RedisKeyState> FetchAsync(byte[] key, RedisKeyState state) => state switch
    {
        RedisKeyState.Measured { IsHash: true } => GuardAsync(() => FetchHashAsync(key)),
        RedisKeyState.Measured { Bytes: var bytes } => GuardAsync(() => FetchStringAsync(key, bytes)),
        _ => Task.FromResult(state),
    };

    /// <summary>Repeats both steps for a key that has changed. Call it for one key at a time, because it may fetch any size.</summary>
    public async Task<RedisKeyState> RetryAsync(byte[] key)
    {
        for (var attempt = 1; attempt < Attempts; attempt++)
        {
            var state = await MeasureAsync(key);
            if (state is RedisKeyState.Measured measured)
                state = await FetchAsync(key, measured with { Bytes = valueBytesLimit });
            if (state is not RedisKeyState.Changed)
                return state;
        }

        return new RedisKeyState.Skipped($"it changed during each of {Attempts} attempts to read it");
    }

    /// <summary>Fetches the parts of a collection. The last state is a failure if the collection could not be read to its end.</summary>
    public async IAsyncEnumerable<RedisKeyState> ReadPartsAsync(byte[] key, CollectionType type)
    {
        var (readAt, timeToLive, offset) = (time.GetUtcNow(), (long)await database.ExecuteAsync("PTTL", (RedisKey)key), 0L);
        var reader = new RedisCollectionReader(database, key, fields => FieldTimesToLiveAsync(key, fields));
        await using var steps = reader.ReadAsync(type).GetAsyncEnumerator();
        string? problem = null;
        // Each step is held until the next one shows whether it was the last.
        List<ReadOnlyMemory<byte>[]> held = [];
        while (timeToLive != NotFound && await TryMoveAsync())
        {
            foreach (var part in HeldParts(hasMore: true)) yield return part;
            (offset, held) = (offset + held.Count, steps.Current);
        }

        if (problem is not null) yield return new RedisKeyState.Skipped(offset == 0 ? problem : $"{problem}, so its copy is incomplete");
        else if (offset + held.Count == 0) yield return new RedisKeyState.Missing();
        else foreach (var part in HeldParts(hasMore: false)) yield return part;

        IEnumerable<RedisKeyState> HeldParts(bool hasMore) => CollectionPart.Split(offset, held, hasMore)
            .Select(part => Fetched(part.Encode(), type.ContentType(CollectionForm.Part), timeToLive, readAt));

        async Task<bool> TryMoveAsync()
        {
            try
            {
                return await steps.MoveNextAsync();
            }
            catch (Exception e) when (e is FormatException or RedisServerException)
            {
                problem = ReadableText.Of(e.Message);
                return false;
            }
        }
    }

    private async Task<RedisKeyState> MeasureStringAsync(byte[] key)
    {
        var bytes = await database.StringLengthAsync(key);
        return bytes > valueBytesLimit
            ? TooLarge($"the value has {bytes:N0} bytes")
            : new RedisKeyState.Measured(IsHash: false, Math.Min(bytes + GrowthBytes, valueBytesLimit));
    }

    private async Task<RedisKeyState> MeasureHashAsync(byte[] key)
    {
        // Check the count first, because MEMORY USAGE visits every field.
        var fields = await database.HashLengthAsync(key);
        if (fields * StoredFieldBytes > valueBytesLimit)
            return LargeHash;
        if (await MemoryUsageAsync(key) is not { } memory)
            return fields <= FieldsPerBatch ? await MeasureFieldsAsync(key) : await MeasureManyFieldsAsync(key);

        // The allocator and spare capacity inflate the figure, so it only rules out a hash that cannot fit. The fetch decides the rest.
        var overhead = GrowthBytes + (fields * FieldOverheadBytes);
        if (fields > 0 && memory > (4L * valueBytesLimit * fields) + overhead)
            return TooLarge($"the hash uses {memory / fields:N0} bytes for each field in Redis");
        return memory > (4L * valueBytesLimit) + overhead
            ? LargeHash
            : new RedisKeyState.Measured(IsHash: true, memory + overhead);
    }

    /// <summary>Returns null if the server gives no estimate.</summary>
    private async Task<long?> MemoryUsageAsync(byte[] key)
    {
        try
        {
            return _hasMemoryUsage
                && await database.ExecuteAsync("MEMORY", "USAGE", (RedisKey)key, "SAMPLES", 0) is { Resp2Type: ResultType.Integer } bytes
                    ? (long)bytes
                    : null;
        }
        catch (RedisServerException)
        {
            _hasMemoryUsage = false;
            return null;
        }
    }

    private async Task<RedisKeyState> MeasureManyFieldsAsync(byte[] key)
    {
        await _largeHashTurn.Writer.WriteAsync(true);
        try
        {
            return await MeasureFieldsAsync(key);
        }
        finally
        {
            _largeHashTurn.Reader.TryRead(out _);
        }
    }

    /// <summary>Adds up the lengths of the fields. It transfers their names, but not their values.</summary>
    private async Task<RedisKeyState> MeasureFieldsAsync(byte[] key)
    {
        var names = await database.HashKeysAsync(key);
        if (names.Length == 0)
            return new RedisKeyState.Missing();
        var bytes = names.Sum(name => name.Length());
        foreach (var batch in names.Chunk(FieldsPerBatch))
        {
            bytes += (await Task.WhenAll(batch.Select(name => database.HashStringLengthAsync(key, name)))).Sum();
            if (bytes > valueBytesLimit)
                return LargeHash;
        }

        return new RedisKeyState.Measured(IsHash: true, bytes + GrowthBytes + ((long)names.Length * FieldOverheadBytes));
    }

    private async Task<RedisKeyState> FetchStringAsync(byte[] key, long limitBytes)
    {
        // The range includes its end, so a value that has outgrown the limit returns one byte too many.
        var (value, timeToLive, readAt) = await ReadAsync(key, transaction => transaction.StringGetRangeAsync(key, 0, limitBytes));
        return timeToLive == NotFound ? new RedisKeyState.Missing()
            : value.Length() > limitBytes ? new RedisKeyState.Changed()
            : Fetched((byte[]?)value ?? [], contentType: null, timeToLive, readAt);
    }

    private async Task<RedisKeyState> FetchHashAsync(byte[] key)
    {
        var (fields, timeToLive, readAt) = await ReadAsync(key, transaction => transaction.HashGetAllAsync(key));
        if (timeToLive == NotFound)
            return new RedisKeyState.Missing();
        var hash = new HashValue();
        foreach (var field in fields)
            hash.Set(field.Name, field.Value);
        if (hash.Encode(valueBytesLimit) is not { } value)
            return LargeHash;
        var fieldTimes = await FieldTimesToLiveAsync(key, fields);
        if (fieldTimes.Any(fieldTime => fieldTime >= 0))
            return new RedisKeyState.Skipped(FieldExpiry);

        // A field that is gone may have expired, and the copy would keep it forever.
        return fieldTimes.Contains(NotFound) ? new RedisKeyState.Changed() : Fetched(value, HashValue.ContentType, timeToLive, readAt);
    }

    private async Task<long[]> FieldTimesToLiveAsync(byte[] key, HashEntry[] fields)
    {
        try
        {
            return _hasFieldExpiry ? await database.HashFieldGetTimeToLiveAsync(key, [.. fields.Select(field => field.Name)]) : [];
        }
        catch (RedisServerException error) when (error.Message.StartsWith("ERR unknown command", StringComparison.Ordinal))
        {
            _hasFieldExpiry = false;
            return [];
        }
    }

    /// <summary>Runs a read and PTTL atomically. The time to live is in milliseconds.</summary>
    private async Task<(T Value, long TimeToLive, DateTimeOffset ReadAt)> ReadAsync<T>(byte[] key, Func<ITransaction, Task<T>> read)
    {
        var transaction = database.CreateTransaction();
        var (value, timeToLive) = (read(transaction), transaction.ExecuteAsync("PTTL", (RedisKey)key));
        var readAt = time.GetUtcNow();
        await transaction.ExecuteAsync();
        return (await value, (long)await timeToLive, readAt);
    }

    private RedisKeyState.Fetched Fetched(byte[] value, string? contentType, long timeToLive, DateTimeOffset readAt)
    {
        if (timeToLive > ExpiryTime.MaxTimeToLive.TotalMilliseconds)
            (timeToLive, HasDroppedExpiry) = (NoExpiry, true);
        DateTimeOffset? expiresAt = timeToLive == NoExpiry ? null : readAt + TimeSpan.FromMilliseconds(timeToLive);
        return new RedisKeyState.Fetched(new KvVersion(value, Version: null, contentType, expiresAt) { IsExpiryRelative = true });
    }

    private RedisKeyState.Skipped TooLarge(string size) => new($"{size}; the limit for a value is {valueBytesLimit:N0} bytes");

    /// <summary>Handles the errors that concern only one key. Any other error ends the import.</summary>
    private static async Task<RedisKeyState> GuardAsync(Func<Task<RedisKeyState>> read)
    {
        try
        {
            return await read();
        }
        catch (RedisServerException error) when (error.Message.StartsWith("WRONGTYPE", StringComparison.Ordinal))
        {
            return new RedisKeyState.Changed();
        }
        catch (RedisServerException error) when (error.Message.StartsWith("NOPERM", StringComparison.Ordinal)
            && error.Message.Contains("to access", StringComparison.Ordinal))
        {
            return new RedisKeyState.Skipped("the Redis user has no permission to read it");
        }
    }
}
