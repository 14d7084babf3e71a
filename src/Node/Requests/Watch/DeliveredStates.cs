using System.Collections.Immutable;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Remembers the states that replays have recently delivered, so that a key with many log entries is not sent for each of them.
/// </summary>
internal sealed class DeliveredStates
{
    /// <summary>The number of states in each of the two generations, for all watchers together.</summary>
    private const int GenerationLimit = 128 * 1024;

    private Dictionary<ulong, ulong> _current = [];
    private Dictionary<ulong, ulong> _previous = [];

    /// <summary>Removes the events whose state a watcher already has, and remembers the others.</summary>
    /// <param name="replay">Identifies the watcher. All of its events must pass through here for as long as it uses this number.</param>
    /// <param name="events">The events to send.</param>
    public ImmutableArray<WatchEvent> Filter(long replay, ImmutableArray<WatchEvent> events) => events.RemoveAll(item => item switch
    {
        KeyChanged changed => IsRepeated(replay, changed.Key, ResolvedKey.FingerprintOf(changed.Row)),
        KeyDeleted deleted => IsRepeated(replay, deleted.Key, 0),
        _ => false,
    });

    /// <summary>Forgets the older generation.</summary>
    public void Age() => (_previous, _current) = (_current, []);

    private bool IsRepeated(long replay, ReadOnlyMemory<byte> key, ulong fingerprint)
    {
        // As a seed, the number would collide with the bytes of short keys.
        var id = XxHash3.HashToUInt64(key.Span) + (ulong)replay;
        var isKnown = _current.TryGetValue(id, out var delivered) || _previous.TryGetValue(id, out delivered);
        if (_current.Count >= GenerationLimit) Age();
        _current[id] = fingerprint;
        return isKnown && delivered == fingerprint;
    }
}
