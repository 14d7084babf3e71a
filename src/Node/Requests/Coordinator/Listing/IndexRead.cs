using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads the first keys of a range from the key indexes of enough nodes to form a read quorum in every partition.</summary>
/// <remarks>
/// <para>A quorum in every partition takes most of the nodes, so all of them are asked at once, and hedging is unnecessary. The
/// responses must also satisfy <see cref="HintCoverage"/>. An owner learns of its hints with a delay, so a read of ordinary keys waits
/// briefly for the nodes beyond its quorum.</para>
/// <para>Each page ends at a different key. Beyond the earliest end, some partition may lack its quorum, so the read covers the range only
/// up to that key.</para>
/// </remarks>
internal sealed class IndexRead
{
    /// <summary>The approximate size limit of the distinct keys in all pages.</summary>
    private const int TotalBytes = 2 * 1024 * 1024;

    private const int MinimumPageBytes = 8 * 1024;

    private readonly Coordinator _coordinator;
    private readonly Operation _operation;
    private readonly IndexQuorums _quorums;
    private readonly HintCoverage _coverage;
    private readonly OrderedDictionary<ReplicaId, ReplicaKeys> _pages = [];

    /// <summary>For each group of <see cref="_quorums"/>, the owners that have responded, and those that cannot count.</summary>
    private readonly int[] _counted;
    private readonly int[] _excluded;

    /// <summary>The nodes that are running but have no usable index, each with the reason as a clause.</summary>
    private readonly Dictionary<ReplicaId, string> _withoutIndex = [];

    private int _groupsWithoutQuorum;
    private int _pending;

    /// <summary>When the read stops waiting for the remaining nodes. The last group to reach its quorum determines it.</summary>
    private long _graceEndsAt;

    /// <summary>The verdict of <see cref="_coverage"/> on the pages so far; null until it is needed.</summary>
    private bool? _isCovered;

    /// <summary>The last key that all pages cover; null if they all reach the end of the range.</summary>
    private ReadOnlyMemory<byte>? _completeTo;

    public IndexRead(Coordinator coordinator, Operation operation, IndexQuorums quorums)
    {
        (_coordinator, _operation, _quorums) = (coordinator, operation, quorums);
        _counted = new int[quorums.Groups.Length];
        _excluded = new int[quorums.Groups.Length];
        _coverage = new HintCoverage(quorums.Ring, () => quorums);
        _groupsWithoutQuorum = quorums.Groups.Length;
    }

    /// <inheritdoc cref="ReplicaKeyScan.ExpiredSince"/>
    public long? ExpiredSince { get; init; }

    /// <summary>The field index whose entries are read; null to read keys.</summary>
    public FieldIndex? Field { get; init; }

    /// <summary>True to read the nodes that can respond even if they form no quorum.</summary>
    public bool AllowIncomplete { get; init; }

    /// <summary>True if the pages must include the writes of sloppy quorums.</summary>
    public required bool ChecksHints { get; init; }

    public bool IsComplete => _groupsWithoutQuorum == 0 && (_isCovered ??= AreAllGroupsCovered());

    /// <summary>True once the read is complete, and no longer waits for the nodes beyond its quorum.</summary>
    public bool IsDone => (!IsWaiting || !ChecksHints || _coordinator.Now >= _graceEndsAt) && IsComplete;

    /// <summary>True while some node may still respond.</summary>
    public bool IsWaiting => _pending > 0;

    public bool HasPages => _pages.Count > 0;

    /// <inheritdoc cref="ReplicaKeys.HasTooManyUnsorted"/>
    public bool HasTooManyUnsorted => _pages.Values.Any(page => page.HasTooManyUnsorted);

    /// <summary>Set once some partition can no longer reach its quorum.</summary>
    public RequestFailure? Failure { get; private set; }

    /// <summary>The start of the part of the range that this read does not cover; empty if it covers the whole range.</summary>
    public ReadOnlyMemory<byte> Next => _completeTo is { } last ? KeyBounds.After(last.Span) : default;

