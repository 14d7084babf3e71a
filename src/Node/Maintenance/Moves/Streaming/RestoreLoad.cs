using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Announces rows of a backup to one of their partition's owners.</summary>
/// <param name="RestoreId">The restore, which is also the dot epoch of its versions.</param>
/// <param name="Rows">The partition, the bounds of the rows, the sender's ring epoch and the sender's purge number.</param>
internal sealed record RestoreLoad(uint RestoreId, RowStreamRequest Rows)
{
    /// <summary>True to skip the keys that have a client's value.</summary>
    public bool KeepsValues { get; init; }
}

/// <summary>Stores the rows of a backup on this node.</summary>
internal interface IRestoreTarget
{
    /// <summary>Reads frames up to the one that has <see cref="ReplicaRows.IsEnd"/> set, and makes their rows durable.</summary>
    /// <param name="load">Describes the rows.</param>
    /// <param name="next">Returns the next frame. A frame's memory is valid only until the next call.</param>
    /// <param name="cancellation">Cancels the load.</param>
    /// <exception cref="RefusalException">Some rows may not be stored. Loading them again is harmless.</exception>
    /// <exception cref="InvalidDataException">A row is malformed.</exception>
    Task LoadAsync(RestoreLoad load, Func<ValueTask<ReplicaRows>> next, CancellationToken cancellation);
}
