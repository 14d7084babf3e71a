using System.Collections.Immutable;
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
/// <para>A node that has a ring starts with it, even alone, and never helps to create another. It ignores and reports the nodes of other
/// clusters (<see cref="ForeignNodes"/>). An empty node also polls the nodes that call it, and chooses its cluster with a
/// <see cref="ClusterSearch"/>.</para>
/// <code>
/// RingQuery                  -> RingNotice; RingAnswer without a ring
/// RingAnswer, RingNotice     adopts or fetches a newer ring; detects another cluster
/// RingFetch                  -> the ring, as a delta if possible (RingCache)
/// MemberCalled               without a ring: asks the member for its ring
/// RingPrepare, RingAccept    -> the vote on the first ring, or RingDecided if a ring exists
/// EpochPrepare, EpochAccept  -> the vote on the next ring, or RingDecided if this node already has that ring
/// EpochAcceptDelta, DeltaRejected   likewise, through DeltaVotes
/// RingDecided                writes the ring to disk, then uses it
/// RingDecidedHash            likewise, with the ring that this node has accepted; fetches any other
/// RetrySave                  writes a ring that the disk has refused
/// LaneHello                  from a node without a ring or a lane: the features of its release
/// RingBehind                 fetches a newer ring from the peer that has it
/// Tick                       polls the other nodes; more often without a ring, or while members are unreachable after startup;
///                            with a held ring (UpgradeHold): proposes its finalization once all members are upgraded
/// </code>
/// <para>Each RingQuery and RingAnswer contains the sender's address. Members that restart at new addresses therefore find each other
/// through the seed nodes and the Akka cluster, even if all of them moved. A member that has moved proposes a ring with its new address
/// (<see cref="MemberAddresses"/>).</para>
/// </remarks>
internal sealed class RingKeeperActor : ReceiveActor, IWithTimers
{
    public const string Path = "/user/akkakv/ring";

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(SpareSchedule.TickMilliseconds);
    private static readonly TimeSpan QuietTickInterval = TimeSpan.FromSeconds(5);

    /// <summary>For this long after startup, the node polls frequently while any member is unreachable.</summary>
    private const long DiscoveryMilliseconds = 60_000;

    /// <summary>How many reachable members are polled per tick, in turn. Their lanes already report newer rings.</summary>
    private const int ReachablePolls = 2;

    /// <summary>Many lanes report a newer ring at once. Only one of their peers is polled in this time.</summary>
    private const long BehindPollMilliseconds = 100;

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

    /// <summary>Its current ring is this node's ring, which may be held, or else <see cref="_ringOfOthers"/>.</summary>
    private readonly RingCache _rings = new();
    private readonly SpareSchedule _spare;
    private (long Epoch, long At) _behindPoll;

    /// <summary>A decided ring that does not contain this node. While it is set, the node does not help to create another.</summary>
    private Ring? _ringOfOthers;

    /// <summary>Set while the node has no ring because its stored one is outdated.</summary>
    private OutdatedRingWait? _outdated;

    /// <summary>The latest failure of each kind that was logged, so that a lasting failure is logged once.</summary>
    private (string? Vote, string? Correction, string? Hold) _logged;

    /// <summary>While this node has no ring: the nodes that have not responded to its latest poll.</summary>
    private readonly HashSet<Address> _unanswered = [];
    private readonly SilentNodes<Address> _silent = new();
    private readonly RemovedCallers _removed = new();

    /// <summary>The seed nodes other than this one.</summary>
    private readonly List<NodeAddress> _seeds;
    private readonly ClusterSearch _search;
    private readonly long _startedAt;
    private bool _isCorrecting;
    private Task _finalizing = Task.CompletedTask;
    private bool _hasCheckedSettings;
    private long _ticks;

