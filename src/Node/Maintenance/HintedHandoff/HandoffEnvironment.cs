using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The limits of a <see cref="HandoffScheduler"/>, and what it needs to know about its node.</summary>
internal sealed record HandoffEnvironment
{
    public required ReplicaId Self { get; init; }

    /// <summary>Whether requests can be sent to a member.</summary>
    public required Func<ReplicaId, bool> IsReachable { get; init; }

    /// <summary>Whether the lane to a member is open, even if the member is suspected.</summary>
    public required Func<ReplicaId, bool> IsLaneOpen { get; init; }

    /// <summary>Whether the hints exceed a limit, so that some must be collapsed into ranges.</summary>
    public required Func<bool> IsFull { get; init; }

    /// <summary>Returns a random number from 0 to 1.</summary>
    public required Func<double> Jitter { get; init; }

    /// <inheritdoc cref="Handoff.StreamsTo"/>
    public required Func<ReplicaId, Ring, int> StreamsTo { get; init; }

    /// <summary>The maximum unacknowledged bytes per target.</summary>
    public required int WindowBytes { get; init; }

    /// <summary>The initial pause after a failed replay.</summary>
    public required long BackoffMilliseconds { get; init; }

    /// <summary>
    /// The pause before retrying a range hint that contains an undeliverable record. Each attempt reads all local records in the range.
    /// </summary>
    public required long RangeRetryMilliseconds { get; init; }
}
