using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Brings one write, which has its dot, to all owners of the key. An owner that cannot be reached, refuses or is late is replaced by a stand-in,
/// the next node of the preference list, which stores the write with a hint for the owner. If no stand-in is left or the time is up, the
/// coordinator stores the hint.
/// </summary>
/// <remarks>
/// <para>The client is answered when W places are filled. Afterwards replication goes on until each owner has the write or a durable hint for it
/// exists (<see cref="IsSettled"/>). Usually all owners acknowledge, which costs nothing beyond the tally.</para>
/// <para>An owner known to be unreachable is replaced at once. An owner that is late is replaced only while W is not reached: a slow node that
/// does get its writes needs no hints (scylladb#4191). If it acknowledges after all, the hint is withdrawn.</para>
/// <para>If the coordinator does not own the key, it fills the place of one owner itself: the first that must be replaced. Its copy is stored
/// with hints for all owners from the beginning.</para>
/// <para>The bit sets below have one bit for each place in <see cref="_owners"/>.</para>
/// </remarks>
internal sealed class Replication
{
    private readonly Coordinator _coordinator;
    private readonly Operation _operation;
    private readonly Ring _ring;
    private readonly int _partition;
    private readonly ReadOnlyMemory<byte> _key;

    /// <summary>The owners before and after a move.</summary>
    private readonly ImmutableArray<ReplicaId> _owners;
    private readonly QuorumRequirement _requirement;
    private readonly bool _isStrict;
    private readonly WriteTally _quorum;

    /// <summary>Owners that could be reached when the write began, as far as this node knew.</summary>
    private readonly ulong _reachable;

    /// <summary>Owners that were asked and have not answered.</summary>
    private ulong _awaited;

    /// <summary>Owners that have the write or for which a durable hint exists.</summary>
    private ulong _safe;

    /// <summary>Owners that have acknowledged the write.</summary>
    private ulong _acknowledged;

    /// <summary>Places that are filled: the owner has the write, or a stand-in holds it.</summary>
    private ulong _filled;

    /// <summary>Owners for which the own replica stores a hint in the same batch as the write.</summary>
    private ulong _hintedByMint;

    /// <summary>Owners for which the own replica was asked to store a hint and has not refused.</summary>
    private ulong _hintedHere;

    private List<Fallback>? _fallbacks;
    private List<(ulong Number, ulong Owners)>? _hintRequests;
    private Record? _record;
    private ReplicaStore? _store;
    private ulong? _hash;
    private long _sentAt;
    private bool _isOwnReplicaLost;

    /// <summary>The place that this coordinator fills without being an owner, -1 for none; and whether its copy is synced.</summary>
    private int _ownPlace = -1;
    private bool _isOwnCopySynced;

    public Replication(Coordinator coordinator, Operation operation, Ring ring, int partition, ReadOnlyMemory<byte> key, QuorumRequirement requirement, bool isStrict)
    {
        _coordinator = coordinator;
        _operation = operation;
        _ring = ring;
        _partition = partition;
        _key = key;
        _owners = ring.WriterIdsOf(partition);
        _requirement = requirement;
        _isStrict = isStrict;
        _quorum = new WriteTally(_owners, requirement);
        for (var place = 0; place < _owners.Length; place++)
        {
            if (coordinator.Environment.IsReachable(_owners[place])) _reachable |= Bit(place);
        }
    }

    /// <summary>True if the nodes that get the write are to report versions that it has not seen.</summary>
    public bool AsksForUnseen { get; init; }

    /// <summary>A node that stores the write, with a hint, for the owner at a place.</summary>
    private sealed class Fallback(ReplicaId node, int place, long askedAt)
    {
        public ReplicaId Node => node;

        public int Place => place;

        public long AskedAt => askedAt;

        public bool IsWaitedFor { get; set; } = true;
    }

    /// <summary>True once W places are filled.</summary>
    public bool IsEnough => _quorum.IsEnough;

    /// <summary>
    /// True while W is reached only with stand-ins and an owner has still to answer: it may hold versions that the write has not seen, and
    /// stand-ins know nothing of older writes.
    /// </summary>
    /// <param name="milliseconds">How long after the write was sent to wait for such an owner.</param>
    public bool MayMeetUnseen(long milliseconds) =>
        AsksForUnseen && _awaited != 0 && _fallbacks is not null && _coordinator.Now - _sentAt < milliseconds
        && !IsMetByOwners;