    public RingKeeperActor(NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, RingChanges changes)
    {
        _node = node;
        _disk = disk;
        _peers = peers;
        _life = life;
        _changes = changes;
        _vote = disk.Directory.ReadVote();
        _startedAt = Now;
        _spare = new SpareSchedule(node.Self);
        _seeds = [.. node.Settings.Cluster.SeedNodes.Select(NodeAddress.Parse).Except([NodeAddress.Of(_cluster.SelfAddress)])];
        _search = new ClusterSearch(life.Card(), _seeds, _startedAt + (long)node.Settings.Cluster.FoundingDelay.TotalMilliseconds);
        if (node.Ring is null && disk.Ring.Outdated is { } outdated) _outdated = new(node.Self, outdated, disk.Ring.RequiredEpoch);
        Receive<Tick>(_ => OnTick());
        Receive<RetrySave>(_ => OnRetrySave());
        Receive<RingQuery>(OnQuery);
        Receive<RingAnswer>(OnAnswer);
        Receive<RingNotice>(OnNotice);
        Receive<RingFetch>(OnFetch);
        Receive<MemberCalled>(call => OnCalled(call.Caller));
        Receive<RingPrepare>(prepare => Vote(() => _vote.Prepare(prepare)));
        Receive<RingAccept>(accept => Vote(() => _vote.Accept(accept)));
        Receive<EpochPrepare>(OnEpoch);
        Receive<EpochAccept>(OnEpoch);
        Receive<EpochAcceptDelta>(OnEpoch);
        Receive<DeltaRejected>(OnEpoch);
        Receive<RingBehind>(OnBehind);
        Receive<LaneHello>(OnFeatures);
        Receive<CorrectionEnded>(OnCorrected);
        Receive<RingDecided>(decided => OnDecided(EncodedRing.Decode(decided.Ring)));
        Receive<RingDecidedHash>(decided => OnDecidedHash(decided.Version));
    }

    private sealed class RetrySave;

    /// <summary>The result of updating this node's address in the ring.</summary>
    /// <param name="Failure">Why it was not decided; null if it was.</param>
    private sealed record CorrectionEnded(string? Failure) : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Null until this node has been a member.</summary>
    private Guid? OwnClusterId => _node.Ring?.Document.ClusterId ?? _disk.Directory.ClusterId;

    /// <summary>This node's ring, which may be held; null if it has none.</summary>
    private EncodedRing? OwnRing => _node.VotingRing is null ? null : _rings.Current;

    private string FirstRing => $"{_node.Settings.Cluster.Expect} nodes to form the first ring";

    public static Props Props(NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, RingChanges changes) =>
        Akka.Actor.Props.Create(() => new RingKeeperActor(node, disk, peers, life, changes));

    /// <inheritdoc/>
    protected override void PreStart()
    {
        if (_node.Ring is { } stored) Publish(stored, EncodedRing.Encode(stored.Document));
        else if (_node.Hold.Ring is { } held) _rings.Use(EncodedRing.Encode(held.Document));
        else if (_outdated is not null) AwaitCurrentRing();
        else _life.WaitingFor = FirstRing;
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
        OnRing(EncodedRing.Encode(newest), "this node's disk");
    }

    private void OnTick()
    {
        if (_node.Ring is { } ring)
        {
            PollAsMember(ring);
            return;
        }

        if (_node.Hold.Ring is { } held)
        {
            PollWhileHeld(held);
            return;
        }

        UpdateSearch();
        CloseSilentConnections();
        List<NodeAddress> seedsAndCallers = [.. _seeds.Union(_search.Callers)];
        if (_ringOfOthers is { } waitedFor && OwnClusterId is null) ContactAsSpare(waitedFor.Document, seedsAndCallers);
        var isWaiting = _ringOfOthers is not null && _life.Search?.ClusterId == _ringOfOthers.Document.ClusterId;
        if (!isWaiting)
        {
            var members = _outdated?.Newest.Members.Where(member => member.IsPresent).Select(NodeAddress.InRing) ?? [];
            foreach (var address in AkkaMembers().Union(seedsAndCallers.Concat(members).Select(At))) Poll(address);
        }

        Timers.StartSingleTimer(nameof(Tick), Tick.Instance, TickInterval);
    }

