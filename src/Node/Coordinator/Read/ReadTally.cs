using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tally of one read: which replica to try next, what the responses merge to, and whether they form a quorum.</summary>
/// <remarks>
/// A read is complete when each group of owners has as many responses as the consistency level requires, subject to three rules. A fallback
/// node counts, in its own data center, only if it has the record. "Not found" requires a quorum of owners. The merged record must include
/// every version in the client's context (the floor), which gives read-your-writes and monotonic reads.
/// </remarks>
internal sealed class ReadTally
{
    private readonly ImmutableArray<ReplicaId> _owners;
    private readonly IEnumerable<RingMember> _fallbacks;
    private readonly QuorumRequirement _requirement;
    private readonly Func<RingMember, string> _dataCenterOf;
    private readonly VersionVector _floor;
    private readonly List<ReplicaId> _pending = new(4);
    private readonly List<(ReplicaId Replica, Record? Record, ulong PurgeNumber)> _responses = new(4);

    /// <summary>One bit for each owner that was sent a request.</summary>
    private ulong _tried;

    /// <summary>Untried fallback nodes, and the data center of each. Null until a fallback is needed.</summary>
    private List<ReplicaId>? _fallbacksLeft;
    private Dictionary<ReplicaId, string>? _fallbackDataCenters;

    /// <summary>True if a fallback node may hold a record that the owners lack.</summary>
    private bool _mayBeAtFallback;
    private int _hedges;

    /// <summary>Creates the tally for a new read.</summary>
    /// <param name="owners">The owners, in the order in which to try them.</param>
    /// <param name="fallbacks">The nodes to try when owners fail. Enumerated only then.</param>
    /// <param name="requirement">The consistency level.</param>
    /// <param name="floor">The versions that the client has already seen.</param>
    /// <param name="dataCenterOf">The data center in which a fallback node counts.</param>
    public ReadTally(
        ImmutableArray<ReplicaId> owners, IEnumerable<RingMember> fallbacks, QuorumRequirement requirement, VersionVector floor,
        Func<RingMember, string> dataCenterOf)
    {
        _owners = owners;
        _fallbacks = fallbacks;
        _requirement = requirement;
        _floor = floor;
        _dataCenterOf = dataCenterOf;
    }

    /// <summary>Determines which versions of <see cref="Merged"/> the client sees.</summary>
    public ConflictPolicy Policy { get; init; }

    /// <summary>
    /// True if only owners count. Fallback nodes are still read if all owners together are below the floor, to learn whether the missing
    /// versions were purged or are waiting as hints.
    /// </summary>
    public bool IsStrict { get; init; }

    /// <summary>The merge of all records that were read; null if no replica has one.</summary>
    public Record? Merged { get; private set; }

    public IEnumerable<ReplicaId> Counted =>
        _responses.Where(response => response.Record is not null || IsOwner(response.Replica)).Select(response => response.Replica);

    /// <summary>The group that is furthest from its quorum.</summary>
    public GroupCount Weakest => _requirement.Weakest(group => CountIn(group));

    /// <summary>True if a fallback node's record is part of the response.</summary>
    public bool IsSloppy => _responses.Exists(response => response.Record is not null && !IsOwner(response.Replica));

    /// <summary>True if a quorum of owners holds the same record and no response differs.</summary>
    public bool IsAgreed => Merged is not null && IsMet(ownersOnly: true) && !IsSloppy && StaleOwners().Count == 0;

    /// <summary>The lowest purge number among the responses.</summary>
    public ulong PurgeNumber => _responses.Count == 0 ? 0 : _responses.Min(response => response.PurgeNumber);

    /// <summary>The owners that are missing part of <see cref="Merged"/>.</summary>
    /// <param name="includeEmpty">Whether owners without a record are included.</param>
    public IReadOnlyList<ReplicaId> StaleOwners(bool includeEmpty = true)
    {
        List<ReplicaId>? stale = null;
        foreach (var (replica, record, _) in _responses)
        {
            var isStale = Merged is not null && IsOwner(replica) && (record is null ? includeEmpty : !record.Equals(Merged));
            if (isStale) (stale ??= []).Add(replica);
        }

        return stale ?? (IReadOnlyList<ReplicaId>)[];
    }

    /// <summary>
    /// True if the versions missing from the floor were purged, so the read cannot find more. This is certain once every owner has reported
    /// a higher purge number than the client's context and no fallback node holds a copy, because a purge waits for such copies.
    /// </summary>
    public bool IsPurgedSince(ulong purgeNumber) =>
        IsExhausted
        && !_mayBeAtFallback
        && IsMet(ownersOnly: true)
        && _owners.All(owner => _responses.Exists(response => response.Replica == owner && response.PurgeNumber > purgeNumber));

    /// <summary>True once no pending or untried replica could complete the read.</summary>
    public bool IsExhausted => _pending.Count == 0 && FindNext(isForSending: false) is null;