    /// <summary>True once owners alone, without stand-ins, satisfy the consistency level.</summary>
    public bool IsMetByOwners => _requirement.Groups.All(group => group.Count(owner => (_acknowledged & Bit(_owners.IndexOf(owner))) != 0) >= group.Required);

    /// <summary>True once W places can no longer be filled.</summary>
    public bool IsImpossible => _quorum.IsImpossible;

    /// <summary>True once each owner has the write, or a durable hint exists for it, or no node is left to store one.</summary>
    public bool IsSettled => _safe == All;

    /// <summary>True once the write is settled and no owner has still to answer, whose hint would then be withdrawn.</summary>
    public bool IsDone => IsSettled && _awaited == 0;

    /// <summary>The group of owners that lacks most acknowledgements.</summary>
    public GroupCount Weakest => _quorum.Weakest;

    /// <summary>The nodes that have the write on disk and count towards W.</summary>
    public IEnumerable<ReplicaId> Durable => _quorum.Durable;

    private ReplicaId Self => _coordinator.Environment.Self;

    private ulong All => _owners.Length == 64 ? ulong.MaxValue : Bit(_owners.Length) - 1;

    private bool IsOwner => _owners.Contains(Self);

    private static ulong Bit(int place) => 1UL << place;

    /// <summary>What to answer if too few nodes of the preference list can be reached to fill W places; null if there are enough.</summary>
    public NotEnoughReplicas? Shortfall()
    {
        if (_reachable == All && IsOwner && _requirement.CanBeMet) return null;
        return _requirement.Unreachable(IsReachable) is not { } lacking ? null : _isStrict ? lacking : ShortfallWithFallbacks();
    }

    private NotEnoughReplicas? ShortfallWithFallbacks()
    {
        var left = (IsOwner ? 0 : 1) + _ring.FallbacksOf(_partition, DataCenterOf(Self)).Count(member =>
            member.ReplicaId != Self && _coordinator.Environment.IsReachable(member.ReplicaId));
        List<ReplicaId> filled = [];
        for (var place = 0; place < _owners.Length && filled.Count < left; place++)
        {
            var owner = _owners[place];
            if (!IsReachable(owner) && _requirement.Groups.Any(group => group.Owners.Contains(owner) && group.Count(Counts) < group.Required))
                filled.Add(owner);
        }

        return _requirement.Unreachable(Counts);

        bool Counts(ReplicaId owner) => IsReachable(owner) || filled.Contains(owner);
    }

    /// <summary>
    /// Owners for which the own replica stores a hint in the same batch as the write: those that are unreachable and that no stand-in can
    /// replace; all of them if this node is no owner.
    /// </summary>
    public IReadOnlyList<ReplicaId> HintsWithMint()
    {
        if (IsOwner && (_reachable & All) == All) return [];
        List<ReplicaId> targets = [];
        for (var place = 0; place < _owners.Length; place++)
        {
            if (IsOwner && (IsReachable(_owners[place]) || NextFallback(place) is not null)) continue;
            if (_owners[place] == Self) continue;
            _hintedByMint |= Bit(place);
            targets.Add(_owners[place]);
        }

        return targets;
    }

    /// <summary>Sends the write, which has its dot, to the other owners. The own replica syncs it meanwhile.</summary>
    /// <param name="minted">The record with its dot.</param>
    /// <param name="isAgain">True if the record was sent before, under an older ring: then the own replica is asked as well.</param>
    public void Begin(Minted minted, bool isAgain)
    {
        _sentAt = _coordinator.Now;
        _store = new ReplicaStore(_key, minted.Encoded) { PurgeNumber = minted.PurgeNumber, AsksForUnseen = AsksForUnseen };
        _record = minted.Record;
        for (var place = 0; place < _owners.Length; place++)
        {
            if (_owners[place] == Self)
            {
                _awaited |= Bit(place);
                if (isAgain) Ask(Self, _store);
            }
            else if (IsReachable(_owners[place]))
            {
                _awaited |= Bit(place);
                Ask(_owners[place], _store);
            }
        }

        for (var place = 0; place < _owners.Length; place++)
        {
            if ((_awaited & Bit(place)) == 0) Replace(place);
        }

        // The owners have changed, so the hints beside this node's copy must be for the new ones.
        if (isAgain && !IsOwner) Ask(Self, new KeepHints(_store, HintsWithMint()));
    }

