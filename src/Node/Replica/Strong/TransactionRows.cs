using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The keys whose local records hold an intent or a before-image, so that leftovers are found without a scan. Thread-safe.
/// </summary>
/// <remarks>Keys are lost in a restart or beyond the memory limit. The scans of purges report them again.</remarks>
internal sealed class TransactionRows
{
    private const int BytesLimit = 16 * 1024 * 1024;
    private const int EntryBytes = 64;

    private readonly Lock _gate = new();

    /// <summary>The keys that have been noted since the last <see cref="TakeUnchanged"/>, and those from the interval before.</summary>
    private HashSet<ReadOnlyMemory<byte>> _recent = new(KeyComparer.Instance), _older = new(KeyComparer.Instance);
    private volatile int _bytes;

    /// <summary>The number of keys that <see cref="TakeUnchanged"/> would return.</summary>
    public int UnchangedCount
    {
        get
        {
            lock (_gate) return _older.Count;
        }
    }

    /// <summary>Records whether a key's newest record has transaction state.</summary>
    public void Note(ReadOnlyMemory<byte> key, bool hasState)
    {
        if (!hasState && _bytes == 0) return;
        lock (_gate)
        {
            if (_recent.Remove(key) || _older.Remove(key)) _bytes -= EntryBytes + key.Length;
            if (hasState && _bytes < BytesLimit && _recent.Add(key.ToArray())) _bytes += EntryBytes + key.Length;
        }
    }

    /// <summary>Removes and returns the keys whose records have not changed since before the previous call.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> TakeUnchanged()
    {
        lock (_gate)
        {
            (var unchanged, _older, _recent) = (_older, _recent, new(KeyComparer.Instance));
            _bytes -= unchanged.Sum(key => EntryBytes + key.Length);
            return [.. unchanged];
        }
    }
}
