using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>An in-flight request to all replicas of a strong key. Only the <see cref="RegisterCoordinator"/> changes it.</summary>
internal sealed class RegisterBroadcast
{
    public required ReplicaRequest Request { get; init; }

    public required long RingEpoch { get; init; }

    /// <summary>Monotonic milliseconds.</summary>
    public required long Deadline { get; init; }

    public required RegisterTally Tally { get; init; }

    public required Action<RegisterTally> OnMajority { get; init; }

    public required Action<RegisterTally> OnFailure { get; init; }

    /// <summary>How long to wait after the next send. Doubles with each send.</summary>
    public required long IntervalMilliseconds { get; set; }

    /// <summary>When to resend or give up, in monotonic milliseconds.</summary>
    public long DueAt { get; set; }

    /// <summary>The correlation IDs of all attempts. A response to any of them counts.</summary>
    public List<ulong> Numbers { get; } = new(4);
}