    private void PollAsMember(Ring ring)
    {
        var peers = ring.Members.Where(member => member.ReplicaId != _node.Self).ToList();
        // The Akka cluster may be split or not formed yet, so also query the members at their known addresses.
        var members = peers.SelectMany(member => new[] { _peers.Addresses.Of(member), NodeAddress.InRing(member) });
        var spares = _peers.Waiting.Outside(ring).Select(spare => At(new NodeAddress(spare.Card.Host, spare.Card.Port)));
        var others = AkkaMembers().Except(spares).Union(_seeds.Concat(members).Select(At));
        var reached = peers.Where(member => _peers.IsReachable(member.ReplicaId))
            .Select(member => At(_peers.Addresses.Of(member))).ToHashSet();
        var isDiscovering = reached.Count < peers.Count && Now - _startedAt < DiscoveryMilliseconds;
        // Polling is frequent after startup. Skip reachable members, which have already reported their ring.
        var first = (int)(_ticks++ * ReachablePolls % Math.Max(1, reached.Count));
        var sample = reached.Skip(first).Concat(reached.Take(first)).Take(isDiscovering ? 0 : ReachablePolls).ToHashSet();
        foreach (var address in others.Where(address => !reached.Contains(address) || sample.Contains(address)))
            Poll(address, hasLane: reached.Contains(address));
        CorrectAddress();
        Timers.StartSingleTimer(nameof(Tick), Tick.Instance, isDiscovering ? TickInterval : QuietTickInterval);
    }

    private void PollWhileHeld(Ring held)
    {
        CloseSilentConnections();
        var members = held.Members.SelectMany(member => new[] { _peers.Addresses.Of(member), NodeAddress.InRing(member) });
        foreach (var address in _seeds.Union(members)) Poll(At(address));
        var waitingFor = _life.WaitingFor;
        if (waitingFor != _logged.Hold) _log.Warning("This node serves no keys while it is waiting for {0}", waitingFor);
        _logged.Hold = waitingFor;
        if (_finalizing.Exception is { } failure)
            _log.Warning("Failed to finalize the upgrade; will retry: {0}", failure.GetBaseException().Message);
        if (_finalizing.IsCompleted)
            _finalizing = _node.Hold.IsFinalizationDue(held) ? _changes.ProposeAsync(_node.Hold.Finalization().Apply) : Task.CompletedTask;
        Timers.StartSingleTimer(nameof(Tick), Tick.Instance, TickInterval);
    }

    private void ContactAsSpare(RingDocument ring, List<NodeAddress> seedsAndCallers)
    {
        var contacts = _spare.Tick(ring, seedsAndCallers);
        if (contacts.Polled is { } polled) Poll(At(polled));
        foreach (var member in contacts.Told.Select(At).Where(address => address != _cluster.SelfAddress)) RequestJoin(member);
    }

    /// <summary>Once there is a ring, <see cref="LivenessActor"/> closes dead connections.</summary>
    private void CloseSilentConnections()
    {
        foreach (var address in _silent.Due(_unanswered.Select(address => (address, false)), Now))
        {
            _unanswered.Remove(address);
            OutgoingConnections.Of(Context.System).CloseUnlessNew(address.Host, address.Port);
        }
    }

    private void OnBehind(RingBehind behind)
    {
        var isPolled = behind.Epoch <= _behindPoll.Epoch && Now - _behindPoll.At < BehindPollMilliseconds;
        if (isPolled || _node.Ring?.Epoch >= behind.Epoch) return;
        _behindPoll = (behind.Epoch, Now);
        Poll(behind.Peer);
    }

    private void Poll(Address address, bool hasLane = false)
    {
        if (address == _cluster.SelfAddress) return;
        if (_node.Ring is null) _unanswered.Add(address);
        var keeper = KeeperAt(address);
        if (_node.Ring is null) SendFeatures(keeper);
        else if (!hasLane) SendFeatures(keeper, _peers.Features.Reported);
        keeper.Tell(new RingQuery(_life.Card()));
    }

