using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Holds the memory of a client lane's oversized transactions, from the first chunk until the response. Not thread-safe.</summary>
internal sealed class LaneUploads(MemoryAccountant accountant)
{
    private readonly Dictionary<ulong, TransactMemory> _byNumber = [];

    /// <summary>The request whose chunks are arriving. A lane reassembles one message at a time.</summary>
    private (ulong Number, long StartedAt)? _receiving;

    /// <summary>Reserves the memory of a request. Returns false if the node has no room.</summary>
    public bool TryBegin(ulong number, int bytes, long now)
    {
        ReleaseAbandoned(partialNumber: null);
        Release(number);
        var memory = new TransactMemory(accountant);
        if (!memory.TryCover(bytes)) return false;
        _byNumber.Add(number, memory);
        _receiving = (number, now);
        return true;
    }

    /// <summary>Marks a request as received, and returns its memory; null if it has none.</summary>
    public TransactMemory? Complete(ulong number)
    {
        if (_receiving?.Number != number) return null;
        _receiving = null;
        return _byNumber.GetValueOrDefault(number);
    }

    /// <summary>Releases the incomplete request, unless it is the one that the lane is still reassembling.</summary>
    public void ReleaseAbandoned(ulong? partialNumber)
    {
        if (_receiving is not { Number: var number } || number == partialNumber) return;
        _receiving = null;
        Release(number);
    }

    /// <summary>True if a request is still incomplete although its client must have stopped waiting.</summary>
    public bool IsStalled(long now) => now - _receiving?.StartedAt > TransactionLimits.LongestRun.TotalMilliseconds;

    /// <summary>Releases a request that has been answered. An incomplete one with the same number keeps its memory.</summary>
    public void Release(ulong number)
    {
        if (_byNumber.Count > 0 && _receiving?.Number != number && _byNumber.Remove(number, out var memory)) memory.Dispose();
    }

    public void ReleaseAll()
    {
        foreach (var memory in _byNumber.Values) memory.Dispose();
        _byNumber.Clear();
    }
}