    /// <summary>Sends a node that refused the write because of a purge the record that this node holds now, and goes on waiting for it.</summary>
    public void SendAgain(ReplicaId to, ReplicaStore store)
    {
        var target = _fallbacks?.FindLast(fallback => fallback.Node == to) is { } fallback && !_owners.Contains(to) ? _owners[fallback.Place] : default;
        Ask(to, store with { HintFor = target, AsksForUnseen = AsksForUnseen });
    }

    public void Answer(ulong number, ReplicaId from, ReplicaReply reply)
    {
        var isStored = reply is ReplicaStored;
        if (_hintRequests is not null && HintRequestOf(number) is var asked and >= 0)
        {
            if (isStored) _safe |= _hintRequests[asked].Owners;
            else _hintedHere &= ~_hintRequests[asked].Owners;
            _hintRequests.RemoveAt(asked);
        }
        else if (_owners.IndexOf(from) is var place and >= 0)
        {
            if (isStored) Acknowledged(place);
            else Lost(place);
        }
        else if (from == Self)
        {
            if (isStored) OwnCopySynced();
            else OwnCopyLost();
        }
        else if (FallbackAt(from) is { } fallback)
        {
            Answered(fallback, isStored);
        }
    }

    /// <summary>While W is not reached, replaces one owner, or one stand-in, whose answer is late.</summary>
    /// <param name="milliseconds">How long after it was asked an answer is late.</param>
    public void Late(long milliseconds)
    {
        var now = _coordinator.Now;
        if (_isStrict || now - _sentAt < milliseconds) return;
        for (var place = 0; place < _owners.Length; place++)
        {
            if ((_filled & Bit(place)) != 0 || _owners[place] == Self) continue;
            if (_fallbacks?.FindLast(fallback => fallback.Place == place && fallback.IsWaitedFor) is { } waited)
            {
                if (now - waited.AskedAt < milliseconds) continue;
                waited.IsWaitedFor = false;
            }

            if (!CanFillItself(place) && NextFallback(place) is null) continue;
            Replace(place);
            return;
        }
    }

    /// <summary>The time is up: the own replica stores hints for all owners that have not acknowledged.</summary>
    public void KeepHints() => KeepHints(All & ~_safe & ~_hintedHere);

    private int HintRequestOf(ulong number) => _hintRequests!.FindIndex(ask => ask.Number == number);

    private Fallback? FallbackAt(ReplicaId node) => _fallbacks?.Find(fallback => fallback.Node == node);

    private bool IsReachable(ReplicaId owner) => (_reachable & Bit(_owners.IndexOf(owner))) != 0;

    private string DataCenterOf(ReplicaId replica) => _ring.DataCenterOf(replica);

    private void Acknowledged(int place)
    {
        _awaited &= ~Bit(place);
        _acknowledged |= Bit(place);
        _safe |= Bit(place);
        _filled |= Bit(place);
        _quorum.Acknowledged(_owners[place]);
        if (_owners[place] == Self)
        {
            _safe |= _hintedByMint;
            return;
        }

        // The owner was slow, and nodes hold hints for it that it does not need.
        if (((_hintedByMint | _hintedHere) & Bit(place)) != 0) Withdraw(Self, place);
        if (_fallbacks is null) return;
        foreach (var fallback in _fallbacks)
        {
            if (fallback.Place == place) Withdraw(fallback.Node, place);
        }
    }

    private void Lost(int place)
    {
        _awaited &= ~Bit(place);
        if (_owners[place] == Self) OwnCopyLost();
        Replace(place);
    }

    /// <summary>This coordinator does not own the key; its copy is synced, with hints for all owners.</summary>
    private void OwnCopySynced()
    {
        _safe |= _hintedByMint;
        _isOwnCopySynced = true;
        FillOwnPlace();
    }

    private void FillOwnPlace()
    {
        if (!_isOwnCopySynced || _ownPlace < 0) return;
        _filled |= Bit(_ownPlace);
        _quorum.Acknowledged(Self, _owners[_ownPlace]);
    }