    /// <summary>The member decides whether this node joins immediately or waits for an operator.</summary>
    private void RequestJoin(Address member)
    {
        if (_ringOfOthers is { } ring && UpgradeHold.Applies(ring.Document)) return;
        SendFeatures(KeeperAt(member));
        Context.ActorSelection(new RootActorPath(member) + RingChangesActor.Path).Tell(new JoinRequest(_life.Card()));
    }

    private IEnumerable<Address> AkkaMembers() => _cluster.State.Members.Select(member => member.Address);

    private Address At(NodeAddress address) => address.In(_cluster.SelfAddress);

    private static ActorSelection KeeperAt(Address address) => Context.ActorSelection(new RootActorPath(address) + Path);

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

    private void RecordAddress(MemberCard card)
    {
        var replica = new ReplicaId(card.Replica);
        // While the lane to a member is open, a node with its replica ID at another address must be running on a copy of its disk.
        if (replica != _node.Self && !(_peers.States.TryGetValue(replica, out var peer) && peer.IsOpen))
            _peers.Addresses.Note(replica, new NodeAddress(card.Host, card.Port));
    }

    private void OnFeatures(LaneHello hello)
    {
        _peers.Features.Note(hello);
        _node.Hold.OnHello(hello);
    }

    private void OnQuery(RingQuery query)
    {
        RecordAddress(query.Card);
        if (!_node.Hold.OnQuery(new ReplicaId(query.Card.Replica))) return;
        SendFeatures(Sender);
        Sender.Tell(OwnRing is { } ring
            ? new RingNotice(_life.Card(), ring.Version, [])
            : new RingAnswer(_life.Card(), [], ConnectedMembers: 0));
        ReconnectIfUnheard(query.Card);
        OnCalled(Sender.Path.Address);
    }

    private void OnFetch(RingFetch fetch)
    {
        if (OwnRing is not null) Sender.Tell(_rings.ResponseTo(fetch, _life.Card()));
    }

    /// <summary>A node without a ring asks its callers for theirs, because its seeds may lead to no member.</summary>
    private void OnCalled(Address caller)
    {
        if (OwnRing is not null || caller.HasLocalScope || caller == _cluster.SelfAddress) return;
        if (!_search.Called(NodeAddress.Of(caller), Now)) return;
        Poll(caller);
        UpdateSearch();
    }

    private void ReconnectIfUnheard(MemberCard caller)
    {
        if (_node.Ring is not { } ring || !_removed.OnQuery(ring, new ReplicaId(caller.Replica), Now)) return;
        if (OutgoingConnections.Of(Context.System).CloseUnlessNew(caller.Host, caller.Port))
            _log.Info("{0} has not learned that it was removed from the ring; reopening the Akka connection to it", caller.Name);
    }

    /// <summary>
    /// Tells another node the features of this node's release. This must precede the node's <see cref="MemberCard"/>, which has no field
    /// for them. Members send their features on their lanes, so they do this only for a query without one.
    /// </summary>
    private void SendFeatures(ICanTell keeper)
    {
        if (_node.Ring is null) SendFeatures(keeper, _peers.Features.Supported);
    }

    private void SendFeatures(ICanTell keeper, ImmutableArray<NodeFeature> features)
    {
        var hello = new LaneHello(Guid.Empty, _node.Self, _node.Settings.Name, 0, 0, _disk.Directory.Starts);
        keeper.Tell(hello with { Features = features }, Self);
    }

    private void OnAnswer(RingAnswer answer)
    {
        _unanswered.Remove(Sender.Path.Address);
        if (answer.Ring.Length == 0) OnResponse(answer.Card, null);
        else if (_rings.Current is { } known && known.Bytes.AsSpan().SequenceEqual(answer.Ring)) OnResponse(answer.Card, known);
        else OnResponse(answer.Card, EncodedRing.Decode(answer.Ring));
    }

