using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Tracks the owners that had not responded when a majority accepted a strong write, and stores a hint for each one that fails or stays
/// silent. Hints only restore redundancy: they never count as votes. Not thread-safe.
/// </summary>
/// <param name="storeHint">Stores a hint for a key and an owner.</param>
internal sealed class RegisterHints(Action<ReadOnlyMemory<byte>, ReplicaId> storeHint)
{
    /// <summary>The maximum number of tracked requests. Beyond it, the oldest one gets its hint early.</summary>
    private const int Limit = 16_384;

    private readonly Dictionary<ulong, (ReadOnlyMemory<byte> Key, ReplicaId Owner)> _pending = [];
    private readonly Queue<(ulong Number, long Deadline)> _deadlines = new();

    /// <summary>When <see cref="Sweep"/> is due, in monotonic milliseconds.</summary>
    public long DueAt => _deadlines.TryPeek(out var first) ? first.Deadline : long.MaxValue;

    /// <summary>Waits for the response to a request. REQUIRES: deadlines never decrease.</summary>
    public void Track(ulong number, ReadOnlyMemory<byte> key, ReplicaId owner, long deadline)
    {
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

    /// <summary>Stores hints for the owners that missed their deadline.</summary>
    public void Sweep(long now)
    {
        while (DueAt <= now) Expire(_deadlines.Dequeue().Number);
    }

    private void Expire(ulong number)
    {
        if (_pending.Remove(number, out var missed)) storeHint(missed.Key, missed.Owner);
    }
}
