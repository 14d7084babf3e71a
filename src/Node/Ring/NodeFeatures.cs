using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Knows which features the members of the ring support, and so whether a change of the ring may use a feature. Thread-safe.
/// </summary>
/// <remarks>
/// <para>A change that writes something that older releases cannot read marks the new ring with the feature
/// (<see cref="RingDocument.Needing"/>). Every ring that is staged or proposed passes <see cref="Check"/>, so the change need not check
/// anything itself. If an older form exists, <see cref="AllKnow"/> tells whether the new one may be used.</para>
/// <para>The features of each member are kept on disk (<see cref="PeerMemories"/>), so a member that is down counts with those that it had.
/// A member that has never reported any, or runs an older release, has none.</para>
/// </remarks>
internal sealed class NodeFeatures(ReplicaId self, PeerMemories memories)
{
    /// <summary>The limit for remembered nodes outside the ring. Each of them reports its features twice a second.</summary>
    private const int OutsideLimit = 1_024;

    private readonly ConcurrentDictionary<ReplicaId, ImmutableArray<NodeFeature>> _outside = new();
    private volatile RingDocument? _ring;

    /// <summary>The features of this release.</summary>
    public static ImmutableArray<NodeFeature> Own { get; } = [.. Enum.GetValues<NodeFeature>()];

    /// <summary>Why this release cannot work with a ring; null if it can.</summary>
    public static string? Obstacle(RingDocument ring) => Shortfall(ring, Own) is { Length: > 0 } lacking
        ? $"The ring of epoch {ring.Epoch} needs {lacking}, a feature that this release does not know: upgrade it."
        : null;

    /// <summary>Sets the current ring.</summary>
    public void Use(RingDocument ring) => _ring = ring;

    /// <summary>Notes the features of a node outside the ring. Members report theirs when their lanes open.</summary>
    public void Note(LaneHello hello)
    {
        if (_outside.Count >= OutsideLimit) _outside.Clear();
        _outside[hello.Replica] = hello.Features;
    }

    /// <summary>True if every present member is known to support a feature.</summary>
    public bool AllKnow(NodeFeature feature) => _ring is { } ring && ring.Members.All(member => !member.IsPresent || Knows(member.ReplicaId, feature));

    /// <summary>True if a replica is known to support a feature.</summary>
    public bool Knows(ReplicaId replica, NodeFeature feature) => replica == self
        ? Own.Contains(feature)
        : (memories.Of(replica)?.Features ?? _outside.GetValueOrDefault(replica, [])).Contains(feature);

    /// <summary>Why this node refuses a member's lane; null if the member supports all features of the ring.</summary>
    public string? RefusalOf(LaneHello hello) => _ring is { } ring && Shortfall(ring, hello.Features) is { Length: > 0 } lacking
        ? $"the ring needs {lacking}, a feature that the release of {hello.Name} does not know: upgrade it"
        : null;

    /// <summary>Throws <see cref="RingChangeException"/> if a member lacks a feature that the next ring needs.</summary>
    public void Check(RingDocument before, RingDocument after)
    {
        if (ObstacleTo(before, after) is { } obstacle) throw new RingChangeException(obstacle);
    }

    /// <summary>
    /// The reason why a ring cannot follow another one; null if there is none. All members must support the features that are new in the
    /// ring. New members must support all of its features.
    /// </summary>
    public string? ObstacleTo(RingDocument before, RingDocument after)
    {
        foreach (var feature in after.Features)
        {
            var isNew = !before.Features.Contains(feature);
            if (Validate(after.Members.Where((_, place) => isNew || place >= before.Members.Length), feature) is { } fault) return fault;
        }

        return null;
    }

    /// <summary>Why the members of a first ring cannot work with it; null if they can.</summary>
    public string? Validate(RingDocument first) => first.Features.Select(feature => Validate(first.Members, feature)).FirstOrDefault(fault => fault is not null);

    private string? Validate(IEnumerable<RingMember> members, NodeFeature feature)
    {
        var lacking = members.Where(member => member.IsPresent && !Knows(member.ReplicaId, feature)).Select(member => member.Name).ToList();
        return lacking.Count == 0
            ? null
            : $"This needs the feature {feature} on every node, but the release of {string.Join(", ", lacking)} is not known to have it: upgrade it, then try again.";
    }

    private static string Shortfall(RingDocument ring, ImmutableArray<NodeFeature> known) => string.Join(", ", ring.Features.Except(known));
}
