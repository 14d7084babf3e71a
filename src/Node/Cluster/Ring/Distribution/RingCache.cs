using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The latest rings that a node knows. It finds the ring that another node names by its hash, decides when to fetch one, and serves the
/// changes to nodes that are slightly behind. A pure state machine: callers pass the time in monotonic milliseconds.
/// </summary>
internal sealed class RingCache
{
    /// <summary>A node that is further behind gets the whole ring.</summary>
    private const int Limit = 4;

    /// <summary>How long a fetch may take before the ring is fetched from another node as well.</summary>
    private const long FetchMilliseconds = 500;

    /// <summary>The rings, with the current one last.</summary>
    private readonly List<EncodedRing> _rings = [];

    /// <summary>The changes from an earlier ring to the current one.</summary>
    private readonly Dictionary<EncodedRing, byte[]> _deltas = [];
    private (long Epoch, long At)? _fetch;

    /// <summary>Null until the node knows a ring.</summary>
    public EncodedRing? Current => _rings.Count > 0 ? _rings[^1] : null;

    public void Use(EncodedRing ring)
    {
        if (Current?.HasHash(ring.Version.Hash) == true) return;
        if (_rings.Count == Limit) _rings.RemoveAt(0);
        _rings.Add(ring);
        _deltas.Clear();
    }

    /// <summary>The ring with a given hash; null if it must be fetched.</summary>
    /// <param name="version">The ring that another node has named.</param>
    /// <param name="delta">The changes that it has sent; empty for none.</param>
    /// <param name="accepted">The ring that this node has accepted in the vote on the next one; empty for none.</param>
    public EncodedRing? Find(RingVersion version, byte[] delta, byte[] accepted)
    {
        if (_rings.Find(ring => ring.HasHash(version.Hash)) is { } known) return known;
        // The current ring may have changed since the delta was requested.
        var candidates = Enumerable.Reverse(_rings).Select(ring => RingDelta.TryApply(ring.Bytes, delta)).Prepend(accepted);
        var found = candidates.FirstOrDefault(bytes => bytes is not null && SHA256.HashData(bytes).AsSpan().SequenceEqual(version.Hash));
        return found is null ? null : EncodedRing.Decode(found);
    }

    /// <summary>The request for a ring that <see cref="Find"/> lacks; null if it has just been requested from another node.</summary>
    public RingFetch? BeginFetch(RingVersion version, long now)
    {
        // A node that is choosing its cluster needs the ring of each node that responds.
        if (Current is not { } current || !current.IsSameClusterAs(version)) return new RingFetch([]);
        if (_fetch is { } last && last.Epoch >= version.Epoch && now - last.At < FetchMilliseconds) return null;
        _fetch = (version.Epoch, now);
        return new RingFetch(current.Version.Hash);
    }

    /// <summary>The current ring, as a delta if possible. Requires a current ring.</summary>
    public IControlMessage ResponseTo(RingFetch fetch, MemberCard self)
    {
        var current = _rings[^1];
        if (_rings.Find(ring => ring.HasHash(fetch.KnownHash)) is not { } known) return new RingAnswer(self, current.Bytes, 0);
        if (!_deltas.ContainsKey(known)) _deltas.Add(known, RingDelta.Between(known.Bytes, current.Bytes));
        return new RingNotice(self, current.Version, _deltas[known]);
    }
}
