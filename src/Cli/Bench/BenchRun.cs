using System.Collections.Concurrent;
using System.Text;
using AkkaKv.Protocol;
using HdrHistogram;

namespace AkkaKv.Cli;

/// <summary>Runs a workload against a cluster and measures it.</summary>
/// <remarks>
/// With a target rate, latency is measured from each request's scheduled start. This avoids coordinated omission: a stall shows in every
/// request that it delayed, not only in those that were in flight.
/// </remarks>
internal sealed class BenchRun
{
    private const int SourceBytes = 1024 * 1024;
    private const int Digits = 3;

    /// <summary>How long the benchmark's keys outlive the run before they expire.</summary>
    private static readonly TimeSpan Retention = TimeSpan.FromHours(1);

    private static readonly long MaxMicroseconds = (long)TimeSpan.FromMinutes(2).TotalMicroseconds;

    private readonly IAkkaKvClient _client;
    private readonly BenchWorkload _workload;
    private readonly TimeProvider _time;
    private readonly KeyChooser _chooser;
    private readonly byte[] _source = new byte[SourceBytes];
    private readonly LongConcurrentHistogram _reads = new(1, MaxMicroseconds, Digits);
    private readonly LongConcurrentHistogram _writes = new(1, MaxMicroseconds, Digits);
    private readonly ConcurrentDictionary<string, long> _failures = new();
    private long _started;

    public BenchRun(IAkkaKvClient client, BenchWorkload workload, TimeProvider time)
    {
        (_client, _workload, _time) = (client, workload, time);
        _chooser = new KeyChooser(workload.Keys, workload.HasHotKeys);
        // Use random bytes so that the values cannot be compressed.
        new Random(1).NextBytes(_source);
    }

    /// <summary>The number of successful requests so far.</summary>
    public long Completed => _reads.TotalCount + _writes.TotalCount;

    /// <summary>Writes every key once, so that reads find values.</summary>
    /// <exception cref="AkkaKvException">A key could not be written.</exception>
    public Task FillAsync(CancellationToken stop)
    {
        var next = -1;
        return InParallelAsync(async random =>
        {
            while (Interlocked.Increment(ref next) is var key && key < _workload.Keys)
            {
                stop.ThrowIfCancellationRequested();
                if (await _client.SendAsync(PutOf(key, random), CancellationToken.None) is RequestFailure failure)
                    throw new AkkaKvException(failure);
            }
        });
    }

    /// <summary>Runs the workload for its duration or until it is canceled.</summary>
    public async Task<BenchResult> MeasureAsync(CancellationToken stop)
    {
        var start = _time.GetTimestamp();
        await InParallelAsync(async random =>
        {
            while (!stop.IsCancellationRequested && await NextAsync(start, stop) is { } begin) await SendAsync(begin, random);
        });
        var seconds = _time.GetElapsedTime(start).TotalSeconds;
        return new BenchResult(
            _workload with { Seconds = Math.Round(seconds, 1) },
            BenchTimes.Of(_reads, seconds),
            BenchTimes.Of(_writes, seconds),
            _failures);
    }

    /// <summary>Returns the next request's scheduled start, or null when the run is over.</summary>
    private async Task<long?> NextAsync(long start, CancellationToken stop)
    {
        var now = _time.GetTimestamp();
        if (_workload.Rate == 0) return _time.GetElapsedTime(start, now).TotalSeconds < _workload.Seconds ? now : null;
        var due = (double)(Interlocked.Increment(ref _started) - 1) / _workload.Rate;
        if (due >= _workload.Seconds) return null;
        var wait = TimeSpan.FromSeconds(due) - _time.GetElapsedTime(start, now);
        if (wait >= TimeSpan.FromMilliseconds(1))
            await Task.Delay(wait, _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return start + (long)(due * _time.TimestampFrequency);
    }

    private async Task SendAsync(long begin, Random random)
    {
        var isRead = random.Next(100) < _workload.ReadPercent;
        var key = _chooser.Next(random);
        var reply = await _client.SendAsync(isRead ? new Get(KeyOf(key)) : PutOf(key, random), CancellationToken.None);
        if (reply is RequestFailure failure)
        {
            _failures.AddOrUpdate(failure.Error, 1, (_, count) => count + 1);
            return;
        }

        var microseconds = Math.Clamp((long)_time.GetElapsedTime(begin).TotalMicroseconds, 1, MaxMicroseconds);
        (isRead ? _reads : _writes).RecordValue(microseconds);
    }

    private Put PutOf(int key, Random random) =>
        new(KeyOf(key), _source.AsMemory(random.Next(SourceBytes - _workload.ValueBytes + 1), _workload.ValueBytes))
        {
            TimeToLive = TimeSpan.FromSeconds(_workload.Seconds) + Retention,
        };

    private static byte[] KeyOf(int key) => Encoding.UTF8.GetBytes(FormattableString.Invariant($"bench/{key}"));

    private Task InParallelAsync(Func<Random, Task> work) =>
        Task.WhenAll(Enumerable.Range(0, _workload.Parallel).Select(worker => Task.Run(() => work(new Random(worker)))));
}
