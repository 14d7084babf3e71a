using System.Collections.Concurrent;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Sends requests by row number, and checks the result of every read against <see cref="LargeRows"/>. Each method returns the kind of
/// failure, or null on success.
/// </summary>
internal sealed class CheckedClient(AkkaKvDriver driver, LargeRows rows, CancellationToken stop) : ILoadTarget
{
    public const string WrongValue = "WrongValue";

    private const int AttemptsLimit = 20;
    private const int ExamplesLimit = 5;
    private const int ProbesLimit = 1_000;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentQueue<string> _wrongReads = new();
    private readonly ConcurrentDictionary<string, long> _retries = new();
    private long _disagreements;

    /// <summary>The number of rows that are loaded.</summary>
    public int Count { get; set; }

    /// <summary>Set this once there are fallback nodes, because a sloppy quorum may legitimately return an older value.</summary>
    public bool IsStrict { get; set; }

    /// <summary>The number of write attempts that failed and were repeated, by kind of failure.</summary>
    public IReadOnlyDictionary<string, long> Retries => _retries;

    /// <summary>The number of reads that have met a replica which was outdated or lacked the row.</summary>
    public long Disagreements => Volatile.Read(ref _disagreements);

    /// <summary>Descriptions of the first few wrong results.</summary>
    public IEnumerable<string> WrongReads => _wrongReads;

    public ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite)
    {
        if (!isWrite)
            return ReadAsync(row, new Get(LargeRows.Key(row)) { IsStrict = IsStrict }, mustAgree: false);
        for (var probe = 0; probe < ProbesLimit; probe++, row = Random.Shared.Next(Count))
        {
            if (rows.TryBeginWrite(row, out var version))
                return PutAsync(row, version, timeToLive: null);
        }

        return ValueTask.FromResult<string?>("EveryRowHasAWriter");
    }

    /// <summary>Writes the first version of a row.</summary>
    public ValueTask<string?> InsertAsync(int row, TimeSpan? timeToLive = null) => rows.TryBeginWrite(row, out var version)
        ? PutAsync(row, version, timeToLive)
        : throw new InvalidOperationException($"Row {row} is already being written.");

    public async ValueTask<string?> DeleteAsync(int row)
    {
        var failure = await WriteAsync(row, new Delete(LargeRows.Key(row)) { IsStrict = IsStrict }).ConfigureAwait(false);
        if (failure is null)
            rows.MarkRemoved(row);
        return failure;
    }

    /// <summary>Reads a row from all of its replicas, and retries if the request fails.</summary>
    /// <param name="row">The row.</param>
    /// <param name="mustAgree">Whether it is an error if a replica is outdated or lacks the row.</param>
    public async ValueTask<string?> VerifyAsync(int row, bool mustAgree)
    {
        var get = new Get(LargeRows.Key(row)) { R = Consistency.All, IsStrict = true };
        for (var attempt = 1; ; attempt++)
        {
            var failure = await ReadAsync(row, get, mustAgree).ConfigureAwait(false);
            if (failure is null or WrongValue || attempt == AttemptsLimit || stop.IsCancellationRequested)
                return failure;
            await BackOffAsync().ConfigureAwait(false);
        }
    }

    private static async Task BackOffAsync()
    {
        using var timer = new PeriodicTimer(RetryDelay);
        await timer.WaitForNextTickAsync().ConfigureAwait(false);
    }

    private async ValueTask<string?> ReadAsync(int row, Get get, bool mustAgree)
    {
        var acknowledged = rows.Acknowledged(row);
        var reply = await driver.SendAsync(0, get).ConfigureAwait(false);
        if (reply is not (Found or NotFound))
            return reply.GetType().Name;

        if (reply is Found { IsAgreed: false })
            Interlocked.Increment(ref _disagreements);
        var wrong = rows.Check(row, acknowledged, reply is Found found ? found.Versions.AsSpan() : []);
        if (wrong is null && mustAgree && reply is Found { IsAgreed: false })
            wrong = "the right value, but a replica is outdated or lacks it";
        if (wrong is null)
            return null;
        if (_wrongReads.Count < ExamplesLimit)
            _wrongReads.Enqueue($"A read of key {Encoding.ASCII.GetString(get.Key.Span)} (row {row}) returned {wrong}.");
        return WrongValue;
    }

    private async ValueTask<string?> PutAsync(int row, int version, TimeSpan? timeToLive)
    {
        var put = new Put(LargeRows.Key(row), rows.Value(row, version)) { TimeToLive = timeToLive, IsStrict = IsStrict };
        var failure = await WriteAsync(row, put).ConfigureAwait(false);
        if (failure is null)
            rows.EndWrite(row, version);
        return failure;
    }

    /// <summary>Retries through write stalls, which are part of the measurement and must not leave holes in the data.</summary>
    private async ValueTask<string?> WriteAsync(int row, WriteRequest write)
    {
        for (var attempt = 1; ; attempt++)
        {
            var reply = await driver.SendAsync(0, write).ConfigureAwait(false);
            if (reply is not RequestFailure failure)
                return null;
            if (failure is not Overloaded)
                rows.MarkRetried(row);
            if (attempt == AttemptsLimit || !failure.IsTransient || stop.IsCancellationRequested)
                return failure.GetType().Name;
            _retries.AddOrUpdate(failure.GetType().Name, 1, (_, count) => count + 1);
            await BackOffAsync().ConfigureAwait(false);
        }
    }
}
