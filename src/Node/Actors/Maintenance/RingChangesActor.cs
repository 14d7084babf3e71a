using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/changes</c>: proposes ring changes, which the members decide by vote. It proposes the changes requested on this node
/// and, while this node leads the partition moves, their next steps.
/// </summary>
/// <remarks>
/// <para>Any node may propose at any time, because the votes decide exactly one ring per epoch (<see cref="EpochProposer"/>). Competing
/// proposers only delay each other. To avoid that, one node leads the moves: the first reachable member in the ring's list that can vote
/// (<see cref="MoveLeadership"/>). This needs neither a cluster singleton nor Akka membership.</para>
/// <code>
/// RingProposal    a change                       -> completes the proposal's task once the change is decided
/// RingForced      a ring forced by an operator   -> the other members
/// EpochPromise, EpochAccepted, EpochReject       the votes; EpochPromiseDelta and DeltaRejected go through DeltaVotes
/// VoteWithheld    from the local ring keeper     -> fails the change
/// RingDecided     from a voter with a newer ring -> the local ring keeper; likewise RingDecidedHash
/// RingChanged     ends the attempt; starts the next change, or retries this one against the new ring
/// MoveReportQuery                                -> this node's MoveReport
/// MoveReport      a member's progress with the moves
/// JoinRequest     from a node outside the ring   -> proposes its join, unless that needs an operator
/// Step            restarts an attempt that has timed out; proposes the next step of the moves
/// </code>
/// <para>Bounds: one attempt at a time, and <see cref="QueueLimit"/> queued changes. Each times out after <see cref="ChangeTimeout"/>, or
/// later for a large ring.</para>
/// </remarks>
internal sealed class RingChangesActor : ReceiveActor, IWithTimers
{
    public const string Path = "/user/akkakv/changes";

    private const int QueueLimit = 64;

    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(15);

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly NodeMoves _moves;
    private readonly RepairLog _repairs;
    private readonly LeaveDrain _drain;
    private readonly WatchHandle _watches;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Queue<(RingProposal Proposal, long Deadline)> _waiting = new();
    private readonly MoveReports _reports = new();
    private readonly MoveLeadership _leadership = new();
    private readonly StepPacing _pacing = new();
    private EpochProposer? _attempt;

    /// <summary>The ring that the latest attempt replaces. Its members are the voters.</summary>
    private RingDocument? _replaced;

    /// <summary>The ring that the latest attempt proposes, encoded.</summary>
    private byte[] _proposed = [];
    private ulong _round;

    /// <summary>True once this node's own vote is on disk, and the other members have been asked for theirs.</summary>
    private bool _isPrepared;
    private long _attemptEnds;
    private bool _isStepping;

    /// <summary>True if the current ring has fewer replicas of some partitions than it could have.</summary>
    private bool _lacksReplicas;

    public RingChangesActor(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeMoves moves, RepairLog repairs, LeaveDrain drain, WatchHandle watches)
    {
        _watches = watches;
        _node = node;
        _disk = disk;
        _peers = peers;
        _moves = moves;
        _repairs = repairs;
        _drain = drain;
        Receive<RingProposal>(OnProposal);
        Receive<EpochPromise>(OnVote);
        Receive<EpochAccepted>(OnVote);
        Receive<EpochReject>(OnVote);
        Receive<EpochPromiseDelta>(OnDeltaVote);
        Receive<DeltaRejected>(OnDeltaVote);
        Receive<VoteWithheld>(OnVoteWithheld);
        Receive<RingDecided>(decided => Keeper(Context.Self.Path.Address).Tell(decided));
        Receive<RingDecidedHash>(decided => Keeper(Context.Self.Path.Address).Tell(decided, Sender));
        Receive<RingForced>(forced => OnForced(forced.Ring));
        Receive<RingChanged>(changed => OnRing(changed.Ring));
        Receive<MoveReportQuery>(_ =>
        {
            _leadership.ExpectLeader(Now);
            if (_node.Hold.Ring is null) Sender.Tell(OwnReport());
        });
        Receive<MoveReport>(report => _reports.Take(report, Now));
        Receive<JoinRequest>(request => OnJoin(request.Card));
        Receive<Step>(_ => OnStep());
        Receive<Stepped>(_ => _isStepping = false);
    }