    /// <summary>True once the read is complete. <paramref name="now"/> determines which versions have expired.</summary>
    public bool IsEnough(DateTimeOffset now) =>
        IsMet(ownersOnly: false)
        && (Merged?.Vector ?? VersionVector.Empty).Descends(_floor)
        && ((Merged is not null && !Merged.Resolve(Policy).IsDeletedAt(now)) || IsMet(ownersOnly: true));

    /// <summary>The replicas to read now. Each is returned only once.</summary>
    public IReadOnlyList<ReplicaId> Next(DateTimeOffset now)
    {
        if (IsEnough(now)) return [];
        List<ReplicaId>? next = null;
        // If every group has its quorum and the read is still incomplete, the record is below the floor or "not found" lacks a quorum of
        // owners. Any remaining replica could complete the read, so all of them are tried.
        while (FindNext(isForSending: true) is { } replica)
        {
            (next ??= new(2)).Add(replica);
            _pending.Add(replica);
            if (_owners.IndexOf(replica) is var slot and >= 0) _tried |= 1UL << slot;
            else _fallbacksLeft!.Remove(replica);
        }

        return next ?? (IReadOnlyList<ReplicaId>)[];
    }

    /// <summary>Allows one extra request, because a response is overdue.</summary>
    public void Hedge() => _hedges++;

    /// <summary>Counts a response. <paramref name="record"/> is null if the replica has none.</summary>
    public void Responded(ReplicaId replica, Record? record, ulong purgeNumber = 0)
    {
        if (!_pending.Remove(replica)) return;
        if (IsStrict && !IsOwner(replica))
        {
            _mayBeAtFallback |= record is not null;
            return;
        }

        _responses.Add((replica, record, purgeNumber));
        if (record is not null) Merged = Merged is null ? record : Record.Merge(Merged, record);
    }

    public void Failed(ReplicaId replica)
    {
        _mayBeAtFallback |= _pending.Remove(replica) && !IsOwner(replica);
    }

    private bool IsOwner(ReplicaId replica) => _owners.Contains(replica);

    private bool IsMet(bool ownersOnly)
    {
        foreach (var group in _requirement.Groups)
        {
            if (CountIn(group, ownersOnly) < group.Required) return false;
        }

        return true;
    }

    private int CountIn(QuorumGroup group, bool ownersOnly = false)
    {
        var count = 0;
        foreach (var (replica, record, _) in _responses)
        {
            if ((IsOwner(replica) || (record is not null && !ownersOnly)) && IsIn(group, replica)) count++;
        }

        return count;
    }

    private int PendingIn(QuorumGroup group)
    {
        var count = 0;
        foreach (var replica in _pending)
        {
            if (IsIn(group, replica)) count++;
        }

        return count;
    }

    private bool IsIn(QuorumGroup group, ReplicaId replica) =>
        group.Owners.Contains(replica)
        || (_fallbackDataCenters?.TryGetValue(replica, out var dataCenter) == true && group.TakesFallbackOf(dataCenter));

    private bool IsShort(QuorumGroup group) => CountIn(group) < group.Required;

    /// <summary>The next replica that may complete the read; null if there is none.</summary>
    /// <param name="isForSending">True to skip groups that have enough requests in flight.</param>
    private ReplicaId? FindNext(bool isForSending)
    {
        var isAnyShort = false;
        foreach (var group in _requirement.Groups) isAnyShort |= IsShort(group);
        for (var slot = 0; slot < _owners.Length; slot++)
        {
            if ((_tried & 1UL << slot) == 0 && Helps(_owners[slot])) return _owners[slot];
        }

        if (_fallbacksLeft is null)
        {
            if ((isForSending && isAnyShort && !AnyNeedsRequest()) || (IsStrict && _responses.Count < _owners.Length)) return null;
            (_fallbacksLeft, _fallbackDataCenters) = ([], []);
            foreach (var fallback in _fallbacks)
            {
                _fallbacksLeft.Add(fallback.ReplicaId);
                _fallbackDataCenters.Add(fallback.ReplicaId, _dataCenterOf(fallback));
            }
        }

        foreach (var left in _fallbacksLeft)
        {
            if (Helps(left)) return left;
        }

        return null;

        bool Helps(ReplicaId replica)
        {
            if (!isAnyShort) return true;
            foreach (var group in _requirement.Groups)
            {
                if (IsShort(group) && (!isForSending || NeedsRequest(group)) && IsIn(group, replica)) return true;
            }

            return false;
        }
    }

    private bool NeedsRequest(QuorumGroup group) => CountIn(group) + PendingIn(group) < group.Required + _hedges;

    private bool AnyNeedsRequest()
    {
        foreach (var group in _requirement.Groups)
        {
            if (IsShort(group) && NeedsRequest(group)) return true;
        }

        return false;
    }
}
