using System.IO.Hashing;

namespace AkkaKv.Cli;

/// <summary>
/// Counts records that repeat a key. To bound memory, a key is compared only with the first <paramref name="capacity"/> distinct keys
/// and with the previous key, which is still exact for sorted input.
/// </summary>
internal sealed class DuplicateKeys(int capacity = 1_000_000)
{
    private readonly HashSet<ulong> _hashes = [];
    private ulong? _previous;

    public long Count { get; private set; }

    public (long Line, byte[] Key)? First { get; private set; }

    public bool IsExact => _hashes.Count < capacity;

    public void Observe(long line, byte[] key)
    {
        var hash = XxHash3.HashToUInt64(key);
        if (hash == _previous || (IsExact ? !_hashes.Add(hash) : _hashes.Contains(hash)))
        {
            Count++;
            First ??= (line, key);
        }

        _previous = hash;
    }
}