    private Ring Ring => _quorums.Ring;

    /// <summary>Requests pages that together are very likely to cover the first <paramref name="wantedKeys"/> keys of the range.</summary>
    public void Begin(KeyBounds range, int wantedKeys)
    {
        for (var group = 0; group < _excluded.Length; group++) CheckFeasible(group);
        if (Failure is not null && !AllowIncomplete) return;
        foreach (var node in _quorums.Nodes)
        {
            _pending++;
            _coordinator.Send(_operation, node, RequestFor(node, range, wantedKeys));
        }
    }

    public void OnResponse(ReplicaId from, ReplicaReply reply)
    {
        _pending--;
        Count(from, reply);
        if (!IsWaiting && !IsComplete) Failure ??= HintCoverage.Failure;
    }

    /// <summary>The distinct entries before <see cref="Next"/>, in byte order. Some may be stale, deleted or expired.</summary>
    public List<Candidate> Candidates(bool includesHidden = false) =>
        Merge(page => page.Keys, _completeTo, Field is null ? key => key : IndexEntry.KeyOf, includesHidden);

    /// <summary>The distinct <see cref="ReplicaKeys.Unsorted"/> keys.</summary>
    public List<Candidate> Unsorted() => Merge(page => page.Unsorted, last: null, key => key, includesHidden: false);

    public RequestTimeout TimedOut()
    {
        if (_groupsWithoutQuorum == 0 && !IsComplete) return new RequestTimeout(0, 1) { Cause = HintCoverage.Failure.Cause };
        var weakest = Enumerable.Range(0, _counted.Length).MaxBy(group => _quorums.Groups[group].Group.Required - _counted[group]);
        var (_, requirement, owners) = _quorums.Groups[weakest];
        return requirement.TimedOut(new GroupCount(owners, _counted[weakest]));
    }

    private bool AreAllGroupsCovered() => _coverage.AreAllCurrent
        || _quorums.Groups.All(entry => _coverage.IsCovered(entry.Partition, Responding(entry.Group.Owners, entry.Partition)));

    private IEnumerable<ReplicaId> Responding(ImmutableArray<ReplicaId> owners, int partition) =>
        owners.Where(owner => _pages.TryGetValue(owner, out var page) && !IsLost(page, partition));

    /// <inheritdoc cref="Candidate.Sources"/>
    private ImmutableArray<ReplicaId> SourcesOf(int partition)
    {
        if (_coverage.AreAllCurrent) return [];
        ImmutableArray<ReplicaId> responding = [.. Responding(Ring.OwnerIdsOf(partition), partition)];
        return responding.All(owner => _coverage.IsCurrent(owner, partition)) ? [] : responding;
    }

    private void Count(ReplicaId from, ReplicaReply reply)
    {
        if (reply is not ReplicaKeys page || page is { IsEnd: false, Keys.IsEmpty: true })
        {
            if (reply is ReplicaRefusal { Reason: RefusalReason.IndexNotReady } refusal)
                _withoutIndex.Add(from, $"{Ring.NameOf(from)} reports that {refusal.Detail}");
            Exclude(from);
            return;
        }

        _pages.Add(from, page);
        if (!page.IsEnd && (_completeTo is not { } least || KeyBounds.Compare(page.Keys[^1], least) < 0)) _completeTo = page.Keys[^1];
        if (ChecksHints) _coverage.Add(from, page.Hints);
        _isCovered = null;
        foreach (var group in _quorums.GroupsOf(from))
        {
            if (IsLost(page, _quorums.Groups[group].Partition))
            {
                Exclude(group);
                continue;
            }

            if (++_counted[group] == _quorums.Groups[group].Group.Required) OnQuorum();
        }
    }

    private void OnQuorum()
    {
        _groupsWithoutQuorum--;
        var now = _coordinator.Now;
        _graceEndsAt = now + Math.Min(CandidateReads.GraceMilliseconds, (_operation.Deadline - now) / 4);
    }

