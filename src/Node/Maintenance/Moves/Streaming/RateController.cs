namespace AkkaKv.Node;

/// <summary>One second of a node's activity.</summary>
/// <param name="Reads">The latency histogram of client reads, in the buckets of <see cref="RecentLoad"/>.</param>
/// <param name="Writes">The latency histogram of client writes.</param>
/// <param name="StreamedBytes">The bytes that the node sent or received in streams.</param>
/// <param name="IsBaseline">True if no node was streaming, so that the latencies are those of the workload alone.</param>
internal readonly record struct LoadSample(long[] Reads, long[] Writes, long StreamedBytes, bool IsBaseline);

/// <summary>Chooses the highest streaming rate at which the 99th percentile of client latency less than doubles. Pure.</summary>
/// <remarks>
/// The 99th percentile stays below a threshold exactly if fewer than 1% of requests exceed it. This is an integral controller on that
/// share: each second multiplies the rate by a factor that depends on how far the share is from its target. The share therefore averages
/// out at the target even if streaming causes rare, long stalls, which a comparison of each second's percentile would mostly miss.
/// </remarks>
internal sealed class RateController
{
    /// <summary>The lowest rate. Moves must finish even on an overloaded cluster, which may be waiting for the new node.</summary>
    public const double MinimumRate = 4 << 20;

    /// <summary>The rate when client requests begin, until their latency has been compared with a baseline.</summary>
    public const double InitialRate = 16 << 20;

    /// <summary>With fewer requests per second, the 99th percentile is noise and the node counts as idle.</summary>
    public const int BusyRequests = 100;

    private const int IdleSecondsBeforeUnlimited = 3;

    /// <summary>The share of requests that may be slow, with a margin below 1%.</summary>
    private const double TargetShare = 0.008;

    /// <summary>The factor for a second without slow requests.</summary>
    private const double MaximumIncrease = 1.15;
    private const double MaximumDecrease = 0.5;

    private readonly Baseline _reads = new();
    private readonly Baseline _writes = new();
    private int _idleSeconds;

    /// <summary>The allowed rate; infinite while the node is idle.</summary>
    public double BytesPerSecond { get; private set; } = double.PositiveInfinity;

    /// <summary>Adjusts the rate. Call it once for each second.</summary>
    public void Observe(LoadSample sample)
    {
        if (sample.Reads.Sum() < BusyRequests && sample.Writes.Sum() < BusyRequests)
        {
            if (++_idleSeconds >= IdleSecondsBeforeUnlimited) BytesPerSecond = double.PositiveInfinity;
            return;
        }

        _idleSeconds = 0;
        if (double.IsInfinity(BytesPerSecond))
        {
            // A baseline from before the idle period may belong to a different workload.
            _reads.Clear();
            _writes.Clear();
            BytesPerSecond = InitialRate;
        }

        if (sample.IsBaseline)
        {
            _reads.Add(sample.Reads);
            _writes.Add(sample.Writes);
        }
        else if (sample.StreamedBytes > 0 && new[] { _reads.SlowShare(sample.Reads), _writes.SlowShare(sample.Writes) }.Max() is { } share)
        {
            var factor = Math.Max(MaximumDecrease, Math.Pow(MaximumIncrease, 1 - (share / TargetShare)));
            // A rate far above the one in use has not been tested, so do not raise it further.
            if (factor < 1 || sample.StreamedBytes >= BytesPerSecond / 2) BytesPerSecond = Math.Max(MinimumRate, BytesPerSecond * factor);
        }
    }

    /// <summary>The latency histogram of reads or writes without streaming. Recent seconds weigh more.</summary>
    private sealed class Baseline
    {
        private const double Decay = 0.8;

        /// <summary>Less than 2, because the histogram overestimates the baseline by up to 25%.</summary>
        private const double SlowFactor = 1.7;

        /// <summary>Faster requests never count as slow, because scheduling noise alone can double their latency.</summary>
        private const double SlowMicrosecondsAtLeast = 1_000;

        private readonly double[] _counts = new double[RecentLoad.Part.Buckets];

        public void Clear() => Array.Clear(_counts);

        public void Add(long[] counts)
        {
            for (var bucket = 0; bucket < _counts.Length; bucket++) _counts[bucket] = (_counts[bucket] * Decay) + counts[bucket];
        }

        /// <summary>The share of requests that were much slower than the baseline's 99th percentile; null if unknown.</summary>
        public double? SlowShare(long[] counts)
        {
            var (known, total) = (_counts.Sum(), counts.Sum());
            if (known < BusyRequests || total < BusyRequests) return null;
            var p99 = _counts.Length - 1;
            for (var slower = _counts[p99]; slower <= known / 100; slower += _counts[p99]) p99--;
            var threshold = Math.Max(SlowMicrosecondsAtLeast, SlowFactor * RecentLoad.Part.UpperBoundOf(p99));
            return (double)counts.Where((_, bucket) => RecentLoad.Part.UpperBoundOf(bucket) > threshold).Sum() / total;
        }
    }
}
