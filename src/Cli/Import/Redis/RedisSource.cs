using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Streams the keys of a running Redis server. It is not a snapshot: each key is read at some time during the scan, a large collection in
/// several steps, and a key that is created meanwhile may be missed.
/// </summary>
/// <param name="server">The source, which this object owns.</param>
/// <param name="databases">The databases to copy.</param>
/// <param name="target">The key prefixes and limits of the cluster.</param>
/// <param name="skipped">Receives every key that is not imported.</param>
/// <param name="notices">Receives messages for the user.</param>
/// <param name="time">The clock for expiry times.</param>
internal sealed class RedisSource(
    RedisServer server, IReadOnlyList<int> databases, RedisTarget target, SkippedKeyLog skipped, ImportNotices notices, TimeProvider time)
    : IRecordSource
{
    /// <summary>The size at which a batch of keys is fetched. The last key may exceed it.</summary>
    private const long BatchBytes = 8 * 1024 * 1024;

    private readonly long _expected = databases.Sum(server.KeyCounts.GetValueOrDefault);
    private long _count;
    private long _missing;

    public double? Progress => _expected == 0 ? null : Math.Min(1, (double)Interlocked.Read(ref _count) / _expected);

    public bool ReportsFailures => true;

    public bool HasUniqueKeys => true;

    public string PlaceOf(long line) => $"record {line}";

    public async IAsyncEnumerable<SourceItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var database in databases)
        {
            var reader = new RedisKeyReader(server.Database(database), target.ValueBytesLimit, time);
            var (prefix, recent, cursor) = (target.PrefixOf(database), new RecentKeys(), 0UL);
            do
            {
                (cursor, var keys) = await server.ScanAsync(database, cursor, cancellationToken);
                await foreach (var (key, state) in ReadPageAsync(reader, [.. keys.Where(recent.Add)], prefix.Length, cancellationToken))
                    yield return ItemOf(database, prefix, key, state);
                if (reader.HasDroppedExpiry)
                    notices.Add("Keys that expire in more than 100 years are imported without an expiry.");
            }
            while (cursor != 0);
        }

        await server.CheckSameProcessAsync(cancellationToken);
        if (_missing > 0)
            notices.Add($"Keys that were deleted or expired in Redis before they were read: {_missing:N0}.");
    }

    public ValueTask DisposeAsync() => server.DisposeAsync();

    private async IAsyncEnumerable<(byte[] Key, RedisKeyState State)> ReadPageAsync(
        RedisKeyReader reader, byte[][] keys, int prefixBytes, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var measured = await RunAsync(() => Task.WhenAll(keys.Select(MeasureAsync)));
        foreach (var batch in Batches(keys.Zip(measured)))
        {
            var fetched = await RunAsync(() => Task.WhenAll(batch.Select(each => reader.FetchAsync(each.Key, each.State))));
            foreach (var ((key, _), state) in batch.Zip(fetched))
            {
                var settled = state is RedisKeyState.Changed ? await RunAsync(() => reader.RetryAsync(key)) : state;
                if (settled is not RedisKeyState.Collection(var type))
                {
                    yield return (key, settled);
                    continue;
                }

                // This is not disposed of, because a canceled step may still be running.
                var parts = reader.ReadPartsAsync(key, type).GetAsyncEnumerator(cancellationToken);
                while (await RunAsync(() => parts.MoveNextAsync().AsTask())) yield return (key, parts.Current);
            }
        }

        Task<T> RunAsync<T>(Func<Task<T>> commands) => server.RunAsync(commands, "read from", cancellationToken);

        Task<RedisKeyState> MeasureAsync(byte[] key) => KeyLimits.MaximumBytes - prefixBytes is var limit && key.Length > limit
            ? Task.FromResult<RedisKeyState>(new RedisKeyState.Skipped($"the key has {key.Length:N0} bytes; the limit is {limit:N0}"))
            : reader.MeasureAsync(key);
    }

    private static IEnumerable<List<(byte[] Key, RedisKeyState State)>> Batches(IEnumerable<(byte[] Key, RedisKeyState State)> keys)
    {
        var (batch, bytes) = (new List<(byte[], RedisKeyState)>(), 0L);
        foreach (var key in keys)
        {
            batch.Add(key);
            bytes += (key.State as RedisKeyState.Measured)?.Bytes ?? 0;
            if (bytes < BatchBytes)
                continue;
            yield return batch;
            (batch, bytes) = ([], 0);
        }

        yield return batch;
    }

    private SourceItem ItemOf(int database, byte[] prefix, byte[] key, RedisKeyState state)
    {
        if (state is RedisKeyState.Missing)
            _missing++;
        Func<ImportRecord>? parse = state switch
        {
            RedisKeyState.Fetched(var version) => () => new ImportRecord(new KvRow([.. prefix, .. key], [version])),
            RedisKeyState.Skipped(var reason) => () => throw new FormatException(reason),
            RedisKeyState.Missing => null,
            _ => throw new ArgumentException($"The key is still {state}.", nameof(state)),
        };
        var number = Interlocked.Increment(ref _count);
        return new SourceItem(number, new ImportPosition(number, 0), parse) { OnFailure = reason => skipped.Add(database, key, reason) };
    }
}
