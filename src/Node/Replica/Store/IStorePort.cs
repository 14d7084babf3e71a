using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The I/O that a <see cref="StoreReplica"/> depends on: an actor and a disk in production, simulated ones in tests.</summary>
/// <remarks>No method calls back into the replica before it returns.</remarks>
internal interface IStorePort
{
    /// <summary>Sends a response. Responses arrive in call order, and those from one step may be batched into one message.</summary>
    void Respond(object caller, WorkResponse answer);

    /// <summary>
    /// Schedules a call to <see cref="StoreReplica.Drain"/> after the messages already in the replica's mailbox, so that their writes join
    /// the batch.
    /// </summary>
    void DrainSoon();

    /// <summary>Sends any earlier responses, makes the batch durable, then calls <see cref="StoreReplica.OnCommitCompleted"/>.</summary>
    void Commit(WriteBatch batch);

    /// <summary>Drops a range of rows, then calls <see cref="StoreReplica.OnCommitCompleted"/>.</summary>
    void Drop(RangeDropRequest drop);

    /// <summary>Commits a finished ingestion, then calls <see cref="StoreReplica.OnIngested"/>.</summary>
    void Ingest(IIngestion ingestion);

    /// <summary>Runs a blocking write of the purge table or the dot epochs, after those requested earlier.</summary>
    /// <param name="write">Runs on another thread.</param>
    /// <param name="completed">Runs on the replica's thread, with the exception that the write threw, if any.</param>
    void WriteMetadata(Action write, Action<Exception?> completed);

    /// <summary>Reads a row that a write needs from disk, then calls <see cref="StoreReplica.OnRowsFetched"/>.</summary>
    void Fetch(byte[] rowKey);

    /// <summary>
    /// Reads a row from disk and responds with <see cref="ReplicaReads.ResponseTo"/>. False if the read queue is full.
    /// </summary>
    bool TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber);

    /// <summary>Runs a read that may wait for the disk. False if too many are running.</summary>
    /// <param name="read">Runs on another thread, and does not throw.</param>
    /// <param name="completed">Runs on the replica's thread.</param>
    bool TryReadInBackground(Func<ReplicaReply> read, Action<ReplicaReply> completed);

    void Scan(object caller, ulong number, ReplicaScan scan);

    /// <summary>Responds with the result of a <see cref="KeyScan"/>.</summary>
    void ScanKeys(object caller, ulong number, ReplicaKeyScan scan);

    /// <summary>Reports a failure to the node's operator.</summary>
    void Report(string what, Exception failure);
}

/// <summary>A test hook that lets a checker observe how writes change records.</summary>
internal interface IStoreObserver
{
    /// <summary>A write was applied. It is neither acknowledged nor durable yet.</summary>
    /// <param name="write">The write.</param>
    /// <param name="held">The record before the write, if any.</param>
    /// <param name="became">The record after the write, if any.</param>
    void Applied(in PendingWrite write, Record? held, Record? became);
}