    private void OnNotice(RingNotice notice)
    {
        _unanswered.Remove(Sender.Path.Address);
        if (OwnRing?.Covers(notice.Version) == true) OnResponse(notice.Card, null);
        else if (FindOrFetch(notice.Version, notice.Delta) is { } theirs) OnResponse(notice.Card, theirs);
    }

    /// <summary>The ring that the sender has named; null if this node lacks it, and has asked for it.</summary>
    private EncodedRing? FindOrFetch(RingVersion version, byte[] delta)
    {
        if (_rings.Find(version, delta, _next?.Acceptor.AcceptedRing ?? []) is { } found) return found;
        if (_rings.BeginFetch(version, Now) is { } fetch) KeeperAt(Sender.Path.Address).Tell(fetch);
        return null;
    }

    /// <param name="card">The sender.</param>
    /// <param name="theirs">Its ring; null if it has none, or none that is newer than this node's.</param>
    private void OnResponse(MemberCard card, EncodedRing? theirs)
    {
        var sender = Sender.Path.Address;
        if (OwnRing is null)
        {
            // A spare is not in the Akka cluster, and must keep its choice even if all of its seeds are gone.
            var isAwaited = theirs is not null && theirs.Document.ClusterId == _ringOfOthers?.Document.ClusterId;
            var isTrusted = isAwaited || AkkaMembers().Contains(sender);
            _search.Responded(NodeAddress.Of(sender), card, theirs?.Document, isTrusted, Now);
            UpdateSearch();
        }

        if (theirs is not null && !IsOwn(theirs.Document))
        {
            ReportForeign(card, theirs.Document);
            return;
        }

        _life.ForeignNodes.Forget(NodeAddress.Of(sender));
        RecordAddress(card);
        // Once there is a ring, a node counts as waiting only if it asks to join, because it may be part of another cluster.
        if (OwnRing is null) _peers.Waiting.Note(card);
        if (theirs is not null) OnRing(theirs, card.Name);
        _outdated?.Responded(new ReplicaId(card.Replica));
        UseOutdatedIfNewest();
    }

    private void OnDecidedHash(RingVersion version)
    {
        if (OwnRing?.Covers(version) != true && FindOrFetch(version, []) is { } decided) OnDecided(decided);
    }

    /// <summary>A decision that was meant for a former user of this node's address is ignored.</summary>
    private void OnDecided(EncodedRing decided)
    {
        if (IsOwn(decided.Document)) OnRing(decided, Sender.Path.Address.ToString());
    }

    private bool IsOwn(RingDocument ring) => OwnClusterId is { } own
        ? own == ring.ClusterId
        : _life.Search?.ClusterId == ring.ClusterId || ring.Members.Any(member => member.ReplicaId == _node.Self);

    private void UpdateSearch()
    {
        var outcome = _search.Evaluate(Now);
        // A node that has only lost its ring knows its cluster.
        if (OwnClusterId is not null) return;
        if (outcome.WaitingFor != _life.Search?.WaitingFor) _life.WaitingFor = outcome.WaitingFor ?? FirstRing;
        _life.Search = outcome;
    }

    private void ReportForeign(MemberCard card, RingDocument theirs)
    {
        // An empty node may still choose that cluster.
        if (OwnClusterId is null && _life.Search is not { WaitingFor: null }) return;
        var address = NodeAddress.Of(Sender.Path.Address);
        var foreign = new ForeignNode(card.Name, address, theirs.ClusterId)
        {
            ExpectsThisNode = OwnClusterId is not null && _seeds.Contains(address)
                && ClusterSearch.Lists(theirs.Members.Where(member => member.IsPresent), _life.Card()),
        };
        if (_node.Ring is null && OwnClusterId is { } own)
            _life.WaitingFor = $"its ring: this node belongs to the cluster {own}, but {card.Name} belongs to {theirs.ClusterId}";
        if (!_life.ForeignNodes.Note(foreign)) return;
        if (OwnClusterId is not { } clusterId)
        {
            _log.Warning(
                "Ignoring the node {0}, which belongs to the cluster {1}. To join that cluster, list only its members in " +
                "akkakv.cluster.seed-nodes", foreign, theirs.ClusterId);
            return;
        }

        var finding = ForeignNodeFindings.Of(foreign, _node.Settings.Name, clusterId);
        if (foreign.ExpectsThisNode) _log.Error("{0} {1}", finding.What, finding.NextStep);
        else _log.Warning("{0} {1}", finding.What, finding.NextStep);
    }

