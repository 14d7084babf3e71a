using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/ring</c>: stores this node's ring and its vote on the next one, and polls the other nodes for newer rings. A vote is
/// on disk before any other node learns of it. A ring is too, unless the disk refuses it (<see cref="RingStorage"/>).
/// </summary>
/// <remarks>
/// <para>A node that has a ring starts with it, even alone, and never helps to create another. Two clusters never mix: a node stops with an
/// error if it meets a node of another cluster that has more connected members than its own.</para>
/// <code>
/// RingQuery                  -> RingAnswer
/// RingAnswer                 adopts a newer ring; detects another cluster
/// RingPrepare, RingAccept    -> the vote on the first ring, or RingDecided if a ring exists
/// EpochPrepare, EpochAccept  -> the vote on the next ring, or RingDecided if this node already has that ring
/// RingDecided                writes the ring to disk, then uses it
/// RetrySave                  writes a ring that the disk has refused
/// LaneHello                  from a node without a ring: the features of its release
/// RingBehind                 fetches a newer ring from the peer that has it
/// Tick                       polls the other nodes; more often without a ring, or while members are unreachable after startup
/// </code>
/// <para>Each RingQuery and RingAnswer contains the sender's address. Members that restart at new addresses therefore find each other
/// through the seed nodes and the Akka cluster, even if all of them moved. A member that has moved proposes a ring with its new address
/// (<see cref="MemberAddresses"/>).</para>
/// </remarks>
internal sealed class RingKeeperActor : ReceiveActor, IWithTimers
{
    public const string Path = "/user/akkakv/ring";

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan QuietTickInterval = TimeSpan.FromSeconds(5);

    /// <summary>For this long after startup, the node polls frequently while any member is unreachable.</summary>
    private const long DiscoveryMilliseconds = 60_000;

    /// <summary>How many reachable members are polled per tick, in turn. Their lanes already report newer rings.</summary>
    private const int ReachablePolls = 2;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly NodeLifecycle _life;
    private readonly RingChanges _changes;
    private readonly RingAcceptor _vote;

    /// <summary>This node's vote on the ring that follows the current one; null until a proposer asks for it.</summary>
    private EpochVote? _next;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>The current ring and its encoding, cached because a large ring is slow to encode.</summary>
    private (Ring? Ring, byte[] Bytes) _encoded = (null, []);

    /// <summary>A decided ring that does not contain this node. While it is set, the node does not help to create another.</summary>
    private RingDocument? _ringOfOthers;

    /// <summary>Set while the node has no ring because its stored one is outdated.</summary>
    private OutdatedRingWait? _outdated;

    /// <summary>The latest failure of each kind that was logged, so that a lasting failure is logged once.</summary>
    private (string? Vote, string? Correction) _logged;

    /// <summary>The nodes that have responded since the last tick.</summary>
    private readonly HashSet<Address> _responded = [];
    private readonly SilentNodes<Address> _silent = new();
    private readonly RemovedCallers _removed = new();
    private readonly long _startedAt;
    private bool _isCorrecting;
    private bool _hasCheckedRedisRules;
    private long _ticks;

    public RingKeeperActor(NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, RingChanges changes)
    {
        _node = node;
        _disk = disk;
        _peers = peers;
        _life = life;
        _changes = changes;
        _vote = disk.Directory.ReadVote();
        _startedAt = Monotonic.Milliseconds(node.Time);
        if (node.Ring is null && disk.Ring.Outdated is { } outdated) _outdated = new(node.Self, outdated, disk.Ring.RequiredEpoch);
        Receive<Tick>(_ => OnTick());
        Receive<RetrySave>(_ => OnRetrySave());
        Receive<RingQuery>(OnQuery);
        Receive<RingAnswer>(OnResponse);
        Receive<RingPrepare>(prepare => Vote(() => _vote.Prepare(prepare)));
        Receive<RingAccept>(accept => Vote(() => _vote.Accept(accept)));
        Receive<EpochPrepare>(OnEpoch);
        Receive<EpochAccept>(OnEpoch);
        Receive<RingBehind>(behind => Context.ActorSelection(new RootActorPath(behind.Peer) + Path).Tell(new RingQuery(_life.Card())));
        Receive<LaneHello>(_peers.Features.Note);
        Receive<CorrectionEnded>(OnCorrected);
        Receive<RingDecided>(decided => OnRing(RingCodec.Decode(decided.Ring), Sender.Path.Address.ToString()));
    }

