using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses the node for a routed request's next attempt: by <see cref="Routing"/>, but around slow and starting nodes.</summary>
/// <remarks>It remembers nothing about peers, but asks the <see cref="PeerRanking"/>. Not thread-safe.</remarks>
internal sealed class CoordinatorSelector<TClient>
{
    private readonly RequestRouterEnvironment _environment;
    private readonly PeerRanking _ranking;
    private readonly Func<ReplicaId, bool> _isEligible;
    private readonly Func<ReplicaId, bool> _isResponsive;
    private readonly Func<ReplicaId, bool> _isWarm;

    // The arguments of the current call, held in fields so that the predicates need no closure.
    private RoutedRequest<TClient> _routed = null!;
    private Ring _ring = null!;
    private bool _staysLocal;

    public CoordinatorSelector(RequestRouterEnvironment environment)
    {
        _environment = environment;
        _ranking = environment.Ranking;
        _isEligible = IsEligible;
        _isResponsive = replica => IsEligible(replica) && !IsAvoided(replica);
        _isWarm = replica => _isResponsive(replica) && !IsStarting(replica);
    }

    /// <summary>Null if no node is left to try.</summary>
    public ReplicaId? Select(RoutedRequest<TClient> routed, Ring ring)
    {
        // A listing reads from all nodes, so forwarding it would gain nothing. This node coordinates it even if its own stores are down.
        // A vectored read cannot be sent to another node.
        if (routed.Request is IOrderedListing or ReadKeys) return routed.Tried is { Count: > 0 } ? null : _environment.Self;
        Use(routed, ring);
        if (routed.Request is StepVector)
        {
            var owner = Routing.FirstOwnerOf(ring, routed.Token);
            return routed.Tried is null && _isResponsive(owner) ? owner : null;
        }

        // A fallback coordinator would not relieve overloaded owners, because it forwards the write to them. Each fallback also tries all
        // owners, so after a few have failed the next would fail too.
        var isOwnersOnly = routed.Failure is Overloaded || routed.Tried?.Count > 2 * ring.Document.Replicas;
        if (First(_isEligible, isOwnersOnly) is not { } replica) return null;
        if (IsAvoided(replica) && First(_isResponsive) is { } other && (_ranking.IsSilent(replica) || AreNeighbors(replica, other)))
            replica = other;
        return IsStarting(replica) && First(_isWarm) is { } warm && AreNeighbors(replica, warm) ? warm : replica;
    }

    /// <summary>True if an owner is left that has neither failed the request nor fallen behind.</summary>
    public bool HasResponsiveOwner(RoutedRequest<TClient> routed, Ring ring)
    {
        Use(routed, ring);
        return First(_isResponsive) is not null;
    }

    /// <summary>True if the first such owner is in the data center of the current attempt.</summary>
    public bool HasResponsiveNeighbor(RoutedRequest<TClient> routed, Ring ring)
    {
        Use(routed, ring);
        return First(_isResponsive) is { } owner && AreNeighbors(routed.Target, owner);
    }

    /// <summary>True if this node owns the key, and may still try the request.</summary>
    public bool IsLocalOwnerEligible(RoutedRequest<TClient> routed, Ring ring)
    {
        Use(routed, ring);
        return ring.OwnerIdsOf(ring.PartitionOf(routed.Token)).Contains(_environment.Self) && IsEligible(_environment.Self);
    }

    private void Use(RoutedRequest<TClient> routed, Ring ring)
    {
        _routed = routed;
        _ring = ring;

        // The search for a better response than a sloppy one is for a quorum of the local owners.
        _staysLocal = routed.Sloppy is not null || DataCenterScope.StaysLocal(routed.Request, ring, routed.Token, _environment.Self);
    }

    private ReplicaId? First(Func<ReplicaId, bool> isSuitable, bool isOwnersOnly = true) => Routing.SelectCoordinator(
        _ring, _routed.Token, _routed.Request, _environment.Self, isSuitable, _environment.LacksWrites, isOwnersOnly);

    private bool IsEligible(ReplicaId replica) =>
        (_routed.Request is WriteRequest or StepVector ? _environment.IsReachable(replica) : _environment.IsReadable(replica))
        && _routed.Tried?.Contains(replica) != true
        && (!_staysLocal || AreNeighbors(_environment.Self, replica));

    private bool IsAvoided(ReplicaId replica) =>
        _ranking.IsSilent(replica) || _routed.Bypassed == replica || (_ranking.OwesResponse(replica) && _routed.IsOrdinaryRead(_ring));

    /// <summary>Nodes do not agree on when a key returns to a peer, so the coordinators of a strong key would compete.</summary>
    private bool IsStarting(ReplicaId replica) =>
        _routed.Request is ClientRequest request && _ranking.IsStarting(replica, _routed.Token, request is Get)
        && !_ring.Conflicts.IsStrong(request.Key.Span);

    /// <summary>A read does not leave a data center only to be faster: a local quorum elsewhere could miss its client's writes.</summary>
    private bool AreNeighbors(ReplicaId one, ReplicaId other) => _ring.DataCenterOf(one) == _ring.DataCenterOf(other);
}