    private void Vote(Func<IControlMessage> vote)
    {
        if ((_node.VotingRing ?? _ringOfOthers)?.Document is { } decided)
        {
            // The first ring is already decided, so send it to the founder.
            Sender.Tell(new RingDecided(RingCodec.Encode(decided)));
            return;
        }

        // This node belongs to a cluster and has only lost its ring, so it must not help to create another cluster.
        if (_disk.Directory.ClusterId is not null) return;
        UpdateSearch();
        // The founder asks for its own vote first, so only it has to wait for the founding delay.
        var isFounder = Sender.Path.Address.HasLocalScope;
        if (_life.Search is not { MayVote: true } search || (isFounder && !search.MayFound)) return;
        var response = vote();
        if (TryStoreVote(_vote, DataDirectory.FirstEpoch) is null) Sender.Tell(response);
        else _life.WaitingFor = $"its disk: {_logged.Vote}";
    }

    private void OnEpoch(IControlMessage request)
    {
        if (OwnRing is not { } ring || IsFromEarlierRelease(request)) return;
        // A node that has lost its vote does not know what it has promised. A node whose ring is not on disk must keep its vote on that
        // ring, which a vote on the next one would replace.
        if ((_disk.Directory.IsVoteLost ? "its previous vote was lost to a corrupt file" : _disk.Ring.Failure) is { } obstacle)
        {
            Abstain(obstacle);
            return;
        }

        var epoch = ring.Document.Epoch + 1;
        _next ??= new EpochVote(_node.Self, epoch, _disk.Directory.ReadVote(epoch));
        var response = DeltaVotes.AsVoter(_next, request, ring, out var isChanged);
        if (isChanged && TryStoreVote(_next.Acceptor, _next.Epoch) is { } failure) Abstain(failure);
        else if (response is not null) Sender.Tell(response);
        // The proposer has a newer ring, which this node must fetch before it can vote. The proposer will retry.
        else Poll(Sender.Path.Address);
    }

