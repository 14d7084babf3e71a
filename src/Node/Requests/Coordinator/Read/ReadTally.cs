using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tally of one read: which replica to try next, what the responses merge to, and whether they form a quorum.</summary>
/// <remarks>
/// <para>A read is complete when each group of owners has as many responses as the consistency level requires, subject to three rules. A
/// fallback node counts, in its own data center, only if it has the record. "Not found" requires a quorum of owners. The merged record must
/// include every version in the client's context (the floor), which gives read-your-writes and monotonic reads.</para>
/// <para>A read that may degrade replaces the first two rules when too few owners are available. It consults the owners in all
/// data centers and the first N fallback nodes that respond. Any R responses then complete it, if one is from an owner or has a record. An
/// owner that is rebuilding the key rejects the read, so it is no evidence of absence.</para>
/// <para>The bit masks have one bit per owner, in the order in which the owners are tried.</para>
/// </remarks>
/// <param name="fallbacks">Returns the nodes to try when owners fail, with the data center in which each counts. Called only then.</param>
internal sealed class ReadTally(Func<IEnumerable<(ReplicaId Node, string DataCenter)>> fallbacks)
{
    private readonly GroupMasks _groups = new();
    private readonly List<ReplicaId> _next = new(2);
    private ReplicaId[] _owners = [];
    private VersionVector _floor = VersionVector.Empty;
    private ConflictPolicy _policy;
    private bool _isStrict;
    private bool _mayDegrade;

    private ulong _tried;
    private ulong _pending;
    private ulong _responded;

    /// <summary>Owners that responded without a record.</summary>
    private ulong _empty;

    /// <summary>Owners whose record equals the merged one.</summary>
    private ulong _current;

    private LazyRecord _merged;
    private ulong? _lowestPurgeNumber;
    private ulong _lowestOwnerPurgeNumber;
    private FallbackReads? _fallbacks;
    private int _hedges;

    /// <summary>True if an owner has shed the read. Overload must not turn into stale responses.</summary>
    private bool _hasBusyOwner;

    /// <summary>Set once a read that may degrade no longer waits for responses that it can do without.</summary>
    public bool IsOverdue { get; set; }

    /// <summary>The merge of all records that were read; null if no replica has one.</summary>
    public Record? Merged => _merged.Decode();

    /// <summary>The encoded record, if all responses were the same <see cref="PlainRecord"/>; otherwise empty.</summary>
    public ReadOnlyMemory<byte> PlainRecord => _merged.Plain;

    public IEnumerable<ReplicaId> Counted => OwnersIn(_responded).Concat((IsDegraded ? _fallbacks?.Responded : _fallbacks?.Counted) ?? []);

    /// <summary>The group that is furthest from its quorum.</summary>
    public GroupCount Weakest => _groups.Weakest(CountIn);

    /// <summary>True if a fallback node's record is part of the response, or if the read is degraded.</summary>
    public bool IsSloppy => IsDegraded || _fallbacks?.Counted.Any() == true;

    /// <summary>True if the read may degrade and lacks a quorum of owners.</summary>
    public bool IsDegraded => _mayDegrade && !_groups.IsMetBy(_responded);

    /// <summary>True if an owner that has responded is missing part of <see cref="Merged"/>.</summary>
    public bool HasStaleOwners => _merged.Exists && _current != _responded;

    /// <summary>True if a quorum of owners holds the same record and no response differs.</summary>
    public bool IsAgreed => _merged.Exists && _groups.IsMetBy(_responded) && !IsSloppy && !HasStaleOwners;

    /// <summary>The lowest purge number among the responses.</summary>
    public ulong PurgeNumber => _lowestPurgeNumber ?? 0;

    /// <summary>True once no pending or untried replica could complete the read.</summary>
    public bool IsExhausted => _pending == 0 && _fallbacks is not { HasPending: true } && FindNext(isForSending: false) is null;

    private ulong All => GroupMasks.First(_owners.Length);

    private bool HasSloppyQuorum => (_responded != 0 || _merged.Exists)
        && BitOperations.PopCount(_responded) + (_fallbacks?.Responded.Count ?? 0) >= GroupAt(0).Required;

