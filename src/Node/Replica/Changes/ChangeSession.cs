using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One node's subscription to a <see cref="ChangeLog"/>, with the changes that it has not acknowledged. Not thread-safe.</summary>
internal sealed class ChangeSession(ulong id)
{
    private const int BatchBytes = 256 * 1024;

    private readonly Queue<CommittedChange> _changes = new();

    /// <summary>The poll that is waiting for a change, if any.</summary>
    private Action<ReplicaReply>? _respond;

    public ulong Id => id;

    public HashSet<KeyFilter> Filters { get; } = [];

    /// <summary>The <see cref="ChangeSubscribe.Sequence"/> of the last request that was applied.</summary>
    public ulong Sequence { get; set; }

    /// <summary>When the last poll arrived, or the session began, in monotonic milliseconds.</summary>
    public long PolledAt { get; set; }

    public long QueuedBytes { get; private set; }

    /// <summary>The position of the last change that was queued.</summary>
    public long LastPosition { get; private set; }

    public bool HasChanges => _changes.Count > 0;

    public bool IsPolled => _respond is not null;

    /// <summary>The approximate memory that a change takes.</summary>
    public static int BytesOf(CommittedChange change) => 96 + change.Key.Length;

    public void Add(CommittedChange change)
    {
        _changes.Enqueue(change);
        (QueuedBytes, LastPosition) = (QueuedBytes + BytesOf(change), change.Position);
    }

    /// <summary>Discards the acknowledged changes and holds a poll. It replaces an earlier one, which its sender has given up.</summary>
    public void Poll(long after, Action<ReplicaReply> respond)
    {
        while (_changes.TryPeek(out var first) && first.Position <= after) QueuedBytes -= BytesOf(_changes.Dequeue());
        _respond = respond;
    }

    /// <summary>Responds to the held poll, if there is one.</summary>
    /// <param name="end">The last position of the log.</param>
    public void Flush(long end)
    {
        if (_respond is null) return;
        var bytes = 0;
        var batch = _changes.TakeWhile(change => (bytes += BytesOf(change)) <= BatchBytes).ToImmutableArray();
        Respond(new ChangeBatch(batch, batch.Length < _changes.Count ? batch[^1].Position : end));
    }

    public void Respond(ReplicaReply reply)
    {
        var respond = _respond;
        _respond = null;
        respond?.Invoke(reply);
    }
}
