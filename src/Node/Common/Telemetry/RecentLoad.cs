using System.Collections.Immutable;
using System.Numerics;

namespace AkkaKv.Node;

/// <summary>Recent request rate and latency.</summary>
/// <param name="PerSecond">Requests per second.</param>
/// <param name="P50">The median latency.</param>
/// <param name="P99">The 99th percentile latency.</param>
/// <param name="P999">The 99.9th percentile latency.</param>
internal readonly record struct LoadStatistics(double PerSecond, TimeSpan P50, TimeSpan P99, TimeSpan P999);

/// <summary>The rate and latency of the reads and writes that a node coordinated in the last ten seconds, for status output.</summary>
/// <remarks>
/// Each coordinator updates its own part, without locks or allocations. A reader sums all parts and may miss a concurrent update. The
/// histogram has four buckets per power of two, so a percentile is overestimated by at most 25%.
/// </remarks>
internal sealed class RecentLoad
{
    private const int LookBackSeconds = 10;

    /// <summary>A request also takes time to receive and to respond to, which its latency does not include.</summary>
    private const double LeastMicroseconds = 100;

    private readonly TimeProvider _time;
    private ImmutableArray<Part> _parts = [];

    public RecentLoad(TimeProvider time) => _time = time;

    /// <summary>The number of requests that the current coordinators have completed.</summary>
    public long Total
    {
        get
        {
            var total = 0L;
            foreach (var part in _parts) total += part.Total;
            return total;
        }
    }

    /// <summary>Creates a part for one coordinator.</summary>
    public Part NewPart()
    {
        var part = new Part(_time);
        ImmutableInterlocked.Update(ref _parts, parts => parts.Add(part));
        return part;
    }

    /// <summary>Removes the part of a coordinator that has stopped, with its counts.</summary>
    public void Remove(Part part) => ImmutableInterlocked.Update(ref _parts, parts => parts.Remove(part));

    /// <summary>Estimates the fraction of the last full second in which no request was in progress.</summary>
    /// <remarks>
    /// The sum of the latencies is the mean number of requests in progress (Little's law). For independent arrivals, that number has a
    /// Poisson distribution.
    /// </remarks>
    public double IdleShare()
    {
        var counts = CountsOf(Part.SecondOf(_time, _time.GetTimestamp()) - 1);
        return Math.Exp(-counts.Select((count, bucket) => count * MicrosecondsOf(bucket)).Sum() / 1e6);
    }

    /// <summary>Each of the last ten full seconds, oldest first.</summary>
    public IReadOnlyList<LoadSecond> Seconds()
    {
        var now = Part.SecondOf(_time, _time.GetTimestamp());
        List<LoadSecond> seconds = [];
        for (var second = now - LookBackSeconds; second < now; second++)
        {
            var counts = CountsOf(second);
            var requests = counts.Sum();
            var logarithms = counts.Select((count, bucket) => count * Math.Log(MicrosecondsOf(bucket))).Sum();
            seconds.Add(new LoadSecond(requests, Math.Exp(logarithms / Math.Max(1, requests))));
        }

        return seconds;
    }

    /// <summary>The load of the last ten full seconds.</summary>
    public LoadStatistics Statistics(bool ofWrites)
    {
        var counts = new long[Part.Buckets];
        var now = Part.SecondOf(_time, _time.GetTimestamp());
        foreach (var part in _parts) part.AddTo(counts, ofWrites, now - LookBackSeconds, now);
        var total = counts.Sum();
        if (total == 0) return default;
        return new LoadStatistics((double)total / LookBackSeconds, Exceeded(total / 2), Exceeded(total / 100), Exceeded(total / 1000));

        // The latency that the given number of requests exceed.
        TimeSpan Exceeded(long slower)
        {
            var bucket = 0;
            for (var seen = counts[0]; seen < total - slower; seen += counts[++bucket])
            {
            }

            return TimeSpan.FromMicroseconds(Part.UpperBoundOf(bucket));
        }
    }

    private static double MicrosecondsOf(int bucket) => Math.Max(Part.UpperBoundOf(bucket), LeastMicroseconds);

    private long[] CountsOf(long second)
    {
        var counts = new long[Part.Buckets];
        foreach (var part in _parts)
        {
            part.AddTo(counts, ofWrites: false, second, second + 1);
            part.AddTo(counts, ofWrites: true, second, second + 1);
        }

        return counts;
    }

    /// <summary>The counts of one coordinator. Only one thread may write.</summary>
    internal sealed class Part(TimeProvider time)
    {
        /// <summary>Four buckets per power of two, up to 2^28 microseconds (4.5 minutes).</summary>
        public const int Buckets = 28 * 4;

        private const int Slots = 16;

        private readonly long[] _seconds = new long[Slots];
        private readonly int[] _reads = new int[Slots * Buckets];
        private readonly int[] _writes = new int[Slots * Buckets];

        public long Total { get; private set; }

        /// <summary>Records a completed request.</summary>
        public void Add(bool isWrite, long startedAt, long endedAt)
        {
            Total++;
            var second = SecondOf(time, endedAt);
            var slot = (int)(second % Slots);
            if (_seconds[slot] != second)
            {
                _reads.AsSpan(slot * Buckets, Buckets).Clear();
                _writes.AsSpan(slot * Buckets, Buckets).Clear();
                Volatile.Write(ref _seconds[slot], second);
            }

            (isWrite ? _writes : _reads)[(slot * Buckets) + BucketOf((endedAt - startedAt) * 1_000_000.0 / time.TimestampFrequency)]++;
        }

        /// <summary>Adds the counts of a range of seconds; the end is exclusive.</summary>
        public void AddTo(long[] counts, bool ofWrites, long from, long until)
        {
            for (var slot = 0; slot < Slots; slot++)
            {
                var second = Volatile.Read(ref _seconds[slot]);
                if (second < from || second >= until) continue;
                var counted = (ofWrites ? _writes : _reads).AsSpan(slot * Buckets, Buckets);
                for (var bucket = 0; bucket < Buckets; bucket++) counts[bucket] += counted[bucket];
            }
        }

        /// <summary>The monotonic time in seconds. It starts at 1, so that an unused slot never matches.</summary>
        public static long SecondOf(TimeProvider time, long timestamp) => 1 + (timestamp / time.TimestampFrequency);

        /// <summary>The upper limit of a bucket, in microseconds.</summary>
        public static double UpperBoundOf(int bucket) => Math.ScaleB(1 + ((bucket % 4) + 1) / 4.0, bucket / 4);

        private static int BucketOf(double microseconds)
        {
            var whole = (ulong)Math.Clamp(microseconds, 1, (1L << 28) - 1);
            var octave = BitOperations.Log2(whole);
            var quarter = octave >= 2 ? (int)(whole >> (octave - 2)) & 3 : (int)(whole << (2 - octave)) & 3;
            return (octave * 4) + quarter;
        }
    }
}
