using System.IO.Hashing;

namespace AkkaKv.Cli;

/// <summary>
/// Detects the keys that SCAN returns twice. That happens when the server's hash table shrinks, and it repeats the buckets that were
/// visited last, so it is enough to remember the latest keys. An undetected repetition only writes the key again.
/// </summary>
/// <param name="capacity">The number of keys that are always remembered.</param>
internal sealed class RecentKeys(int capacity = 100_000)
{
    private HashSet<UInt128> _current = [];
    private HashSet<UInt128> _previous = [];

    /// <summary>Returns false if the key was added recently.</summary>
    public bool Add(byte[] key)
    {
        if (_current.Count == capacity)
        {
            (_current, _previous) = (_previous, _current);
            _current.Clear();
        }

        var hash = XxHash128.HashToUInt128(key);
        return !_previous.Contains(hash) && _current.Add(hash);
    }
}
