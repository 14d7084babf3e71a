using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>This node's copy of the cluster's <see cref="RestoreState"/>, for the findings and the metrics. Thread-safe.</summary>
internal sealed class LastRestore
{
    /// <summary>The pages that were in flight when a restore ended get this long to arrive before they are swept.</summary>
    private const long DrainMilliseconds = 15_000;

    private readonly Lock _gate = new();
    private readonly NodeContext _node;
    private readonly ReservedKeyReader _reader;
    private RestoreState? _latest;

    /// <summary>The highest ID of a restore that has ended, and when this node learned of it.</summary>
    private (uint Id, long At) _ended;

    public LastRestore(NodeContext node, SendToReplica send)
    {
        _node = node;
        _reader = new ReservedKeyReader(node, send, RestoreState.Key, TimeSpan.Zero, value => Note(RestoreState.Decode(value.Span)));
    }

    /// <summary>The state as of the last read; null if there has been no restore.</summary>
    public RestoreState? Latest => Volatile.Read(ref _latest);

    /// <summary>The oldest restore that is running or was interrupted, as of the last read; null if there is none.</summary>
    public RestoreState? Unfinished => Latest is { Unfinished: [var oldest, ..] } ? oldest : null;

    /// <summary>True shortly after a restore is known to have finished, or to have been aborted or replaced.</summary>
    public bool HasEnded(uint id)
    {
        lock (_gate) return id <= _ended.Id && Monotonic.Milliseconds(_node.Time) - _ended.At >= DrainMilliseconds;
    }

    /// <summary>Reads the state, unless the ring shows that the cluster has never begun a restore.</summary>
    public Task RefreshAsync() =>
        _node.Ring?.Document.Features.Contains(NodeFeature.Restore) == true ? _reader.RefreshAsync() : Task.CompletedTask;

    /// <summary>Updates the copy, unless it is more recent.</summary>
    public void Note(RestoreState state)
    {
        lock (_gate)
        {
            if (_latest is null || state.Order.CompareTo(_latest.Order) > 0) _latest = state;
            if (state.Id > _ended.Id && (state.HasEnded ? state.Id : state.Id - 1) is var id && id > _ended.Id)
                _ended = (id, Monotonic.Milliseconds(_node.Time));
        }
    }
}
