using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// A request to the log thread: a batch to commit, a range drop, an ingestion or a flush. It completes once, either through a task that
/// continues on the thread pool or through a callback on the log thread.
/// </summary>
internal sealed class Commit
{
    /// <summary>The overhead of a request, excluding its batch or range: this object, its task and its queue slot.</summary>
    public const int RequestBytes = 256;

    private readonly TaskCompletionSource<ulong>? _task;
    private int _batchBytes;
    private Action<Exception?>? _completed;

    /// <summary>A request whose caller awaits <see cref="Task"/>.</summary>
    public Commit(WriteBatch? batch)
        : this(batch, null) => _task = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>A request that completes through a callback.</summary>
    public Commit(WriteBatch? batch, Action<Exception?>? completed) => Reset(batch, completed);

    /// <summary>Completes with the batch's last sequence number. Not available if the request has a callback.</summary>
    public Task<ulong> Task
    {
        get
        {
            Debug.Assert(_task is not null);
            return _task.Task;
        }
    }

    /// <summary>The bytes charged against the queue limit. Constant even if the batch changes later.</summary>
    public long QueuedBytes => RequestBytes + _batchBytes + (Drop is { } drop ? drop.From.Length + drop.Until.Length : 0);

    /// <summary>Null for a range drop, an ingestion or a flush.</summary>
    public WriteBatch? Batch { get; private set; }

    /// <summary>The range to drop, or null for other requests.</summary>
    public (byte[] From, byte[] Until)? Drop { get; init; }

    /// <summary>The highest sequence number to drop. Capped at the synced sequence number when the drop runs.</summary>
    public ulong DropUpTo { get; init; } = ulong.MaxValue;

    /// <summary>The ingestion whose table to add, or null for other requests.</summary>
    public TableIngestion? Ingestion { get; init; }

    /// <summary>Set by the log thread before the batch is written.</summary>
    public ulong LastSequence { get; set; }

    /// <summary>True for a batch whose callback has run. Only the log thread still references such a request.</summary>
    public bool IsReusable => Batch is not null && _task is null && _completed is null;

    public void Reset(WriteBatch? batch, Action<Exception?>? completed)
    {
        Batch = batch;
        _batchBytes = batch is null ? 0 : batch.ByteSize + batch.Note.Length;
        _completed = completed;
    }

    public void Succeed(ulong sequence)
    {
        _task?.TrySetResult(sequence);
        CallBack(null);
    }

    /// <summary>Has no effect if the request has already completed.</summary>
    public void Fail(Exception failure)
    {
        _task?.TrySetException(failure);
        CallBack(failure);
    }

    private void CallBack(Exception? failure)
    {
        var completed = _completed;
        _completed = null;
        try
        {
            completed?.Invoke(failure);
        }
        catch (Exception)
        {
            // A failing callback must not stop the log thread.
        }
    }
}
