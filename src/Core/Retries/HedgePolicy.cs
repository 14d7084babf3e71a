namespace AkkaKv.Protocol;

/// <summary>Decides when a slow request is also sent to another node: after the recent p99, and for at most 5% of the requests.</summary>
/// <remarks>Clients, routers and coordinators share this rule (Dean and Barroso, "The Tail at Scale", 2013). Not thread-safe.</remarks>
/// <param name="floorMilliseconds">The shortest delay.</param>
internal sealed class HedgePolicy(long floorMilliseconds)
{
    public const int RequestsPerHedge = 20;

    /// <summary>The hedges that can be saved up, for the requests that are in flight when a node stops.</summary>
    public const int Burst = 200;

    private readonly RecentLatencies _latencies = new();

    /// <summary>The completed requests that no hedge has used yet.</summary>
    private int _credit;

    public long DelayMilliseconds => Math.Max(Math.Max(1, floorMilliseconds), _latencies.P99 + 1);

    public bool HasBudget => _credit >= RequestsPerHedge && _latencies.HasEnoughSamples;

    /// <summary>Records a request that its first attempt has answered. The others would make a slow node raise the delay.</summary>
    public void RecordLatency(long milliseconds)
    {
        _latencies.Add(milliseconds);
        _credit = Math.Min(_credit + 1, Burst * RequestsPerHedge);
    }

    /// <summary>Charges a hedge to the budget if a request of this age should have one.</summary>
    public bool TryHedge(long ageMilliseconds)
    {
        if (ageMilliseconds < DelayMilliseconds || !HasBudget) return false;
        _credit -= RequestsPerHedge;
        return true;
    }

    /// <summary>Discards the saved hedges, which would add to an overload.</summary>
    public void OnOverloaded() => _credit = 0;
}