    /// <summary>The own replica stores neither the write nor hints.</summary>
    private void OwnCopyLost()
    {
        _isOwnReplicaLost = true;
        var lost = (_hintedByMint | _hintedHere) & ~_safe;
        _hintedByMint = 0;
        for (var place = 0; place < _owners.Length; place++)
        {
            if ((lost & Bit(place)) != 0 && (_awaited & Bit(place)) == 0) Replace(place);
        }
    }

    private void Answered(Fallback fallback, bool isStored)
    {
        fallback.IsWaitedFor = false;
        if (!isStored)
        {
            if ((_awaited & Bit(fallback.Place)) == 0 || !_operation.IsAnswered) Replace(fallback.Place);
            return;
        }

        _safe |= Bit(fallback.Place);
        _filled |= Bit(fallback.Place);
        if (!_isStrict) _quorum.Acknowledged(fallback.Node, _owners[fallback.Place]);
    }

    /// <summary>Lets the next node of the preference list hold the write for an owner or, if there is none, lets the own replica store a hint.</summary>
    private void Replace(int place)
    {
        var bit = Bit(place);
        if ((_filled & bit) != 0 || (_operation.IsAnswered && (_safe & bit) != 0)) return;
        if (CanFillItself(place))
        {
            _ownPlace = place;
            FillOwnPlace();
            return;
        }

        if (_fallbacks?.Exists(fallback => fallback.Place == place && fallback.IsWaitedFor) == true) return;
        if (NextFallback(place) is { } node)
        {
            (_fallbacks ??= []).Add(new Fallback(node, place, _coordinator.Now));
            Ask(node, _store! with { HintFor = _owners[place] });
            return;
        }

        if ((_awaited & bit) != 0) return;
        _quorum.Failed(_owners[place]);
        if ((_hintedByMint & bit) == 0) KeepHints(bit & ~_hintedHere);
    }

    /// <summary>
    /// True if a coordinator that is no owner fills this place, or may fill it because it fills none yet and the consistency level counts it.
    /// </summary>
    private bool CanFillItself(int place) =>
        !IsOwner && !_isStrict && !_isOwnReplicaLost && (_ownPlace < 0 || _ownPlace == place)
        && _requirement.Groups.Any(group => group.Owners.Contains(_owners[place]));

    private void KeepHints(ulong owners)
    {
        if (owners == 0) return;
        _hintedHere |= owners;
        List<ReplicaId> targets = [];
        for (var place = 0; place < _owners.Length; place++)
        {
            if ((owners & Bit(place)) != 0 && _owners[place] != Self) targets.Add(_owners[place]);
        }

        if (_isOwnReplicaLost || _store is null || targets.Count == 0)
        {
            // No node is left to store hints; anti-entropy will find the owners that lack the write.
            _coordinator.Environment.Meters.HintsNotKept.Add(targets.Count);
            _safe |= owners;
            return;
        }

        (_hintRequests ??= []).Add((Ask(Self, new KeepHints(_store, targets)), owners));
    }

    /// <summary>
    /// The next node of the preference list that can hold the write for an owner: one in the owner's data centre, or in any while W needs the place.
    /// </summary>
    private ReplicaId? NextFallback(int place)
    {
        if (_isStrict) return null;
        var near = DataCenterOf(_owners[place]);
        var isNeeded = !_operation.IsAnswered && _requirement.Groups.Any(group => group.Owners.Contains(_owners[place]));
        foreach (var member in _ring.FallbacksOf(_partition, near))
        {
            var node = member.ReplicaId;
            if (node == Self || (!isNeeded && _ring.DataCenterOf(member) != near)) continue;
            if (_fallbacks?.Exists(fallback => fallback.Node == node) != true && _coordinator.Environment.IsReachable(node)) return node;
        }

        return null;
    }

    /// <summary>Asks with a longer deadline than the client's: a copy that arrives late is still wanted.</summary>
    private ulong Ask(ReplicaId replica, ReplicaRequest request) => _coordinator.Ask(
        _operation, replica, request, Math.Max(_operation.Deadline, _coordinator.Now + _coordinator.Environment.HintAfterMilliseconds));

    private void Withdraw(ReplicaId holder, int place)
    {
        _hash ??= _record!.Hash(_key.Span);
        _coordinator.Tell(holder, new HintSettled(_key, _owners[place], _hash.Value), _operation.RingEpoch);
    }
}
