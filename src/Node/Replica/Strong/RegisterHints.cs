using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Tracks the replicas that had not responded when a majority accepted a strong write, and stores a hint for each one that fails or stays
/// silent. Hints only restore redundancy: they never count as votes. Not thread-safe.
/// </summary>
/// <param name="storeHint">Stores a hint for a key and a replica.</param>
internal sealed class RegisterHints(Action<ReadOnlyMemory<byte>, ReplicaId> storeHint)
{
    /// <summary>The maximum number of tracked requests. Beyond it, the oldest one gets its hint early.</summary>
    private const int Limit = 16_384;

    private readonly Dictionary<ulong, (ReadOnlyMemory<byte> Key, ReplicaId Owner)> _pending = [];
    private readonly Queue<(ulong Number, long Deadline)> _deadlines = new();
    private long _lastDeadline = long.MinValue;

    /// <summary>When <see cref="Sweep"/> is due, in monotonic milliseconds.</summary>
    public long DueAt => _deadlines.TryPeek(out var first) ? first.Deadline : long.MaxValue;

    /// <summary>Waits for the response to a request.</summary>
    public void Track(ulong number, ReadOnlyMemory<byte> key, ReplicaId owner, long deadline)
    {
        Debug.Assert(deadline >= _lastDeadline, "The queue relies on deadlines that never decrease.");
        _lastDeadline = deadline;
        if (_deadlines.Count == Limit) Expire(_deadlines.Dequeue().Number);
        _pending.Add(number, (key, owner));
        _deadlines.Enqueue((number, deadline));
    }

    /// <summary>Handles a late response. Requests that are not tracked are ignored.</summary>
    public void OnResponse(ulong number, ReplicaReply reply)
    {
        if (reply is RegisterVote) _pending.Remove(number);
        else Expire(number);
        while (_deadlines.TryPeek(out var first) && !_pending.ContainsKey(first.Number)) _deadlines.Dequeue();
    }

    /// <summary>Stores hints for the replicas that missed their deadline.</summary>
    public void Sweep(long now)
    {
        while (DueAt <= now) Expire(_deadlines.Dequeue().Number);
    }

    private void Expire(ulong number)
    {
        if (_pending.Remove(number, out var missed)) storeHint(missed.Key, missed.Owner);
    }
}