    /// <summary>Starts the tally of a new read.</summary>
    /// <param name="owners">The owners, in the order in which to try them.</param>
    /// <param name="requirement">The consistency level.</param>
    /// <param name="floor">The versions that the client has already seen.</param>
    /// <param name="policy">Determines which versions of <see cref="Merged"/> the client sees.</param>
    /// <param name="isStrict">
    /// True if only owners count. Fallback nodes are still read if all owners together are below the floor, to learn whether the missing
    /// versions were purged or are waiting as hints.
    /// </param>
    /// <param name="mayDegrade">See <see cref="SloppyReads"/>.</param>
    public ReadTally Reset(
        ReadOnlySpan<ReplicaId> owners, QuorumRequirement requirement, VersionVector floor, ConflictPolicy policy = default,
        bool isStrict = false, bool mayDegrade = false)
    {
        Invariant.Assert(!mayDegrade || (!isStrict && floor.IsEmpty && requirement.Groups.Length == 1));
        if (_owners.Length != owners.Length) _owners = new ReplicaId[owners.Length];
        owners.CopyTo(_owners);
        _groups.Reset(owners, requirement);
        (_floor, _policy, _isStrict) = (floor, policy, isStrict);
        (_tried, _pending, _responded, _empty, _current, _hedges) = (0, 0, 0, 0, 0, 0);
        (_lowestPurgeNumber, _lowestOwnerPurgeNumber) = (null, ulong.MaxValue);
        _mayDegrade = mayDegrade;
        _hasBusyOwner = false;
        IsOverdue = false;
        Clear();
        return this;
    }

    /// <summary>Releases the records of a finished read.</summary>
    public void Clear() => (_merged, _fallbacks) = (default, null);

    /// <summary>The owners that are missing part of <see cref="Merged"/>.</summary>
    /// <param name="includeEmpty">Whether owners without a record are included.</param>
    public IReadOnlyList<ReplicaId> StaleOwners(bool includeEmpty = true) =>
        HasStaleOwners ? [.. OwnersIn(_responded & ~_current & (includeEmpty ? All : ~_empty))] : [];

    /// <summary>
    /// True if the versions missing from the floor were purged, so the read cannot find more. This is certain once every owner has reported
    /// a higher purge number than the client's context and no fallback node holds a copy, because a purge waits for such copies.
    /// </summary>
    public bool IsPurgedSince(ulong purgeNumber) =>
        IsExhausted && _fallbacks is not { MayHoldMore: true } && _responded == All && _groups.IsMetBy(_responded)
        && _lowestOwnerPurgeNumber > purgeNumber;

    /// <summary>True once the read is complete. <paramref name="now"/> determines which versions have expired.</summary>
    public bool IsEnough(DateTimeOffset now) =>
        (_groups.IsMetBy(_responded) || IsEnoughWithoutOwnerQuorum(now)) && _merged.Descends(_floor);

    /// <summary>The replicas to read now. Each is returned only once. The next call reuses the list.</summary>
    public List<ReplicaId> Next(DateTimeOffset now)
    {
        _next.Clear();
        if (IsEnough(now)) return _next;
        // If every group has its quorum and the read is still incomplete, the record is below the floor or "not found" lacks a quorum of
        // owners. Any remaining replica could complete the read, so all of them are tried.
        while (FindNext(isForSending: true) is { } replica)
        {
            _next.Add(replica);
            var bit = BitOf(replica);
            if (bit == 0) _fallbacks!.Sent(replica);
            (_tried, _pending) = (_tried | bit, _pending | bit);
        }

        return _next;
    }

    /// <summary>Allows one extra request, because a response is overdue.</summary>
    public void Hedge() => _hedges++;

    /// <summary>Counts a response.</summary>
    public void Responded(ReplicaId replica, in LazyRecord record, ulong purgeNumber = 0)
    {
        var bit = BitOf(replica);
        if (bit == 0)
        {
            if (_fallbacks?.End(replica, record.Exists, isCounted: record.Exists && !_isStrict) != true || _isStrict) return;
            _fallbacks.Responded.Add(replica);
        }
        else
        {
            if ((_pending & bit) == 0) return;
            (_pending, _responded) = (_pending & ~bit, _responded | bit);
            _lowestOwnerPurgeNumber = Math.Min(_lowestOwnerPurgeNumber, purgeNumber);
        }

        _lowestPurgeNumber = Math.Min(_lowestPurgeNumber ?? ulong.MaxValue, purgeNumber);
        if (record.Exists) Merge(record, bit);
        else _empty |= bit;
    }

