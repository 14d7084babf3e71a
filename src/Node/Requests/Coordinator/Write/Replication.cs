using System.Collections.Immutable;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends one write to all owners (the key's N replicas), using a sloppy quorum and hinted handoff.</summary>
/// <remarks>
/// <para>Each owner has a slot, and the write succeeds when W slots are filled. If an owner is unreachable, rejects the write or is slow, a
/// fallback node (the next node in the preference list) fills its slot and stores a hint, so that the write is replayed to the owner later.
/// If no fallback node is left or time runs out, the local replica stores the hint, which does not fill the slot.</para>
/// <para>After the response, replication continues until every owner has the write or a durable hint
/// (<see cref="IsWrittenOrHinted"/>).</para>
/// <para>An unreachable owner is replaced at once. A slow owner is replaced only while the write is short of W, because a node that is
/// merely slow needs no hints (scylladb#4191). If it acknowledges later, its hint is withdrawn.</para>
/// <para>A coordinator that is not an owner acts as the fallback for the first owner that needs one. It stores its copy with hints for all
/// owners.</para>
/// <para>A write that relies on a fallback node may need one more slot than W (<see cref="ThirdCopies"/>).</para>
/// <para>For a conditional write, only owners count, and only those that <see cref="ConditionTally"/> accepts.</para>
/// <para>A write does not give up on an owner that has just joined (<see cref="StartingOwners"/>).</para>
/// <para>The bit masks have one bit per slot, in the order of <see cref="_owners"/>.</para>
/// </remarks>
internal sealed class Replication
{
    private readonly Coordinator _coordinator;
    private readonly Operation _operation;
    private readonly WriteTally _tally = new();
    private Ring _ring = null!;
    private int _partition;
    private ReadOnlyMemory<byte> _key;

    /// <summary>During a partition move, both the old and the new owners.</summary>
    private ImmutableArray<ReplicaId> _owners;
    private QuorumRequirement _requirement = null!;
    private bool _isStrict;

    /// <summary>True if no other data center may store the write in place of a local owner (<see cref="DataCenterScope"/>).</summary>
    private bool _staysLocal;

    /// <summary>True if the requirement includes a copy outside the coordinator's tiebreaker (<see cref="TiebreakerQuorums"/>).</summary>
    private bool _needsSecondCopy;

    /// <summary>True if replicas must report versions that the write does not supersede (<see cref="UnseenVersions"/>).</summary>
    private bool _collectsUnseen;

    /// <summary>The default unless the write has an exact condition.</summary>
    private ConditionLock? _lock;

    /// <summary>The write's ID if it keeps concurrent versions, whose values the owners probably hold; otherwise null.</summary>
    private WriteId? _siblingWrite;

    /// <summary>Owners that were reachable when replication was planned.</summary>
    private ulong _reachable;

    /// <summary>Owners with a request in flight.</summary>
    private ulong _pending;

    /// <summary>Owners that have the write or a durable hint, or whose hint no node can store.</summary>
    private ulong _writtenOrHinted;

    /// <summary>Owners that have acknowledged the write.</summary>
    private ulong _acknowledged;

    /// <summary>Slots whose owner or fallback node has the write.</summary>
    private ulong _filled;

    /// <summary>Owners whose hint the local replica stores in the same batch as the write.</summary>
    private ulong _hintedWithWrite;

    /// <summary>Owners whose hint the local replica stores in a separate request, unless that request has failed.</summary>
    private ulong _hintedLater;

    /// <summary>Starting owners that have neither the write nor a fallback node, and get the write again.</summary>
    private ulong _deferred;
    private long _resendAt;

    private List<Fallback>? _fallbacks;
    private List<(ulong Number, ulong Owners)>? _hintRequests;
    private ReplicaStore? _storeRequest;
    private ulong? _hash;

    /// <summary>The latest rejection by an owner.</summary>
    private (ReplicaId Owner, ReplicaRefusal Refusal)? _rejection;
    private long _sentAt;
    private bool _hasLocalWriteFailed;

    /// <summary>The slot that this coordinator fills as a fallback node, or -1.</summary>
    private int _localSlot = -1;
    private bool _isLocalCopyDurable;

    /// <summary>Creates an object that can run one replication after another for an operation.</summary>
    public Replication(Coordinator coordinator, Operation operation) => (_coordinator, _operation) = (coordinator, operation);

    /// <summary>A node that stores the write, with a hint, on behalf of a slot's owner.</summary>
    private sealed class Fallback(ReplicaId node, int slot, long sentAt)
    {
        /// <summary>True if the owner is in the coordinator's data center, and the node is not.</summary>
        public required bool IsRemote { get; init; }

        public ReplicaId Node => node;

        public int Slot => slot;

        public long SentAt => sentAt;

        public bool IsPending { get; set; } = true;
    }

    public QuorumRequirement Requirement => _requirement;

    /// <summary>True once enough slots are filled.</summary>
    public bool HasQuorum => _tally.HasQuorum && !LacksThirdCopy;

    /// <summary>
    /// True while the quorum depends on fallback nodes and an owner's response is pending. Only that owner can report earlier writes,
    /// because fallback nodes do not hold them.
    /// </summary>
    /// <param name="milliseconds">How long after sending the write to wait for such an owner.</param>
    public bool MayReportUnseen(long milliseconds) =>
        _collectsUnseen && _pending != 0 && _fallbacks is not null && _coordinator.Now - _sentAt < milliseconds
        && !IsMetByOwners;

    /// <summary>True once the owners satisfy the consistency level without fallback nodes.</summary>
    public bool IsMetByOwners => _tally.IsQuorum(_acknowledged);

    /// <summary>True if the write can be expected to succeed without a majority of the owners, and so to miss their retry marks.</summary>
    public bool MayLackMajority =>
        2 * BitOperations.PopCount(_reachable) <= _owners.Length
        || 2 * _requirement.Groups[0].Required <= _requirement.Groups[0].Owners.Length;

    /// <summary>True once enough slots can no longer be filled.</summary>
    public bool CannotReachQuorum => _tally.CannotReachQuorum || (!_tally.IsWaiting && _pending == 0 && LacksThirdCopy);

    /// <summary>True once each owner has the write or a durable hint, or no node is left to store its hint.</summary>
    public bool IsWrittenOrHinted => _writtenOrHinted == All;

    /// <summary>True once all owners are covered and none can still acknowledge, which would withdraw its hint.</summary>
    public bool IsDone => IsWrittenOrHinted && _pending == 0;

    /// <summary>True if the quorum needs a fallback node in another data center in place of a local owner.</summary>
    public bool DependsOnRemoteFallback => _fallbacks is not null && !IsMetByOwners
        && _fallbacks.Exists(fallback => fallback.IsRemote && _tally.Durable.Contains(fallback.Node));

    public RequestTimeout TimedOut() => _tally.HasQuorum && LacksThirdCopy
        ? new RequestTimeout(_tally.Copies, ThirdCopies.Copies) { Level = _requirement.Level, Cause = ThirdCopies.Missing }
        : _requirement.TimedOut(_tally.Weakest);

    /// <summary>The response once <see cref="CannotReachQuorum"/>. Other owners may have the write, so its outcome is unknown.</summary>
    public RequestTimeout Shortfall() => _rejection is var (owner, refusal)
        ? TimedOut() with { Cause = $"Too few replicas can store the write. {_ring.NameOf(owner)} cannot: {ReasonOf(refusal)}." }
        : TimedOut();

    /// <summary>The details of a disk failure contain paths, which are only for operators.</summary>
    private static string ReasonOf(ReplicaRefusal refusal) =>
        refusal.Reason == RefusalReason.ReadOnly ? "it is read-only ('akkakv status' shows why)" : refusal.Detail.TrimEnd('.');

    /// <summary>The names of the nodes that have synced the write and count toward W.</summary>
    public ImmutableArray<string> DurableNames() => Presenter.Names(_ring, _tally.Durable);

    private ReplicaId Self => _coordinator.Environment.Self;

    private ulong All => GroupMasks.First(_owners.Length);

    private bool IsOwner => SlotOf(Self) >= 0;

    private bool LacksThirdCopy => !IsMetByOwners && _tally.Copies == 2 && NeedsThirdCopy(_tally.Durable);

    /// <summary>
    /// True if this coordinator can count as a fallback node. Where deletes have horizons, it must not acknowledge a write alone, because
    /// their tombstones are purged while one member is absent (<see cref="ReportsNeeded"/>).
    /// </summary>
    private bool CountsItself => !IsOwner && !(_ring.DataCenters.Length > 1 && IsMetByOneCopy);

    private bool IsMetByOneCopy => _requirement.Level != Consistency.EachQuorum && _requirement.Groups.All(group => group.Required <= 1);

    private static ulong Bit(int slot) => 1UL << slot;

    /// <summary>Plans a replication from the start, and forgets all responses to the previous one.</summary>
    public void Reset(Ring ring, in WriteIntent write, bool collectsUnseen, ConditionLock? keyLock)
    {
        Clear();
        (_ring, _partition, _key, _collectsUnseen) = (ring, ring.PartitionOf(write.Token), write.Key, collectsUnseen);
        _lock = keyLock;
        _owners = ring.WriteOwnerIdsOf(_partition);
        _siblingWrite = write.SupersedesAcknowledgedWrites ? null : write.Id;

        // While a key is becoming strong, every write must reach a majority of its owners, whatever the client requested.
        var isBecomingStrong = ring.Conflicts.IsBecomingStrong(_key.Span);
        var level = write.Request.W;
        if (isBecomingStrong && level != Consistency.All && level != Consistency.EachQuorum) level = Consistency.Quorum;
        var dataCenter = ring.DataCenterOf(Self);
        var ofLevel = ring.RequirementOf(_partition, level, ring.Document.WriteQuorum, dataCenter, isWrite: true);
        _requirement = TiebreakerQuorums.WithSecondCopy(ofLevel, ring, _partition, dataCenter);
        _needsSecondCopy = !ReferenceEquals(_requirement, ofLevel);
        if (write.HasExactCondition) _requirement = ConditionQuorums.OfWrite(_requirement, ring, _partition, dataCenter);

        // A backup announces itself to every data center, and must not depend on a tiebreaker.
        if (level == Consistency.EachQuorum && _key.Span.SequenceEqual(RunningBackups.Key))
            _requirement = TiebreakerQuorums.WithoutUnreachable(_requirement, ring, _coordinator.Environment.IsReachable);
        _isStrict = write.Request.IsStrict || isBecomingStrong || write.HasExactCondition;
        _staysLocal = DataCenterScope.StaysLocal(write.Request, ring, write.Token, Self);
        _tally.Reset(_owners, _requirement);
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if (_coordinator.Environment.IsReachable(_owners[slot])) _reachable |= Bit(slot);
        }
    }

    /// <summary>Releases the write, and restores the initial state.</summary>
    public void Clear()
    {
        _reachable = _pending = _writtenOrHinted = _acknowledged = _filled = _hintedWithWrite = _hintedLater = _deferred = 0;
        (_ring, _key, _fallbacks, _hintRequests, _storeRequest, _hash) = (null!, default, null, null, null, null);
        (_sentAt, _hasLocalWriteFailed, _localSlot, _isLocalCopyDurable, _rejection) = (0, false, -1, false, null);
    }

    /// <summary>The failure for the client if too few nodes are reachable to fill W slots; otherwise null.</summary>
    public NotEnoughReplicas? CheckAvailability()
    {
        if (_reachable == All && IsOwner && _requirement.CanBeMet) return null;
        var shortfall = _requirement.Unreachable(MayRespond);
        if (shortfall is not null && !_isStrict) shortfall = CheckAvailabilityWithFallbacks() ?? CheckThirdCopy();
        return _needsSecondCopy && shortfall is { DataCenter: "" } ? shortfall with { Cause = TiebreakerQuorums.NoSecondCopy } : shortfall;
    }

    private NotEnoughReplicas? CheckThirdCopy()
    {
        var reachable = _ring.Members.Select(member => member.ReplicaId)
            .Where(node => node == Self || _coordinator.Environment.IsReachable(node));
        return NeedsThirdCopy(reachable)
            ? new NotEnoughReplicas(ThirdCopies.Copies, 2) { Level = _requirement.Level, Cause = ThirdCopies.Missing }
            : null;
    }

    /// <summary>True if these are exactly two nodes, and the write must not depend on them alone.</summary>
    private bool NeedsThirdCopy(IEnumerable<ReplicaId> holders)
    {
        if (_requirement.Groups[0].Required < 2 || _owners.Length < ThirdCopies.Copies) return false;
        if (!_coordinator.Environment.RequiresThirdCopies || !ThirdCopies.ArePossibleIn(_ring, DataCenterOf(Self))) return false;
        return holders.Take(ThirdCopies.Copies).ToList() is [var one, var other] && _ring.ThirdCopies.IsNeededWith(one, other);
    }

    private NotEnoughReplicas? CheckAvailabilityWithFallbacks()
    {
        var unused = _ring.FallbacksOf(_partition, DataCenterOf(Self)).Select(member => member.ReplicaId)
            .Where(node => node != Self && _coordinator.Environment.IsReachable(node)).ToList();
        if (CountsItself) unused.Add(Self);
        List<ReplicaId> filled = [];
        foreach (var owner in _owners)
        {
            if (MayRespond(owner)) continue;
            if (!_requirement.Groups.Any(group => group.Owners.Contains(owner) && group.Count(Counts) < group.Required)) continue;
            var index = unused.FindIndex(node => CountsFor(node, owner));
            if (index < 0) continue;
            unused.RemoveAt(index);
            filled.Add(owner);
        }

        return _requirement.Unreachable(Counts);

        bool Counts(ReplicaId owner) => MayRespond(owner) || filled.Contains(owner);
    }

    /// <summary>
    /// Chooses the owners whose hints the local replica stores in the same batch as the write: unreachable owners without a fallback node,
    /// or all owners if this node is not one.
    /// </summary>
    public IReadOnlyList<ReplicaId> PlanLocalHints()
    {
        if (IsOwner && (_reachable & All) == All) return [];
        List<ReplicaId> targets = [];
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if (IsOwner && (IsReachable(_owners[slot]) || NextFallback(slot) is not null)) continue;
            if (_owners[slot] == Self) continue;
            _hintedWithWrite |= Bit(slot);
            targets.Add(_owners[slot]);
        }

        return targets;
    }

    /// <summary>Sends the write to the other owners while the local replica syncs it.</summary>
    /// <param name="assigned">The record with the write's dot.</param>
    /// <param name="isResend">True if earlier acknowledgments were discarded. The local replica must then acknowledge again too.</param>
    public void Begin(DotAssigned assigned, bool isResend)
    {
        _sentAt = _coordinator.Now;
        _storeRequest = new ReplicaStore(_key, assigned.Encoded)
        {
            PurgeNumber = assigned.PurgeNumber,
            AsksForUnseen = _collectsUnseen,
            ReplacedExpiry = assigned.ReplacedExpiry,
            Lock = _lock,
        };
        var toOwners = isResend ? _storeRequest : WithoutOtherValues(_storeRequest, assigned);
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if (_owners[slot] == Self)
            {
                _pending |= Bit(slot);
                if (isResend) Send(Self, _storeRequest);
            }
            else if ((_reachable & Bit(slot)) != 0)
            {
                _pending |= Bit(slot);
                Send(_owners[slot], toOwners);
            }
        }

        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if ((_pending & Bit(slot)) == 0) Replace(slot);
        }

        // The owners may have changed, so the local copy needs hints for the current ones.
        if (isResend && !IsOwner) Send(Self, new StoreHintsRequest(_storeRequest, PlanLocalHints()));
    }

    /// <summary>Sends a newer record to a node whose response is still counted as pending (<see cref="PurgeResends"/>).</summary>
    public void Resend(ReplicaId to, ReplicaStore store)
    {
        var target = _fallbacks?.FindLast(fallback => fallback.Node == to) is { } fallback && !_owners.Contains(to)
            ? _owners[fallback.Slot]
            : default;
        Send(to, store with { HintFor = target, AsksForUnseen = _collectsUnseen, Lock = _lock });
    }

    /// <summary>Call before an owner's acknowledgment that must not count toward the quorum. The owner still needs no hint.</summary>
    public void Discount(ReplicaId owner) => _tally.Failed(owner);

    public void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        var isStored = reply is ReplicaStored;
        if (_hintRequests is not null && HintRequestOf(number) is var index and >= 0)
        {
            if (isStored) _writtenOrHinted |= _hintRequests[index].Owners;
            else _hintedLater &= ~_hintRequests[index].Owners;
            _hintRequests.RemoveAt(index);
        }
        else if (reply is ReplicaRefusal { Reason: RefusalReason.MissingValues })
        {
            Send(from, _storeRequest!);
        }
        else if (SlotOf(from) is var slot and >= 0)
        {
            if (reply is ReplicaRefusal refusal) _rejection = (from, refusal);
            if (isStored) OnOwnerAcknowledged(slot);
            else OnOwnerFailed(slot);
        }
        else if (from == Self)
        {
            if (isStored) OnLocalCopyDurable();
            else OnLocalWriteFailed();
        }
        else if (FallbackAt(from) is { } fallback)
        {
            OnFallbackResponse(fallback, isStored);
        }
    }

    /// <summary>Replaces one owner or fallback node that has not responded within <paramref name="milliseconds"/>.</summary>
    public void ReplaceSlowReplica(long milliseconds)
    {
        var now = _coordinator.Now;
        if (_isStrict || now - _sentAt < milliseconds) return;
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if ((_filled & Bit(slot)) != 0 || _owners[slot] == Self) continue;
            if (_fallbacks?.FindLast(fallback => fallback.Slot == slot && fallback.IsPending) is { } pending)
            {
                if (now - pending.SentAt < milliseconds) continue;
                pending.IsPending = false;
            }

            if (!CanFillLocally(slot) && NextFallback(slot) is null) continue;
            Replace(slot);
            return;
        }
    }

    /// <summary>Sends the write again to the starting owners that could not store it.</summary>
    public void ResendToStartingOwners()
    {
        if (_deferred == 0 || _coordinator.Now < _resendAt) return;
        var due = _deferred;
        _deferred = 0;
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if ((due & Bit(slot)) == 0) continue;
            if (_coordinator.Environment.IsReachable(_owners[slot]))
            {
                _pending |= Bit(slot);
                Send(_owners[slot], _storeRequest!);
            }
            else
            {
                Replace(slot);
            }
        }
    }

    /// <summary>Makes the local replica store hints for all owners that are not covered.</summary>
    public void StoreHints() => StoreHints(All & ~_writtenOrHinted & ~_hintedLater);

    private ReplicaStore WithoutOtherValues(ReplicaStore store, DotAssigned assigned)
    {
        var isWorthwhile = assigned.HasSiblings && assigned.Encoded.Length >= _coordinator.Environment.MinimumDeltaBytes;
        if (!isWorthwhile || _siblingWrite is not { } write) return store;
        return store with { Record = RecordCodec.Encode(SiblingDelta.Omit(assigned.Record, write)), OmitsValues = true };
    }

    private int SlotOf(ReplicaId replica) => GroupMasks.SlotOf(_owners.AsSpan(), replica);

    private int HintRequestOf(ulong number) => _hintRequests!.FindIndex(request => request.Number == number);

    private Fallback? FallbackAt(ReplicaId node) => _fallbacks?.Find(fallback => fallback.Node == node);

    private bool IsReachable(ReplicaId owner) => (_reachable & Bit(SlotOf(owner))) != 0;

    private bool MayRespond(ReplicaId owner) => IsReachable(owner) || StartingOwners.Includes(_coordinator, owner);

    private string DataCenterOf(ReplicaId replica) => _ring.DataCenterOf(replica);

    private bool IsRemoteFor(ReplicaId fallback, ReplicaId owner) =>
        DataCenterOf(owner) == DataCenterOf(Self) && DataCenterOf(fallback) != DataCenterOf(Self);

    private bool IsInTiebreaker(ReplicaId replica) => _ring.Tiebreakers.Contains(DataCenterOf(replica));

    /// <summary>
    /// True if a fallback node can count toward the level in place of an owner. Clients choose a level that spans data centers to survive
    /// the loss of one, so the copy must then be in the owner's data center. A second copy must be outside the tiebreakers.
    /// </summary>
    private bool CountsFor(ReplicaId fallback, ReplicaId owner)
    {
        if (_needsSecondCopy && IsInTiebreaker(fallback) && !IsInTiebreaker(owner)) return false;
        if (_staysLocal && IsRemoteFor(fallback, owner)) return false;
        return !_requirement.Level.SpansDataCenters || DataCenterOf(fallback) == DataCenterOf(owner);
    }

    private void OnOwnerAcknowledged(int slot)
    {
        _pending &= ~Bit(slot);
        _acknowledged |= Bit(slot);
        _writtenOrHinted |= Bit(slot);
        _filled |= Bit(slot);
        _tally.Acknowledged(_owners[slot]);
        if (_owners[slot] == Self)
        {
            _writtenOrHinted |= _hintedWithWrite;
            return;
        }

        // The owner was only slow, so its hints are not needed.
        if (((_hintedWithWrite | _hintedLater) & Bit(slot)) != 0) WithdrawHint(Self, slot);
        if (_fallbacks is null) return;
        foreach (var fallback in _fallbacks)
        {
            if (fallback.Slot == slot) WithdrawHint(fallback.Node, slot);
        }
    }

    private void OnOwnerFailed(int slot)
    {
        _pending &= ~Bit(slot);
        if (_owners[slot] == Self) OnLocalWriteFailed();
        Replace(slot);
    }

    /// <summary>This coordinator is not an owner, and has synced its copy with hints for all owners.</summary>
    private void OnLocalCopyDurable()
    {
        _writtenOrHinted |= _hintedWithWrite;
        _isLocalCopyDurable = true;
        FillLocalSlot();
    }

    private void FillLocalSlot()
    {
        if (!_isLocalCopyDurable || _localSlot < 0) return;
        _filled |= Bit(_localSlot);
        _tally.Acknowledged(Self, _owners[_localSlot]);
    }

    /// <summary>The local replica can store neither the write nor hints.</summary>
    private void OnLocalWriteFailed()
    {
        _hasLocalWriteFailed = true;
        var lost = (_hintedWithWrite | _hintedLater) & ~_writtenOrHinted;
        _hintedWithWrite = 0;
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if ((lost & Bit(slot)) != 0 && (_pending & Bit(slot)) == 0) Replace(slot);
        }
    }

    private void OnFallbackResponse(Fallback fallback, bool isStored)
    {
        fallback.IsPending = false;
        if (!isStored)
        {
            if ((_pending & Bit(fallback.Slot)) == 0 || !_operation.HasResponded) Replace(fallback.Slot);
            return;
        }

        _writtenOrHinted |= Bit(fallback.Slot);
        _filled |= Bit(fallback.Slot);
        if (!_isStrict) _tally.Acknowledged(fallback.Node, _owners[fallback.Slot]);
    }

    /// <summary>Sends the write to a fallback node for the slot or, if there is none, stores a hint locally.</summary>
    private void Replace(int slot)
    {
        var bit = Bit(slot);
        if ((_filled & bit) != 0 || (_operation.HasResponded && (_writtenOrHinted & bit) != 0)) return;
        if (CanFillLocally(slot))
        {
            _localSlot = slot;
            FillLocalSlot();
            return;
        }

        if (_fallbacks?.Exists(fallback => fallback.Slot == slot && fallback.IsPending) == true) return;
        if (NextFallback(slot) is { } node)
        {
            (_fallbacks ??= []).Add(new Fallback(node, slot, _coordinator.Now) { IsRemote = IsRemoteFor(node, _owners[slot]) });
            Send(node, _storeRequest! with { HintFor = _owners[slot] });
            return;
        }

        if ((_pending & bit) != 0) return;
        if (StartingOwners.Includes(_coordinator, _owners[slot]))
        {
            _deferred |= bit;
            _resendAt = _coordinator.Now + StartingOwners.ResendMilliseconds;
        }
        else
        {
            _tally.Failed(_owners[slot]);
        }

        if ((_hintedWithWrite & bit) == 0) StoreHints(bit & ~_hintedLater);
    }

    /// <summary>
    /// True if this coordinator can be the slot's fallback node. It fills at most one slot, and only one that counts toward W.
    /// </summary>
    private bool CanFillLocally(int slot) =>
        CountsItself && !_isStrict && !_hasLocalWriteFailed && (_localSlot < 0 || _localSlot == slot) && CountsFor(Self, _owners[slot])
        && _requirement.Groups.Any(group => group.Owners.Contains(_owners[slot]));

    private void StoreHints(ulong owners)
    {
        if (owners == 0) return;
        _hintedLater |= owners;
        List<ReplicaId> targets = [];
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if ((owners & Bit(slot)) != 0 && _owners[slot] != Self) targets.Add(_owners[slot]);
        }

        if (_hasLocalWriteFailed || _storeRequest is null || targets.Count == 0)
        {
            // No node is left to store hints. Anti-entropy will repair the owners that missed the write.
            _coordinator.Environment.Meters.HintsNotStored.Add(targets.Count);
            _writtenOrHinted |= owners;
            return;
        }

        (_hintRequests ??= []).Add((Send(Self, new StoreHintsRequest(_storeRequest, targets)), owners));
    }

    /// <summary>
    /// The next usable node in the preference list. It must be in the owner's data center, unless a local level needs the slot.
    /// </summary>
    private ReplicaId? NextFallback(int slot)
    {
        if (_isStrict) return null;
        var ownerDataCenter = DataCenterOf(_owners[slot]);
        var isNeeded = !_operation.HasResponded && _requirement.Groups.Any(group => group.Owners.Contains(_owners[slot]));
        foreach (var member in _ring.FallbacksOf(_partition, ownerDataCenter))
        {
            var node = member.ReplicaId;
            if (node == Self || (!isNeeded && _ring.DataCenterOf(member) != ownerDataCenter)) continue;
            if (!CountsFor(node, _owners[slot])) continue;
            if (_fallbacks?.Exists(fallback => fallback.Node == node) != true && _coordinator.Environment.IsReachable(node)) return node;
        }

        return null;
    }

    /// <summary>The deadline may exceed the client's, because a late copy is still useful.</summary>
    private ulong Send(ReplicaId replica, ReplicaRequest request) => _coordinator.Send(
        _operation, replica, request, Math.Max(_operation.Deadline, _coordinator.Now + _coordinator.Environment.HintAfterMilliseconds));

    private void WithdrawHint(ReplicaId holder, int slot)
    {
        _hash ??= RecordHashReader.Hash(_storeRequest!.Record, _key.Span);
        _coordinator.SendOneWay(holder, new HintSettled(_key, _owners[slot], _hash.Value), _operation.RingEpoch);
    }
}
