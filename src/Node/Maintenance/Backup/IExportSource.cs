using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The cluster as an export sees it. Requests and streams may also address this node.</summary>
internal interface IExportSource : IRowSource
{
    ReplicaId Self { get; }

    /// <summary>This node's current ring.</summary>
    Ring Ring { get; }

    /// <summary>The shape of this node's Merkle tree.</summary>
    LeafShape Shape { get; }

    bool IsReachable(ReplicaId replica);

    /// <summary>True if a member last reported a feature.</summary>
    bool Has(ReplicaId replica, NodeFeature feature);

    /// <summary>Sends a request, which a replica rejects if the partition has changed since the given ring.</summary>
    Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, long ringEpoch, CancellationToken cancellation);

    /// <summary>Performs a linearizable read of a strong key.</summary>
    /// <exception cref="ExportException">No majority responded.</exception>
    Task<Register> ReadRegisterAsync(ReadOnlyMemory<byte> key, long ringEpoch, CancellationToken cancellation);
}

/// <summary>A range cannot be exported completely at the moment.</summary>
/// <param name="message">The cause, as a sentence for the operator.</param>
/// <param name="isRace">True if a concurrent change invalidated the read, so that an immediate retry is likely to succeed.</param>
internal sealed class ExportException(string message, bool isRace = false) : Exception(message)
{
    public bool IsRace => isRace;

    /// <summary>True if the backup cannot continue in the mode <see cref="LocalBackupModes.Isolated"/>.</summary>
    public bool IsIsolationLost { get; private init; }

    public static ExportException IsolationLost(string message) => new(message) { IsIsolationLost = true };
}
