using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The direction in which an exchange sends records.</summary>
internal enum ExchangeMode
{
    /// <summary>Both directions: afterwards both nodes have the merged records.</summary>
    Both,

    /// <summary>Compares the Merkle trees and fetches the records that this node lacks, without sending any.</summary>
    Pull,

    /// <summary>
    /// Offers this node's record hashes and sends the records that the peer requests. The Merkle trees are not compared, because this mode
    /// is for stray copies, which are a small fraction of the peer's data. If the peer lacks most of a page's sample, it gets the whole
    /// page.
    /// </summary>
    Give,

    /// <summary>
    /// Like <see cref="Give"/>, but compares the Merkle trees first and offers only the records of differing leaves. For a current or
    /// former owner, whose data the peer mostly has.
    /// </summary>
    Push,
}

/// <summary>How an exchange ended.</summary>
internal enum ExchangeOutcome
{
    /// <summary>Nothing differed.</summary>
    Equal,

    /// <summary>The differing records were sent and are durable on the nodes that lacked them.</summary>
    Mended,

    /// <summary>The exchange ended early. Records already sent are kept, so a retry is safe and cheaper.</summary>
    Failed,
}

/// <summary>The result of an exchange.</summary>
internal sealed record ExchangeReport
{
    /// <summary>How it ended.</summary>
    public required ExchangeOutcome Outcome { get; init; }

    /// <summary>A human-readable reason if the exchange ended early; otherwise empty.</summary>
    public string Detail { get; init; } = "";

    /// <summary>The rejection from the peer or a local store that ended the exchange, or null.</summary>
    public RefusalReason? Refusal { get; init; }

    /// <summary>The number of tokens whose records differed.</summary>
    public long Differences { get; init; }

    /// <summary>Records that were sent to the peer.</summary>
    public long RecordsSent { get; init; }

    /// <summary>Records that were fetched from the peer.</summary>
    public long RecordsReceived { get; init; }

    /// <summary>Bytes of messages to the peer.</summary>
    public long BytesSent { get; init; }

    /// <summary>Bytes of messages from the peer.</summary>
    public long BytesReceived { get; init; }

    /// <summary>True if the Merkle trees could not be compared. <see cref="ExchangeMode.Give"/> does not need them.</summary>
    public bool LacksTrees => Refusal is RefusalReason.NotComparable or RefusalReason.TreeNotReady;
}

/// <summary>
/// Runs anti-entropy exchanges: compares a partition with a peer and sends the records that either side lacks. Used by the periodic timer,
/// repair jobs, hinted handoff and partition transfers.
/// </summary>
/// <remarks>
/// Any number of exchanges may be requested. They run one at a time per peer and share a rate limit. Concurrent exchanges of one partition
/// are harmless. Writes neither delay nor fail an exchange. If they change a range that was already compared, the next exchange finds the
/// difference.
/// </remarks>
internal interface IPartitionExchange
{
    /// <summary>
    /// Runs an exchange, but fails if the ring's partition count differs from the caller's. Use this before dropping a partition, to be
    /// sure that exactly that range was handed off.
    /// </summary>
    /// <param name="partition">The partition.</param>
    /// <param name="partitions">The partition count that the caller expects.</param>
    /// <param name="peer">A member. It rejects the exchange if it does not own the partition.</param>
    /// <param name="mode">The direction in which to send records.</param>
    /// <param name="cancellation">Ends the exchange early. A report is still returned.</param>
    Task<ExchangeReport> CompareAsync(int partition, int partitions, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation) =>
        CompareAsync(partition, peer, mode, cancellation);

    /// <summary>Runs an exchange. If the peer or this node's stores fail, the report is <see cref="ExchangeOutcome.Failed"/>.</summary>
    /// <param name="partition">A partition of the current ring.</param>
    /// <param name="peer">A member. It rejects the exchange if it does not own the partition.</param>
    /// <param name="mode">The direction in which to send records.</param>
    /// <param name="cancellation">Ends the exchange early. A report is still returned.</param>
    Task<ExchangeReport> CompareAsync(int partition, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation = default);
}
