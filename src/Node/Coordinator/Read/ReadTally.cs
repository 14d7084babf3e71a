using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tally of one read: which replica to ask next, what the answers merge to, and when they are enough.</summary>
/// <remarks>
/// A read is complete when each group has as many answers as the consistency level asks for, under three conditions. First, a fallback node, which is on
/// the preference list but no owner, counts only if it has the record, in the groups of its data centre; that it has none means nothing. Second, that a
/// key has no value must be said by that many owners. Third, the merged record must include everything that the reader has seen before (the floor).
/// </remarks>
internal sealed class ReadTally
{
    private readonly ImmutableArray<ReplicaId> _owners;
    private readonly IEnumerable<RingMember> _fallbacks;
    private readonly QuorumRequirement _requirement;
    private readonly Func<RingMember, string> _dataCenterOf;
    private readonly VersionVector _floor;
    private readonly List<ReplicaId> _asked = new(4);
    private readonly List<(ReplicaId Replica, Record? Record, ulong PurgeNumber)> _answers = new(4);

    /// <summary>One bit for each owner that was asked.</summary>
    private ulong _tried;

    /// <summary>Fallback nodes that were not asked yet, and the data centre in which each counts; null until one is needed.</summary>
    private List<ReplicaId>? _fallbacksLeft;
    private Dictionary<ReplicaId, string>? _fallbackDataCenters;

    /// <summary>True if a fallback node may hold a record that the owners lack.</summary>
    private bool _mayBeAtFallback;
    private int _hedges;

    /// <summary>A read for which no replica has been asked.</summary>
    /// <param name="owners">The owners, in the order in which to ask them.</param>
    /// <param name="fallbacks">Nodes to ask when owners fail. Enumerated only then.</param>
    /// <param name="requirement">The consistency level.</param>
    /// <param name="floor">The versions that the reader has seen before.</param>
    /// <param name="dataCenterOf">The data centre in which a fallback node counts.</param>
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

    /// <summary>Decides which versions of <see cref="Merged"/> a reader is shown.</summary>
    public ConflictPolicy Policy { get; init; }

    /// <summary>
    /// True if only owners count. Fallback nodes are asked all the same if every owner has answered and the merged record is below the floor:
    /// only they can tell whether the missing versions were purged or are held for an owner.
    /// </summary>
    public bool IsStrict { get; init; }

    /// <summary>The merge of all records that were read; null if no replica has one.</summary>
    public Record? Merged { get; private set; }

    public IEnumerable<ReplicaId> Counted => _answers.Where(answer => answer.Record is not null || IsOwner(answer.Replica)).Select(answer => answer.Replica);

    /// <summary>The group that lacks most answers.</summary>
    public GroupCount Weakest => _requirement.Weakest(group => CountIn(group));

    /// <summary>True if a fallback node's record is part of the answer.</summary>
    public bool IsSloppy => _answers.Exists(answer => answer.Record is not null && !IsOwner(answer.Replica));

    /// <summary>True if so many owners as the level asks for hold the same record, and no answer differs.</summary>
    public bool IsAgreed => Merged is not null && IsMet(ofOwners: true) && !IsSloppy && StaleOwners().Count == 0;

    /// <summary>The lowest purge number under which any of the answers was read.</summary>
    public ulong PurgeNumber => _answers.Count == 0 ? 0 : _answers.Min(answer => answer.PurgeNumber);

    /// <summary>Owners whose record lacks something of <see cref="Merged"/>.</summary>
    /// <param name="withNone">Whether owners without a record are included.</param>
    public IReadOnlyList<ReplicaId> StaleOwners(bool withNone = true)
    {
        List<ReplicaId>? stale = null;
        foreach (var (replica, record, _) in _answers)
        {
            if (Merged is not null && IsOwner(replica) && (record is null ? withNone : !record.Equals(Merged))) (stale ??= []).Add(replica);
        }

        return stale ?? (IReadOnlyList<ReplicaId>)[];
    }

    /// <summary>
    /// True if the versions that the reader has seen, and the owners do not have, were purged: so the answers are all there is. That is certain
    /// once all owners have answered under a higher purge number than that of the reader's context, and all fallback nodes have answered that
    /// they hold no copy, because a purge removes nothing while such copies exist.
    /// </summary>
    public bool IsPurgedSince(ulong purgeNumber) =>
        IsExhausted
        && !_mayBeAtFallback
        && IsMet(ofOwners: true)
        && _owners.All(owner => _answers.Exists(answer => answer.Replica == owner && answer.PurgeNumber > purgeNumber));

    /// <summary>True once no replica is left to wait for, or to ask, that could complete the read.</summary>
    public bool IsExhausted => _asked.Count == 0 && FindNext(isToAsk: false) is null;

