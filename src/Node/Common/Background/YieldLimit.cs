namespace AkkaKv.Node;

/// <summary>The client requests that a node completed in one second.</summary>
/// <param name="Requests">Their number.</param>
/// <param name="Microseconds">The geometric mean of their latencies, which a few slow requests hardly move.</param>
internal readonly record struct LoadSecond(long Requests, double Microseconds);

/// <summary>Limits the share of background work on a lightly loaded node while that work slows requests down. Pure.</summary>
/// <remarks>
/// <para>Such a node is idle most of the time, so <see cref="TimeShares"/> alone would let the work run almost without a pause, and most
/// requests would then compete with it. Work starts with a small share instead. Each second, the share halves if the latency is more than
/// twice that without the work, and grows otherwise.</para>
/// <para>The limit does not apply to a busy node, where any background work raises latency, and which may be waiting for that work.</para>
/// </remarks>
internal sealed class YieldLimit
{
    public const double Initial = 1.0 / 8;
    public const double Lowest = 1.0 / 16;

    /// <summary>Fewer requests in a second are no measurement.</summary>
    private const int LeastRequests = 50;

    /// <summary>A node is lightly loaded if it would have fewer requests in progress, on average, without background work.</summary>
    private const double LightConcurrency = 2;

    /// <summary>Work that uses less of the time does not affect the typical request.</summary>
    private const double NegligibleUsage = 0.01;

    private const double ToleratedSlowdown = 2;
    private const double GrowthFactor = 1.25;

    /// <summary>If even the lowest share does not help, the latency has another cause, and the baseline follows it at this rate.</summary>
    private const double DriftFactor = 1.02;

    private double _calmMicroseconds = double.PositiveInfinity;

    /// <summary>The fraction of the time for which the work may run.</summary>
    public double Share { get; private set; } = 1;

    /// <summary>Adapts <see cref="Share"/>. Call it at most once a second.</summary>
    /// <param name="seconds">The latest full seconds, oldest first.</param>
    /// <param name="usage">The fraction of the time since the last call in which the work ran.</param>
    public void Update(IReadOnlyList<LoadSecond> seconds, double usage)
    {
        var latest = seconds[^1];
        var isWorking = usage >= NegligibleUsage;
        if (latest.Requests < LeastRequests)
        {
            Share = 1;
            return;
        }

        var fastest = seconds.Where(second => second.Requests >= LeastRequests).Min(second => second.Microseconds);
        _calmMicroseconds = isWorking ? Math.Min(_calmMicroseconds * (Share == Lowest ? DriftFactor : 1), fastest) : fastest;
        if (latest.Requests * _calmMicroseconds / 1e6 >= LightConcurrency) Share = 1;
        else if (isWorking && latest.Microseconds > ToleratedSlowdown * _calmMicroseconds) Share = Math.Max(Lowest, Share / 2);
        else Share = Grown(usage);
    }

    /// <summary>A share that the work has not used proves nothing, so it grows only with the usage.</summary>
    private double Grown(double usage) => Math.Min(Math.Min(1, Share * GrowthFactor), Math.Max(Initial, 2 * usage));
}