    private List<Candidate> Merge(
        Func<ReplicaKeys, ImmutableArray<ReadOnlyMemory<byte>>> entriesOf, ReadOnlyMemory<byte>? last,
        Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> keyOf, bool includesHidden)
    {
        Invariant.Assert(IsComplete || AllowIncomplete);
        var heads = new PriorityQueue<(int Page, int Position), ReadOnlyMemory<byte>>(KeyComparer.Instance);
        for (var page = 0; page < _pages.Count; page++) Enqueue(page, 0);
        var candidates = new List<Candidate>();
        while (heads.TryDequeue(out var head, out var entry) && (last is null || KeyBounds.Compare(entry, last.Value) <= 0))
        {
            Enqueue(head.Page, head.Position + 1);
            var isRepeated = candidates.Count > 0 && candidates[^1].Position.Span.SequenceEqual(entry.Span);
            var (node, key) = (_pages.GetAt(head.Page).Key, keyOf(entry));
            if (!includesHidden && ReservedKeys.IsInternal(key.Span)) continue;

            // An index also has fallback copies and keys of partitions that have moved away. Only the owners' keys can be found.
            var partition = Ring.PartitionOf(Token.Of(key.Span));
            if (!Ring.OwnerIdsOf(partition).Contains(node)) continue;
            if (!isRepeated)
                candidates.Add(new Candidate(key, entry) { ListedBy = ChecksHints ? [] : null, Sources = SourcesOf(partition) });
            candidates[^1].ListedBy?.Add(node);
        }

        return candidates;

        void Enqueue(int page, int position)
        {
            var entries = entriesOf(_pages.GetAt(page).Value);
            if (position < entries.Length) heads.Enqueue((page, position), entries[position]);
        }
    }

    /// <summary>
    /// Sizes a node's page by its share of the keys, plus four standard deviations, because the shortest page limits all others. One more
    /// key shows whether the range continues.
    /// </summary>
    private ReplicaKeyScan RequestFor(ReplicaId node, KeyBounds range, int wantedKeys)
    {
        var share = (double)Ring.PartitionsOf(node) / Ring.Document.Partitions.Length;
        var expected = share * wantedKeys;
        var keys = 1 + Math.Min(wantedKeys, (int)(expected + (4 * Math.Sqrt(expected)) + 4));
        var bytes = Math.Clamp((int)(share * TotalBytes), MinimumPageBytes, ReplicaKeyScan.MaximumBytes);
        return new ReplicaKeyScan(range.From, range.Until, Math.Min(keys, ReplicaKeyScan.MaximumKeys), bytes)
        {
            ExpiredSince = ExpiredSince,
            Index = Field?.Id ?? KeyChange.KeyOrder,
        };
    }

    private bool IsLost(ReplicaKeys page, int partition)
    {
        foreach (var lost in page.Lost)
        {
            if (Ring.PartitionOf(lost.First) <= partition && partition <= Ring.PartitionOf(lost.Last)) return true;
        }

        return false;
    }

    private void Exclude(ReplicaId node)
    {
        foreach (var group in _quorums.GroupsOf(node)) Exclude(group);
    }

    private void Exclude(int group)
    {
        _excluded[group]++;
        CheckFeasible(group);
    }

    private void CheckFeasible(int position)
    {
        var (_, requirement, group) = _quorums.Groups[position];
        var available = group.Owners.Length - _excluded[position];
        if (Failure is not null || available >= group.Required) return;
        var reasons = group.Owners.Where(_withoutIndex.ContainsKey).Select(owner => _withoutIndex[owner]).ToList();
        Failure = available + reasons.Count >= group.Required
            ? new IndexNotReady(string.Join(", and ", reasons)) { Index = Field?.Name }
            : requirement.NotEnough(new GroupCount(group, available + reasons.Count));
    }
}