    /// <summary>True once the read can be answered.</summary>
    /// <param name="now">Decides which versions have expired.</param>
    public bool IsEnough(DateTimeOffset now) =>
        IsMet(ofOwners: false)
        && (Merged?.Vector ?? VersionVector.Empty).Descends(_floor)
        && ((Merged is not null && !Merged.Resolve(Policy).IsDeletedAt(now)) || IsMet(ofOwners: true));

    /// <summary>The replicas to ask now. Each is returned once.</summary>
    /// <param name="now">Decides which versions have expired.</param>
    public IReadOnlyList<ReplicaId> Next(DateTimeOffset now)
    {
        if (IsEnough(now)) return [];
        List<ReplicaId>? next = null;
        // If every group has its answers and the read is still incomplete, the record is below the floor, or the key has no value and too few of the
        // answers are owners'. Any other replica may complete it, so all are asked; otherwise the read would wait for nothing until its deadline.
        while (FindNext(isToAsk: true) is { } replica)
        {
            (next ??= new(2)).Add(replica);
            _asked.Add(replica);
            if (_owners.IndexOf(replica) is var place and >= 0) _tried |= 1UL << place;
            else _fallbacksLeft!.Remove(replica);
        }

        return next ?? (IReadOnlyList<ReplicaId>)[];
    }

    /// <summary>An answer is late: one more replica may be asked.</summary>
    public void Hedge() => _hedges++;

    /// <summary>Takes the answer of a replica.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="record">Its record; null if it has none.</param>
    /// <param name="purgeNumber">The purge number under which it was read.</param>
    public void Answered(ReplicaId replica, Record? record, ulong purgeNumber = 0)
    {
        if (!_asked.Remove(replica)) return;
        if (IsStrict && !IsOwner(replica))
        {
            _mayBeAtFallback |= record is not null;
            return;
        }

        _answers.Add((replica, record, purgeNumber));
        if (record is not null) Merged = Merged is null ? record : Record.Merge(Merged, record);
    }

    /// <summary>A replica cannot answer.</summary>
    public void Failed(ReplicaId replica)
    {
        _mayBeAtFallback |= _asked.Remove(replica) && !IsOwner(replica);
    }

    private bool IsOwner(ReplicaId replica) => _owners.Contains(replica);

    private bool IsMet(bool ofOwners)
    {
        foreach (var group in _requirement.Groups)
        {
            if (CountIn(group, ofOwners) < group.Required) return false;
        }

        return true;
    }

    /// <summary>The number of answers that count in a group, or only those of owners.</summary>
    private int CountIn(QuorumGroup group, bool ofOwners = false)
    {
        var count = 0;
        foreach (var (replica, record, _) in _answers)
        {
            if ((IsOwner(replica) || (record is not null && !ofOwners)) && IsIn(group, replica)) count++;
        }

        return count;
    }

    private int AskedIn(QuorumGroup group)
    {
        var count = 0;
        foreach (var replica in _asked)
        {
            if (IsIn(group, replica)) count++;
        }

        return count;
    }

    private bool IsIn(QuorumGroup group, ReplicaId replica) =>
        group.Owners.Contains(replica) || (_fallbackDataCenters is not null && _fallbackDataCenters.TryGetValue(replica, out var where) && group.TakesFallbackOf(where));

    private bool IsLacking(QuorumGroup group) => CountIn(group) < group.Required;

    /// <summary>The next replica that may complete the read; null if there is none.</summary>
    /// <param name="isToAsk">True to skip groups for which enough replicas have been asked.</param>
    private ReplicaId? FindNext(bool isToAsk)
    {
        var isAnyLacking = false;
        foreach (var group in _requirement.Groups) isAnyLacking |= IsLacking(group);
        for (var place = 0; place < _owners.Length; place++)
        {
            if ((_tried & 1UL << place) == 0 && Helps(_owners[place])) return _owners[place];
        }

        if (_fallbacksLeft is null)
        {
            if ((isToAsk && isAnyLacking && !IsAnyToAskFor()) || (IsStrict && _answers.Count < _owners.Length)) return null;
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
            if (!isAnyLacking) return true;
            foreach (var group in _requirement.Groups)
            {
                if (IsLacking(group) && (!isToAsk || IsToAskFor(group)) && IsIn(group, replica)) return true;
            }

            return false;
        }
    }

    private bool IsToAskFor(QuorumGroup group) => CountIn(group) + AskedIn(group) < group.Required + _hedges;

    private bool IsAnyToAskFor()
    {
        foreach (var group in _requirement.Groups)
        {
            if (IsLacking(group) && IsToAskFor(group)) return true;
        }

        return false;
    }
}
