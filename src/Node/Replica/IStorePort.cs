using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>What a <see cref="StoreReplica"/> needs from outside: an actor and a disk in a node, simulated ones in tests.</summary>
/// <remarks>No method here calls the replica back before it returns.</remarks>
internal interface IStorePort
{
    /// <summary>Sends an answer. Answers arrive in the order of the calls; those of one step may go as one message.</summary>
    void Answer(object caller, Answer answer);

    /// <summary>
    /// Asks for a call of <see cref="StoreReplica.Drain"/> after the messages that have already been sent to the replica, so that their writes
    /// join the batch.
    /// </summary>
    void DrainSoon();

    /// <summary>Makes a batch durable, then calls <see cref="StoreReplica.Committed"/>. Answers that were given before are sent first.</summary>
    void Commit(WriteBatch batch);

    /// <summary>Drops a range of rows, then calls <see cref="StoreReplica.Committed"/>.</summary>
    void Drop(RangeDropRequest drop);

    /// <summary>Reads a row that a write needs from disk, then calls <see cref="StoreReplica.Fetched"/>.</summary>
    void Fetch(byte[] rowKey);

    /// <summary>Reads a row from disk and answers with <see cref="StoreReplica.ReplyOf"/>. False if too many reads wait.</summary>
    bool TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber);

    void Scan(object caller, ulong number, ReplicaScan scan);

    /// <summary>Reports a failure to the node's operator.</summary>
    void Report(string what, Exception failure);
}

/// <summary>Watches what writes do to records, for a checker; a node has none.</summary>
internal interface IStoreObserver
{
    /// <summary>A write was applied; it is neither answered nor durable yet.</summary>
    /// <param name="write">The write.</param>
    /// <param name="held">The record before; null for none.</param>
    /// <param name="became">The record after; null for none.</param>
    void Applied(in PendingWrite write, Record? held, Record? became);
}
