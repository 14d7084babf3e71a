namespace AkkaKv.Protocol;

/// <summary>Decides which writes leave a stalled coordinator before it is found to be silent, when, and how many.</summary>
/// <remarks>
/// <para>A needless hedge of a write is not free: it leaves a retry mark in the record, and a second coordinator can turn concurrent writes
/// into siblings. Age alone is therefore no reason. The node must also be stalled (<see cref="SilenceDetector{TNode}"/>).</para>
/// <para>The delay follows the median. The writes that wait for a single pause would raise a high percentile until the next pause.</para>
/// <para>Not thread-safe. Times are monotonic milliseconds.</para>
/// </remarks>
/// <param name="failoverAfterMilliseconds">The time after which a node is silent. A tenth of it is the shortest delay.</param>
internal sealed class WriteHedgePolicy(long failoverAfterMilliseconds)
{
    /// <summary>A node cannot tell a shorter delay in transit from jitter, and so could not recognize a late attempt.</summary>
    public const long MinimumDelayMilliseconds = 20;

    private const int DelayInMedians = 4;
    private const int MinimumSamples = 64;
    private const long WindowMilliseconds = 2_000;

    /// <summary>Refills with time too, because a router sees no writes while its clients send them directly to the owners.</summary>
    public static readonly TokenBucket Budget = new(HedgePolicy.Burst, IntervalMilliseconds: 100);

    private readonly RecentLatencies _latencies = new();
    private readonly long _floorMilliseconds = Math.Max(MinimumDelayMilliseconds, failoverAfterMilliseconds / 10);
    private double _budgetFullAt;
    private long _samples;
    private long _samplesBeforeWindow;
    private long _windowEndsAt;

    /// <summary>How long a node must be unresponsive to be stalled, and how old a write must be to be hedged.</summary>
    public long DelayMilliseconds => Math.Max(_floorMilliseconds, DelayInMedians * _latencies.Median);

    /// <summary>False during a sender's first writes, which are often slow without a pause.</summary>
    public bool IsWarm => _samples >= MinimumSamples;

    /// <summary>True if another owner may coordinate a write of an ordinary key, in a cluster with one data center.</summary>
    /// <remarks>
    /// The quorum must be a majority, so that later writes find the hedge's retry mark, and it must not need the stalled owner. Only a
    /// single coordinator serializes conditional writes.
    /// </remarks>
    /// <param name="write">The write.</param>
    /// <param name="owners">The number of the key's owners.</param>
    /// <param name="defaultQuorum">The cluster's W.</param>
    public static bool Covers(WriteRequest write, int owners, int defaultQuorum)
    {
        if (write is not (Put or Delete or MergeableUpdate) || write.Condition.Kind != WriteConditionKind.None) return false;
        var quorum = QuorumOf(write.W, owners, defaultQuorum);
        return 2 * quorum > owners && quorum < owners;
    }

    /// <summary>Records a write that has succeeded.</summary>
    public void RecordLatency(long milliseconds)
    {
        _latencies.Add(milliseconds);
        _samples++;
        Budget.Refund(ref _budgetFullAt, 1.0 / HedgePolicy.RequestsPerHedge);
    }

    /// <summary>Discards the latencies if writes have become rare. Call it before reading <see cref="DelayMilliseconds"/>.</summary>
    /// <remarks>Otherwise a router would keep the median of the cold writes that it routed before its clients connected directly.</remarks>
    public void Expire(long now)
    {
        if (now < _windowEndsAt) return;
        var isOutdated = _samples - _samplesBeforeWindow < MinimumSamples || now - _windowEndsAt > WindowMilliseconds;
        if (isOutdated) _latencies.Clear();
        _samplesBeforeWindow = _samples;
        _windowEndsAt = now + WindowMilliseconds;
    }

    /// <summary>Charges a hedge to the budget if a write of this age should have one.</summary>
    public bool TryHedge(long ageMilliseconds, long now) => ageMilliseconds >= DelayMilliseconds && Budget.TryTake(ref _budgetFullAt, now);

    /// <summary>Discards the saved hedges, which would add to an overload.</summary>
    public void OnOverloaded(long now) => _budgetFullAt = now + (Budget.Burst * Budget.IntervalMilliseconds);

    private static int QuorumOf(Consistency level, int owners, int defaultQuorum)
    {
        if (level == Consistency.Default) return defaultQuorum;
        if (level == Consistency.All) return owners;
        return level.Code > 0 ? level.Code : (owners / 2) + 1;
    }
}