    /// <summary>Counts a failure. <paramref name="isBusy"/> means that the replica is available, but has shed the request.</summary>
    public void Failed(ReplicaId replica, bool isBusy = false)
    {
        var bit = BitOf(replica);
        if (bit == 0)
        {
            _fallbacks?.End(replica, mayHaveRecord: true, isCounted: false);
            return;
        }

        _pending &= ~bit;
        _hasBusyOwner |= isBusy;
    }

    private bool IsEnoughWithoutOwnerQuorum(DateTimeOffset now)
    {
        var hasEnoughCopies = _fallbacks is not null && !IsAnyShort() && _merged.HasValueAt(now, _policy);
        if (!_mayDegrade) return hasEnoughCopies;

        var hasConsultedOwners = _tried == All && _pending == 0;
        if (hasEnoughCopies) return hasConsultedOwners || IsOverdue;
        return hasConsultedOwners && !_hasBusyOwner && HasSloppyQuorum && (IsOverdue || IsExhausted);
    }

    private void Merge(in LazyRecord record, ulong bit)
    {
        var merged = _merged.Merge(record);
        if (_current != 0 && !merged.IsSameAs(_merged)) _current = 0;
        if (merged.IsSameAs(record)) _current |= bit;
        _merged = merged;
    }

    /// <summary>0 for a fallback node.</summary>
    private ulong BitOf(ReplicaId replica) => GroupMasks.SlotOf(_owners, replica) is var slot and >= 0 ? 1UL << slot : 0;

    private IEnumerable<ReplicaId> OwnersIn(ulong mask) => _owners.Where((_, slot) => (mask & 1UL << slot) != 0);

    private QuorumGroup GroupAt(int group) => _groups.Requirement.Groups[group];

    private int CountIn(int group) => _groups.CountIn(group, _responded) + (_fallbacks?.CountedIn(GroupAt(group)) ?? 0);

    private int PendingIn(int group) => _groups.CountIn(group, _pending) + (_fallbacks?.PendingIn(GroupAt(group)) ?? 0);

    private bool IsAnyShort()
    {
        for (var group = 0; group < _groups.Count; group++)
        {
            if (Wants(group, isForSending: false)) return true;
        }

        return false;
    }

    /// <summary>True if a group is short of its quorum and, if <paramref name="isForSending"/>, of requests in flight too.</summary>
    private bool Wants(int group, bool isForSending) =>
        GroupAt(group).Required - CountIn(group) is > 0 and var missing && (!isForSending || PendingIn(group) < missing + _hedges);

    /// <summary>The next replica that may complete the read; null if there is none.</summary>
    /// <param name="isForSending">True to skip groups that have enough requests in flight.</param>
    private ReplicaId? FindNext(bool isForSending)
    {
        var isAnyShort = IsAnyShort();
        var (useful, isAnyWanting) = isAnyShort ? (0UL, false) : (All, true);
        for (var group = 0; isAnyShort && group < _groups.Count; group++)
        {
            if (Wants(group, isForSending)) (useful, isAnyWanting) = (useful | _groups[group], true);
        }

        // If too many local owners have failed, the owners in other data centers may have the writes that only those had here.
        if (_mayDegrade && !_groups.IsMetBy(_responded | _pending | ~_tried)) useful = All;
        if ((useful & ~_tried) != 0) return _owners[BitOperations.TrailingZeroCount(useful & ~_tried)];
        if (!isAnyWanting || (_fallbacks is null && _isStrict && _responded != All)) return null;
        _fallbacks ??= new FallbackReads(fallbacks());

        // A write uses at most one fallback node per owner, so the cost of a degraded read need not grow with the cluster.
        if (_mayDegrade && HasSloppyQuorum && _fallbacks.Responded.Count + _fallbacks.PendingCount >= _owners.Length) return null;
        foreach (var (node, dataCenter) in _fallbacks.Untried)
        {
            for (var group = 0; group < _groups.Count; group++)
            {
                if (!isAnyShort || (Wants(group, isForSending) && GroupAt(group).TakesFallbackOf(dataCenter))) return node;
            }
        }

        // A fallback node in another data center is the last resort.
        var needsAnyNode = _mayDegrade && !HasSloppyQuorum && _pending == 0 && !_fallbacks.HasPending;
        return needsAnyNode && _fallbacks.Untried is [var remote, ..] ? remote.Node : null;
    }
}
