using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>What the autoscaler concludes from a load. The names appear in the status and in metrics.</summary>
internal enum ScaleVerdict
{
    /// <summary>The load is within the thresholds.</summary>
    Steady,

    /// <summary>A change is in progress.</summary>
    Changing,

    /// <summary>Not every member's load is known.</summary>
    MissingReports,

    /// <summary>The load is high, but not for long enough yet.</summary>
    High,

    /// <summary>The load is low, but not for long enough yet.</summary>
    Low,

    /// <summary>The number of nodes should change, but the latest change is too recent.</summary>
    Cooldown,

    /// <summary>There should be more nodes, but the maximum is reached.</summary>
    AtMaximum,

    /// <summary>The load is high because of one key, so more nodes would not help.</summary>
    HotKey,

    /// <summary>The node provider does not respond.</summary>
    ProviderError,

    /// <summary>A change is due, but new nodes do not join or a disk is too small.</summary>
    Blocked,

    /// <summary>Add nodes.</summary>
    Grow,

    /// <summary>Remove one node, or one in each zone.</summary>
    Shrink,
}

/// <summary>The autoscaler's decision.</summary>
/// <param name="Verdict">The conclusion.</param>
/// <param name="Nodes">How many members there should be.</param>
/// <param name="Reason">A human-readable reason.</param>
internal sealed record ScaleDecision(ScaleVerdict Verdict, int Nodes, string Reason)
{
    /// <summary>The enabled signals; empty if the load was not evaluated.</summary>
    public ImmutableArray<SignalForecast> Signals { get; init; } = [];

    /// <summary>The member that the new node is to replace; null for any other decision.</summary>
    public string? SpareFor { get; init; }
}