    private sealed class Step : INoSerializationVerificationNeeded;

    private sealed class Stepped : INoSerializationVerificationNeeded;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeMoves moves, RepairLog repairs, LeaveDrain drain, WatchHandle watches) =>
        Akka.Actor.Props.Create(() => new RingChangesActor(node, disk, peers, moves, repairs, drain, watches));

    /// <inheritdoc/>
    protected override void PreStart() => StartSteps();

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var (proposal, _) in _waiting) proposal.Decided.TrySetException(new RingChangeException("The node is stopping."));
    }

    private void OnProposal(RingProposal proposal)
    {
        if (_waiting.Count >= QueueLimit)
        {
            proposal.Decided.TrySetException(new RingChangeException("Too many ring changes are queued. Try again later."));
            return;
        }

        var timeout = ChangeTimeout + (_node.VotingRing is { } ring ? ExtraTimeFor(ring) : TimeSpan.Zero);
        _waiting.Enqueue((proposal, Now + (long)timeout.TotalMilliseconds));
        StartSteps();
        if (_waiting.Count == 1) Begin();
    }

    /// <summary>Starts the timer. It stops itself once no change is queued and the ring is settled.</summary>
    private void StartSteps()
    {
        if (Timers.IsTimerActive(nameof(Step))) return;
        _leadership.ExpectLeader(Now);
        Timers.StartPeriodicTimer(nameof(Step), new Step(), StepInterval);
    }

    /// <summary>Starts an attempt for the first queued change that is valid and still needed, and completes the ones before it.</summary>
    private void Begin()
    {
        _attempt = null;
        while (_waiting.TryPeek(out var first) && _attempt is null)
        {
            var decided = first.Proposal.Decided;
            if (_node.VotingRing is not { } ring || ring.MemberOf(_node.Self) is null)
            {
                decided.TrySetException(new RingChangeException("This node has no ring, or is not a member of it."));
            }
            else if (_disk.Ring.Failure is { } failure)
            {
                decided.TrySetException(new RingChangeException(
                    $"{_node.Settings.Name} cannot confirm the change, because {failure}. Check its disk, and repeat the change on " +
                    "another node."));
            }
            else if (Now >= first.Deadline)
            {
                var (total, reached) = (ring.Members.Count(), ring.Members.Count(member => _peers.IsReachable(member.ReplicaId)));
                decided.TrySetException(new RingChangeException(
                    $"The change was not decided within {(ChangeTimeout + ExtraTimeFor(ring)).TotalSeconds:0} s: it needs " +
                    $"{total / 2 + 1} of the ring's {total} members, and this node can reach {reached}. It may still be decided later. " +
                    "If the other members are permanently lost, see 'akkakv cluster recover'."));
            }
            else
            {
                try
                {
                    if (first.Proposal.Change(ring.Document) is { } desired)
                    {
                        _peers.Features.Check(ring.Document, desired);
                        Attempt(ring, Encode(desired));
                        return;
                    }

                    decided.TrySetResult(ring.Document);
                }
                catch (Exception e)
                {
                    decided.TrySetException(
                        e is RingChangeException ? e : new RingChangeException($"The ring change failed: {e.Message}"));
                }
            }

            _waiting.Dequeue();
        }
    }

    private static byte[] Encode(RingDocument proposed) => RingCodec.Encode(proposed.Needing(PreviousRelease.UnevenOwners));

    /// <summary>Extra time to wait for votes on a large ring, which each member must decode and write to disk.</summary>
    private static TimeSpan ExtraTimeFor(Ring ring) => TimeSpan.FromMilliseconds(ring.Document.Partitions.Length / 8.0);

    private void Attempt(Ring ring, byte[] proposed)
    {
        // Reusing a ballot could decide two rings. The local vote on disk covers every ballot that this node has started.
        _round = Math.Max(_round, _disk.Directory.ReadVote(ring.Epoch + 1).Promised.Round) + 1;
        (_replaced, _proposed) = (ring.Document, proposed);
        _attempt = new EpochProposer(ring.Document, proposed, new Ballot(_round, _node.Self.Value));
        // Randomize the timeout so that competing proposers do not keep preempting each other.
        var limit = (AttemptTimeout + ExtraTimeFor(ring)).TotalMilliseconds;
        _attemptEnds = Now + (long)(limit * (0.5 + Random.Shared.NextDouble()));
        _isPrepared = false;
        // This node votes first, so that the ballot is on its disk before any other node sees it.
        Keeper(Context.Self.Path.Address).Tell(_attempt.Begin());
    }

    private void OnVote(IControlMessage vote)
    {
        if (_attempt is not { } attempt || _replaced is not { } replaced) return;
        if (!_isPrepared && vote is EpochPromise own && own.Promise.Replica == _node.Self.Value && own.Promise.Ballot == attempt.Ballot)
        {
            _isPrepared = true;
            Send(replaced.Members, attempt.Begin());
        }

        switch (attempt.Handle(vote))
        {
            case RingDecided decided:
                Keeper(Context.Self.Path.Address).Tell(decided);
                Send(replaced.Members, DeltaVotes.Shorten(decided, attempt.Replaced));
                var voters = replaced.Members.Where(member => member.IsPresent).Select(member => member.ReplicaId);
                Send(RingCodec.Decode(decided.Ring).Members.ExceptBy(voters, member => member.ReplicaId), decided);
                break;
            case { } next:
                Keeper(Context.Self.Path.Address).Tell(next);
                Send(replaced.Members, DeltaVotes.Shorten(next, attempt.Replaced));
                break;
        }

        if (attempt.Beaten is { } beaten) _round = Math.Max(_round, beaten.Round);
    }

    private void OnDeltaVote(IControlMessage response)
    {
        if (_attempt is not { } attempt) return;
        if (DeltaVotes.AsProposer(attempt, response, out var reply) is { } vote) OnVote(vote);
        if (reply is not null) Sender.Tell(reply);
    }

    private void OnVoteWithheld(VoteWithheld withheld)
    {
        _leadership.StepDown(Now);
        // Once the other members have been asked, they can decide the change without this node.
        if (_attempt is null || _isPrepared) return;
        _waiting.Dequeue().Proposal.Decided.TrySetException(new RingChangeException(
            $"{_node.Settings.Name} cannot propose the change, because {withheld.Reason}. Check its disk, and repeat the change on " +
            "another node."));
        Begin();
    }

    private void OnRing(Ring ring)
    {
        StartSteps();
        _reports.Use(ring.Document);
        _pacing.OnRing(ring.PartitionsIn(MovePhase.Pending) > 0, Now);
        _lacksReplicas = !RingCopies.IsComplete(ring.Document) || RingCopies.Lowered(ring.Document) is not null;
        if (_attempt is null || ring.Epoch < _attempt.Epoch) return;
        // Each epoch has one ring. If it is not the one proposed here, another proposer won, and this change is retried.
        // A change succeeds only if its ring is on this node's disk. Otherwise a restart of all nodes could undo it.
        if (_disk.Ring.Failure is null && _waiting.TryPeek(out var first)
            && RingCodec.Encode(ring.Document).AsSpan().SequenceEqual(_proposed))
        {
            first.Proposal.Decided.TrySetResult(ring.Document);
            _waiting.Dequeue();
        }

        Begin();
    }

    private void OnForced(RingDocument ring)
    {
        _log.Warning("Ring {0} was forced by an operator without a vote of the members", ring.Epoch);
        var forced = new RingDecided(Encode(ring));
        Keeper(Context.Self.Path.Address).Tell(forced);
        Send(ring.Members, forced);
    }

    private void OnStep()
    {
        if (_attempt is not null && Now >= _attemptEnds) Begin();
        else if (_attempt is null && _waiting.Count > 0) Begin();
        if (_node.Ring is not { } ring || (!_lacksReplicas && !IsUnsettled(ring.Document)))
        {
            if (_attempt is null && _waiting.Count == 0) Timers.Cancel(nameof(Step));
            return;
        }

        if (!LeadsMoves(ring) || !_pacing.IsDue(Now + (long)StepInterval.TotalMilliseconds)) return;
        _reports.Take(OwnReport(), Now);
        if (_pacing.TryBeginPoll(ring.Members.Count(), Now)) PollMembers(ring);
        // The polls resume one interval before the pause ends, so that the step uses their reports.
        if (_isStepping || !_pacing.IsDue(Now) || Next(ring.Document) is null) return;

        _isStepping = true;
        var self = Self;
        var decided = new TaskCompletionSource<RingDocument>(TaskCreationOptions.RunContinuationsAsynchronously);
        OnProposal(new RingProposal(Next, decided));
        decided.Task.ContinueWith(_ => self.Tell(new Stepped()), TaskScheduler.Default);
    }

    private void PollMembers(Ring ring)
    {
        foreach (var member in ring.Members.Where(member => member.ReplicaId != _node.Self))
            Context.ActorSelection(new RootActorPath(AddressOf(member)) + Path).Tell(new MoveReportQuery(ring.Epoch));
    }

    /// <summary>
    /// The ring after the next step of the moves. If there is no such step, the ring that restores a replica count lowered by the first
    /// release's recovery. Null if neither applies.
    /// </summary>
    private RingDocument? Next(RingDocument ring) =>
        _reports.Next(ring) ?? (RingCopies.Lowered(ring) is { } edit ? RingChange.Apply(ring, [edit]) : null);

    private MoveReport OwnReport()
    {
        var report = _moves.Report(_node.Self, _disk.AppliedRing.Epoch, _node.Ring, _disk.Hints, _repairs.IsComparedSince);
        report = ChangeLogDelays.Apply(report, _node.Ring?.LeaveStageOf(_node.Self), _disk.Changes.DelaysJoin, _watches.HasHandedOver);
        return _drain.IsPending ? report with { HoldsOnlyItsOwn = false } : report;
    }

    /// <summary>True while partitions move, members join or leave, or rules change, so that a next step may be due.</summary>
    private static bool IsUnsettled(RingDocument ring) => RingMoves.AreUnfinished(ring) || RuleChange.PendingPrefixes(ring).Any();

    private bool MayPropose => _disk.Ring.Failure is null && !_leadership.HasSteppedDown(Now);

    private bool LeadsMoves(Ring ring) => MayPropose && _leadership.IsDue(
        ring.Members.TakeWhile(member => member.ReplicaId != _node.Self).Count(member => _peers.IsReachable(member.ReplicaId)), Now);

    private void OnJoin(MemberCard card)
    {
        _peers.Waiting.Note(card);
        if (!MayPropose) return;
        if (_node.Ring is not { } ring || ring.StateOf(new ReplicaId(card.Replica)) is not null || _waiting.Count > 0) return;
        var joinsAtOnce = _node.Settings.Cluster.AutoCommit && !ring.HasLeft(card.Name)
            && !NodeProviders.AdmitsNode(_node.Settings.Autoscale, card.Name);
        // A node that has lost its disk replaces its old replica without an operator.
        var edit = (RingEdit?)Successor.EditFor(ring, card, IsConnected) ?? (joinsAtOnce ? new JoinEdit(card) : null);
        if (edit is null) return;
        _log.Info("Join request from the node at {0}:{1}: {2}", card.Host, card.Port, edit.Text);
        var decided = new TaskCompletionSource<RingDocument>(TaskCreationOptions.RunContinuationsAsynchronously);
        var log = _log;
        decided.Task.ContinueWith(
            failed => log.Warning("'{0}' could not join the ring: {1}", card.Name, failed.Exception!.GetBaseException().Message),
            CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        OnProposal(new RingProposal(
            before => before.Members.Any(member => member.ReplicaId.Value == card.Replica) ? null : RingChange.Apply(before, [edit]),
            decided));

        bool IsConnected(ReplicaId replica) => _peers.States.TryGetValue(replica, out var peer) && peer.IsOpen;
    }

    /// <summary>Sends a message to the ring keepers of the other members, once to each address.</summary>
    private void Send(IEnumerable<RingMember> members, IControlMessage message)
    {
        var others = members.Where(member => member.IsPresent && member.ReplicaId != _node.Self);
        foreach (var address in others.Select(AddressOf).Distinct()) Keeper(address).Tell(message);
    }

    private static ActorSelection Keeper(Address address) => Context.ActorSelection(new RootActorPath(address) + RingKeeperActor.Path);

    private Address AddressOf(RingMember member)
    {
        var (self, at) = (Cluster.Get(Context.System).SelfAddress, _peers.Addresses.Of(member));
        return new Address(self.Protocol, self.System, at.Host, at.Port);
    }
}