    /// <summary>To the members of an earlier release, a held node looks like one that is down.</summary>
    private bool IsFromEarlierRelease(IControlMessage request)
    {
        Ballot? ballot = request switch
        {
            EpochPrepare prepare => prepare.Prepare.Ballot,
            EpochAccept accept => accept.Accept.Ballot,
            _ => null,
        };
        if (_node.Hold.Ring is null || ballot is not { Proposer: var proposer }) return false;
        return _node.Hold.RunningVersionOf(new ReplicaId(proposer)) is not >= ClusterVersions.Minimum;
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

    private void OnRing(EncodedRing encoded, string source)
    {
        var document = encoded.Document;
        if (_node.VotingRing?.Epoch >= document.Epoch) return;
        if (_outdated?.Offer(document) == false) return;
        // Nodes that were left out of the finalization have forced this ring.
        if (_node.Ring is not null && UpgradeHold.Applies(document)) return;
        _outdated = null;
        if (NodeFeatures.Obstacle(document, _node.Settings.Security) is { } obstacle)
        {
            _log.Error("{0} (ring received from {1})", obstacle, source);
            _life.Refuse(obstacle);
            return;
        }

        // Indexing a large ring is slow, and a spare learns the same one from every poll.
        var ring = _ringOfOthers is { } known && ReferenceEquals(known.Document, document) ? known : new Ring(document);
        if (ring.MemberOf(_node.Self) is null)
        {
            if (OwnRing is null) _rings.Use(encoded);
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

        if (UpgradeHold.Applies(document))
        {
            _rings.Use(encoded);
            _life.Hold(ring);
            // No other actor may see a held ring.
            Context.ActorSelection(RingChangesActor.Path).Tell(new RingChanged(ring));
            return;
        }

        _log.Info(
            "Using ring {0} of cluster {1} with {2} members, received from {3}",
            document.Epoch, document.ClusterId, ring.Members.Count(), source);
        Publish(ring, encoded);
    }

    private void ScheduleSave()
    {
        if (!Timers.IsTimerActive(nameof(RetrySave)))
            Timers.StartPeriodicTimer(nameof(RetrySave), new RetrySave(), _node.Settings.Disks.LookInterval);
    }

    private void OnRetrySave()
    {
        if (_disk.Ring.Unsaved is not { } unsaved) Timers.Cancel(nameof(RetrySave));
        else if (OwnRing is null) OnRing(EncodedRing.Encode(unsaved), "another member");
        else if (_disk.Ring.TrySave(unsaved)) _log.Info("Stored ring {0}", unsaved.Epoch);
    }

    private void OnRingOfOthers(Ring ring, string source)
    {
        var name = _node.Settings.Name;
        if (_ringOfOthers is null && OwnClusterId is null && _seeds.Count == 0)
        {
            _log.Warning(
                "Not founding a cluster, because the cluster {0} has called this address and expects a member named '{1}'. To found a " +
                "separate cluster, give this node another name and an empty data directory", ring.Document.ClusterId, name);
        }

        _ringOfOthers = ring;
        _life.WaitingFor = $"a place in the ring: this node is not a member of cluster {ring.Document.ClusterId} (reported by {source})"
            + (ring.HasLeft(name) ? $"; '{name}' has left the ring, and can rejoin only with 'akkakv cluster join'" : "");
        if (UpgradeHold.Applies(ring.Document))
        {
            _life.WaitingFor = $"the cluster {ring.Document.ClusterId} to be upgraded to version "
                + $"{ClusterVersions.NameOf(ClusterVersions.Minimum)} and finalized, because this release cannot join an older one";
        }

        if (ring.StateOf(_node.Self) is { } state)
        {
            var fate = state == RingMemberState.Lost ? "declared lost" : "removed from the ring";
            _life.Retire(
                $"replica {_node.Self} was {fate} (epoch {ring.Epoch} of cluster {ring.Document.ClusterId})",
                startsAgain: !_disk.Identity.IsConfirmed);
        }
        else if (_node.Ring is null && !Sender.IsNobody())
        {
            RequestJoin(Sender.Path.Address);
        }
    }

    private void Publish(Ring ring, EncodedRing encoded)
    {
        _rings.Use(encoded);
        if (_node.Ring is null) _life.BeginRingDelivery();
        if (!_hasCheckedSettings) CheckSettings(ring);
        _life.Use(ring);
        Context.Parent.Tell(new RingChanged(ring));
    }

    /// <summary>Warns about settings that have no effect, because the ring takes precedence.</summary>
    private void CheckSettings(Ring ring)
    {
        _hasCheckedSettings = true;
        if (ring.MemberOf(_node.Self) is not { State: RingMemberState.Member } member) return;
        foreach (var mismatch in PlacementMismatch.Of(_life.Card(), member)) _log.Warning("{0}", mismatch);
    }
}

/// <summary>A member of some ring has sent a heartbeat to this node, which has no ring.</summary>
/// <param name="Caller">The member's address.</param>
internal sealed record MemberCalled(Address Caller) : INoSerializationVerificationNeeded;

/// <summary>Tells the local proposer that this node cannot vote.</summary>
/// <param name="Reason">The reason, as a clause.</param>
internal sealed record VoteWithheld(string Reason) : INoSerializationVerificationNeeded;