    private sealed class RetrySave;

    /// <summary>The result of updating this node's address in the ring.</summary>
    /// <param name="Failure">Why it was not decided; null if it was.</param>
    private sealed record CorrectionEnded(string? Failure) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, RingChanges changes) =>
        Akka.Actor.Props.Create(() => new RingKeeperActor(node, disk, peers, life, changes));

    /// <inheritdoc/>
    protected override void PreStart()
    {
        if (_node.Ring is { } stored) Publish(stored);
        else if (_outdated is not null) AwaitCurrentRing();
        else _life.WaitingFor = $"{_node.Settings.Cluster.Expect} nodes to form the first ring";
        if (_disk.Ring.Unsaved is not null) ScheduleSave();
        Timers.StartSingleTimer(nameof(Tick), Tick.Instance, TimeSpan.Zero);
    }

    private void AwaitCurrentRing()
    {
        _life.WaitingFor = "the current ring from another member: its disk could not store the latest change to users and rights";
        _log.Warning("This node serves no keys while it is waiting for {0}", _life.WaitingFor);
        UseOutdatedIfNewest();
    }

    private void UseOutdatedIfNewest()
    {
        if (_outdated is not { HaveAllResponded: true, Newest: var newest }) return;
        _outdated = null;
        OnRing(newest, "this node's disk");
    }

    private void OnTick()
    {
        var now = Monotonic.Milliseconds(_node.Time);
        var self = _cluster.SelfAddress;
        var seeds = _node.Settings.Cluster.SeedNodes.Select(seed => Address.Parse($"{self.Protocol}://{self.System}@{seed}"));
        var query = new RingQuery(_life.Card());
        // The Akka cluster may be split or not formed yet, so also query the members at their known addresses.
        var peers = _node.Ring?.Members.Where(member => member.ReplicaId != _node.Self).ToList() ?? [];
        var members = peers.SelectMany(member => new[] { _peers.Addresses.Of(member), NodeAddress.InRing(member) })
            .Concat(_outdated?.Newest.Members.Where(member => member.IsPresent).Select(NodeAddress.InRing) ?? []).Select(At);
        var others = _cluster.State.Members.Select(member => member.Address).Concat(seeds).Concat(members)
            .Where(address => address != self).Distinct().ToList();
        // Once there is a ring, LivenessActor closes dead connections.
        if (_node.Ring is null)
        {
            foreach (var address in _silent.Due(others.Select(address => (address, _responded.Contains(address))), now))
                OutgoingConnections.Of(Context.System).CloseUnlessNew(address.Host, address.Port);
        }

        _responded.Clear();
        var reached = peers.Where(member => _peers.IsReachable(member.ReplicaId))
            .Select(member => At(_peers.Addresses.Of(member))).ToHashSet();
        var isDiscovering = reached.Count < peers.Count && now - _startedAt < DiscoveryMilliseconds;
        // Polling is frequent after startup, and each response may contain a large ring. Skip reachable members, which have already
        // reported their ring.
        var first = (int)(_ticks++ * ReachablePolls % Math.Max(1, reached.Count));
        var sample = reached.Skip(first).Concat(reached.Take(first)).Take(isDiscovering ? 0 : ReachablePolls).ToHashSet();
        foreach (var address in others.Where(address => !reached.Contains(address) || sample.Contains(address)))
        {
            var keeper = Context.ActorSelection(new RootActorPath(address) + Path);
            SendFeatures(keeper);
            keeper.Tell(query);
        }

        CorrectAddress();
        Timers.StartSingleTimer(nameof(Tick), Tick.Instance, _node.Ring is null || isDiscovering ? TickInterval : QuietTickInterval);

        Address At(NodeAddress at) => new(self.Protocol, self.System, at.Host, at.Port);
    }

    /// <summary>Proposes a ring with this node's address, if the node has restarted at a new one.</summary>
    private void CorrectAddress()
    {
        if (_isCorrecting || _life.Phase != NodePhase.Serving) return;
        if (_node.Ring is not { } ring || _peers.Addresses.Corrected(ring.Document) is null) return;
        _isCorrecting = true;
        _changes.ProposeAsync(_peers.Addresses.Corrected)
            .ContinueWith(decided => new CorrectionEnded(decided.Exception?.GetBaseException().Message), TaskScheduler.Default)
            .PipeTo(Self);
    }

    private void OnCorrected(CorrectionEnded ended)
    {
        _isCorrecting = false;
        if (ended.Failure is null)
            _log.Info("Updated this node's address in the ring to {0}:{1}", _node.Settings.PublicHost, _life.PublicPort);
        else if (ended.Failure != _logged.Correction)
            _log.Warning("Failed to update this node's address in the ring; will retry: {0}", ended.Failure);
        _logged.Correction = ended.Failure;
    }

    /// <summary>Records another node and its address.</summary>
    private void RecordNode(MemberCard card)
    {
        _peers.Waiting.Note(card);
        var replica = new ReplicaId(card.Replica);
        // While the lane to a member is open, a node with its replica ID at another address must be running on a copy of its disk.
        if (replica != _node.Self && !(_peers.States.TryGetValue(replica, out var peer) && peer.IsOpen))
            _peers.Addresses.Note(replica, new NodeAddress(card.Host, card.Port));
    }

    private void OnQuery(RingQuery query)
    {
        RecordNode(query.Card);
        SendFeatures(Sender);
        // Members poll every few seconds, and a ring with many partitions can take a megabyte. Omit it if the member already has it.
        var hasIt = _node.Ring is { } ring && _peers.States.TryGetValue(new ReplicaId(query.Card.Replica), out var peer)
            && peer is { IsOpen: true, IsOpenFromThere: true } && peer.RingEpoch >= ring.Epoch;
        Sender.Tell(new RingAnswer(_life.Card(), hasIt ? [] : Encoded(), _peers.ConnectedMembers));
        ReconnectIfUnheard(query.Card);
    }

    private void ReconnectIfUnheard(MemberCard caller)
    {
        var now = Monotonic.Milliseconds(_node.Time);
        if (_node.Ring is not { } ring || !_removed.OnQuery(ring, new ReplicaId(caller.Replica), now)) return;
        if (OutgoingConnections.Of(Context.System).CloseUnlessNew(caller.Host, caller.Port))
            _log.Info("{0} has not learned that it was removed from the ring; reopening the Akka connection to it", caller.Name);
    }

    /// <summary>
    /// Tells another node the features of this node's release. This must precede the node's <see cref="MemberCard"/>, which has no field
    /// for them. Only a node without a ring does this, because members send their features on their lanes. Older releases ignore the
    /// message.
    /// </summary>
    private void SendFeatures(ICanTell keeper)
    {
        if (_node.Ring is not null) return;
        var hello = new LaneHello(Guid.Empty, _node.Self, _node.Settings.Name, 0, 0, _disk.Directory.Starts);
        keeper.Tell(hello with { Features = _peers.Features.Supported }, Self);
    }

    private void OnResponse(RingAnswer response)
    {
        _responded.Add(Sender.Path.Address);
        RecordNode(response.Card);
        if (response.Ring.Length > 0 && !response.Ring.AsSpan().SequenceEqual(Encoded())) OnOtherRing(response);
        _outdated?.Responded(new ReplicaId(response.Card.Replica));
        UseOutdatedIfNewest();
    }

    private void OnOtherRing(RingAnswer response)
    {
        var theirs = RingCodec.Decode(response.Ring);
        if (_node.Ring is { } own && own.Document.ClusterId != theirs.ClusterId && response.ConnectedMembers > _peers.ConnectedMembers)
        {
            var reason =
                $"The data directory {_node.Settings.DataDirectory} belongs to the cluster {own.Document.ClusterId}, but " +
                $"'{response.Card.Name}' ({response.Card.Host}:{response.Card.Port}) and its peers belong to the cluster " +
                $"{theirs.ClusterId}. Start this node with the correct data directory, or with the seed nodes of its own cluster.";
            _log.Error(reason);
            _life.Refuse(reason);
            return;
        }

        OnRing(theirs, response.Card.Name);
    }

    private void Vote(Func<IControlMessage> vote)
    {
        if ((_node.Ring?.Document ?? _ringOfOthers) is { } decided)
        {
            // The first ring is already decided, so send it to the founder.
            Sender.Tell(new RingDecided(RingCodec.Encode(decided)));
            return;
        }

        // This node belongs to a cluster and has only lost its ring, so it must not help to create another cluster.
        if (_disk.Directory.ClusterId is not null) return;
        var response = vote();
        if (TryStoreVote(_vote, DataDirectory.FirstEpoch) is null) Sender.Tell(response);
        else _life.WaitingFor = $"its disk: {_logged.Vote}";
    }

    private void OnEpoch(IControlMessage request)
    {
        if (_node.Ring is not { } ring) return;
        // A node that has lost its vote does not know what it has promised. A node whose ring is not on disk must keep its vote on that
        // ring, which a vote on the next one would replace.
        if ((_disk.Directory.IsVoteLost ? "its previous vote was lost to a corrupt file" : _disk.Ring.Failure) is { } obstacle)
        {
            Abstain(obstacle);
            return;
        }

        _next ??= new EpochVote(_node.Self, ring.Epoch + 1, _disk.Directory.ReadVote(ring.Epoch + 1));
        var response = _next.Handle(request, ring.Document, out var isChanged);
        if (isChanged && TryStoreVote(_next.Acceptor, _next.Epoch) is { } failure) Abstain(failure);
        else if (response is not null) Sender.Tell(response);
        // The proposer has a newer ring, which this node must fetch before it can vote. The proposer will retry.
        else Context.ActorSelection(new RootActorPath(Sender.Path.Address) + Path).Tell(new RingQuery(_life.Card()));
    }

    /// <summary>Returns null once the vote is durable; otherwise the failure, as a clause.</summary>
    private string? TryStoreVote(RingAcceptor vote, long epoch)
    {
        try
        {
            _disk.Directory.WriteVote(vote, epoch);
            return _logged.Vote = null;
        }
        catch (IOException e)
        {
            // The vote may stay in memory: no node has seen it, and the next one is stored together with it.
            var failure = $"it cannot store its vote: {e.Message}";
            if (_logged.Vote is null) _log.Error("This node does not vote on ring changes, because {0}", failure);
            return _logged.Vote = failure;
        }
    }

    /// <summary>Other proposers can succeed without this node. The local one cannot, so it is told why.</summary>
    private void Abstain(string reason)
    {
        if (Sender.Path.Address.HasLocalScope) Sender.Tell(new VoteWithheld(reason));
    }

    private void OnRing(RingDocument document, string source)
    {
        if (_node.Ring is { } own && (own.Document.ClusterId != document.ClusterId || own.Document.Epoch >= document.Epoch)) return;
        if (_disk.Directory.ClusterId is { } mine && mine != document.ClusterId)
        {
            _life.WaitingFor = $"its ring: this node belongs to the cluster {mine}, but {source} belongs to {document.ClusterId}";
            return;
        }

        if (_outdated?.Offer(document) == false) return;
        _outdated = null;
        if (NodeFeatures.Obstacle(document, _node.Settings.Security) is { } obstacle)
        {
            _log.Error("{0} (ring received from {1})", obstacle, source);
            _life.Refuse(obstacle);
            return;
        }

        var ring = new Ring(document);
        if (ring.MemberOf(_node.Self) is null)
        {
            OnRingOfOthers(ring, source);
            return;
        }

        if (!_disk.Ring.TrySave(document))
        {
            ScheduleSave();
            // A new member has no rows to serve, and must record that it has joined before it acts as a member.
            if (_disk.Directory.ClusterId is null)
            {
                _life.WaitingFor = $"its disk: {_disk.Ring.Failure}";
                return;
            }
        }

        _log.Info(
            "Using ring {0} of cluster {1} with {2} members, received from {3}",
            document.Epoch, document.ClusterId, ring.Members.Count(), source);
        Publish(ring);
    }

    private void ScheduleSave()
    {
        if (!Timers.IsTimerActive(nameof(RetrySave)))
            Timers.StartPeriodicTimer(nameof(RetrySave), new RetrySave(), _node.Settings.Disks.LookInterval);
    }

    private void OnRetrySave()
    {
        if (_disk.Ring.Unsaved is not { } unsaved) Timers.Cancel(nameof(RetrySave));
        else if (_node.Ring is null) OnRing(unsaved, "another member");
        else if (_disk.Ring.TrySave(unsaved)) _log.Info("Stored ring {0}", unsaved.Epoch);
    }

    private void OnRingOfOthers(Ring ring, string source)
    {
        _ringOfOthers = ring.Document;
        var name = _node.Settings.Name;
        _life.WaitingFor = $"a place in the ring: this node is not a member of cluster {ring.Document.ClusterId} (reported by {source})"
            + (ring.HasLeft(name) ? $"; '{name}' has left the ring, and can rejoin only with 'akkakv cluster join'" : "");
        if (ring.StateOf(_node.Self) is { } state)
        {
            var fate = state == RingMemberState.Lost ? "declared lost" : "removed from the ring";
            _life.Retire(
                $"replica {_node.Self} was {fate} (epoch {ring.Epoch} of cluster {ring.Document.ClusterId})",
                startsAgain: !_disk.Identity.IsConfirmed);
        }
        else if (_node.Ring is null && !Sender.IsNobody())
        {
            // The member that receives this request decides whether this node joins immediately or waits for an operator.
            Context.ActorSelection(new RootActorPath(Sender.Path.Address) + RingChangesActor.Path).Tell(new JoinRequest(_life.Card()));
        }
    }

    private void Publish(Ring ring)
    {
        if (_node.Ring is null) _life.BeginRingDelivery();
        if (!_hasCheckedRedisRules) CheckRedisRules(ring);
        _life.Use(ring);
        Context.Parent.Tell(new RingChanged(ring));
    }

    /// <summary>Only a new cluster gets the rule automatically, because making existing keys strong changes their availability.</summary>
    private void CheckRedisRules(Ring ring)
    {
        _hasCheckedRedisRules = true;
        var missing = ConflictRuleSettings.MissingRedisRules(ring.Document.ConflictRules, _node.Settings.Redis).ToList();
        if (missing.Count == 0) return;
        _log.Warning(
            "The Redis databases are not strong, which most Redis commands require. To make them strong: {0} && akkakv cluster commit",
            string.Join(" && ", missing.Select(prefix => $"akkakv cluster rule {Findings.Quoted(prefix)} strong")));
    }

    private byte[] Encoded()
    {
        if (_encoded.Ring != _node.Ring) _encoded = (_node.Ring, _node.Ring is { } ring ? RingCodec.Encode(ring.Document) : []);
        return _encoded.Bytes;
    }
}

/// <summary>Tells the local proposer that this node cannot vote.</summary>
/// <param name="Reason">The reason, as a clause.</param>
internal sealed record VoteWithheld(string Reason) : INoSerializationVerificationNeeded;
