using AkkaKv.Protocol;

namespace AkkaKv.Node;

// Repair messages, both local and between nodes (RepairSerializer). Each job is a cluster sharding entity, so commands reach it through the
// shard region on whichever node it runs.

/// <summary>The kind of command. The numeric values are part of the wire format.</summary>
internal enum RepairVerb
{
    /// <summary>Start the job if it is not running, and let it run its first round.</summary>
    Touch = 0,

    /// <summary>Respond with a <see cref="RepairShown"/>.</summary>
    Show = 1,

    /// <summary>Run a full round as soon as the budget has a free slot.</summary>
    Start = 2,

    /// <summary>Pause until resumed.</summary>
    Pause = 3,

    /// <summary>Resume after a pause.</summary>
    Resume = 4,

    /// <summary>Compare a node that holds a hint range with the range's target.</summary>
    HintedRange = 5,
}

/// <summary>
/// A command for a partition's job. The response is <see cref="RepairShown"/>, except that <see cref="RepairVerb.Touch"/> and
/// <see cref="RepairVerb.HintedRange"/> have none.
/// </summary>
internal sealed record RepairOrder(int Partition, RepairVerb Verb) : IRepairMessage
{
    /// <summary>The node that holds the hints, and their target.</summary>
    public RepairPair HintedRange { get; init; }
}

/// <summary>The state of a job.</summary>
/// <param name="Job">The job.</param>
/// <param name="WaitingFor">A description of what the job is waiting for; empty if it is not waiting.</param>
internal sealed record RepairShown(RepairJob Job, string WaitingFor) : IRepairMessage;

/// <summary>A job tells an owner to run an exchange. The response is <see cref="ExchangeDone"/>.</summary>
/// <param name="Number">A correlation number that the response echoes.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Peer">The owner to compare with.</param>
internal sealed record ExchangeOrder(long Number, int Partition, ReplicaId Peer) : IRepairMessage;

/// <summary>A job tells an owner to take a step of a purge. The response is <see cref="PurgeDone"/>.</summary>
/// <param name="Number">A correlation number that the response echoes.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Run">The purge, with the step to take.</param>
internal sealed record PurgeOrder(long Number, int Partition, PurgeRun Run) : IRepairMessage;

/// <summary>The result of a step of a purge.</summary>
internal sealed record PurgeDone(long Number, PurgeReport Report) : IRepairMessage;

/// <summary>The result of an exchange.</summary>
internal sealed record ExchangeDone(long Number, ExchangeReport Report) : IRepairMessage;

/// <summary>Requests or renews a slot in the budget. <see cref="SlotGranted"/> is sent only if the job gets the slot.</summary>
internal sealed record SlotWanted(int Partition, long Urgency, bool IsHolder) : IRepairMessage;

/// <summary>The job holds a slot for as long as it keeps renewing it.</summary>
internal sealed record SlotGranted(int Partition) : IRepairMessage;

/// <summary>The job releases its slot.</summary>
internal sealed record SlotReturned(int Partition) : IRepairMessage;
