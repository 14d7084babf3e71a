using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Reads the members' rows of a token range, so that together they contain every write that was acknowledged before the backup began. Each
/// instance runs once. See README.md.
/// </summary>
/// <remarks>
/// <para>The steps must run in this order:</para>
/// <list type="number">
/// <item>Check that the owners have all of their rows, and note their purge numbers.</item>
/// <item>Scan the members that do not serve the partition's reads: the other owners of a move, and the fallback nodes that the
/// <see cref="StraySurvey"/> has not ruled out. Each deletes its copy of a row only after an owner has stored it, so a row that is being
/// handed off is seen in this step or in the next.</item>
/// <item>Stream the rows of one owner. From the others, read only the parts in which their Merkle trees differ from these rows. In an
/// incremental backup, first use the trees to leave out the parts that have not changed (<see cref="ChangeSearch"/>).</item>
/// <item>Check that no owner has lost or given up the range, and that no purge could have removed a tombstone between two reads. Otherwise
/// an old value from the first read would have nothing to supersede it.</item>
/// </list>
/// <para>Memory is bounded because the range shrinks whenever a copy reaches its size limit.</para>
/// </remarks>
internal sealed class RangeRead
{
    private const int PageRows = 1024;
    private const int ComparedNodes = 1024;

    /// <summary>
    /// The number of runs in which each round looks for changes. The first reads only the memtables, and the second only the last change of
    /// each leaf, wherever it is.
    /// </summary>
    private static readonly int?[] SearchDepths = [0, null, 1, 2, 4, 8];

    private readonly IExportSource _source;
    private readonly ExportRequest _request;
    private readonly TokenState[] _known;
    private readonly ExportBuffers _buffers;
    private readonly int _limitBytes;
    private readonly RepairRange _leaves;
    private readonly ConcurrentDictionary<ReplicaId, string> _unreadable = new();
    private readonly ConcurrentDictionary<ReplicaId, ulong> _purgeNumbers = new();
    private ulong _floorRevision;
    private bool _isReadingOwners;

    /// <param name="source">The cluster.</param>
    /// <param name="request">The tokens to read. The read ends with the partition that contains the first one.</param>
    /// <param name="buffers">Holds the rows.</param>
    /// <param name="limitBytes">The size limit for one owner's rows, and for those of all other members together.</param>
    public RangeRead(IExportSource source, ExportRequest request, ExportBuffers buffers, int limitBytes)
    {
        (_source, _request, _known, _buffers, _limitBytes, Ring) = (source, request, request.Known, buffers, limitBytes, source.Ring);
        Unchanged = new bool[_known.Length];
        var requested = request.Range;
        Partition = Ring.PartitionOf(requested.First);
        Range = requested with { Last = new Token(Math.Min(requested.Last.Value, Ring.RangeOf(Partition).Last.Value)) };
        var leaves = source.Shape.RangeOf(Partition, Ring.Document.Partitions.Length);
        _leaves = source.Shape.RepairRangeOf(leaves);
    }

    public Ring Ring { get; }

    public int Partition { get; }

    /// <summary>Null to scan every member.</summary>
    public StraySurvey? Survey { get; init; }

    /// <summary>The tokens for which all copies are complete. A copy may also contain later rows.</summary>
    public TokenRange Range { get; private set; }

    /// <summary>For each known state, true if the copies omit its rows because every owner still holds exactly those.</summary>
    public bool[] Unchanged { get; private set; }

    /// <summary>The highest revision of the partition's purged strong keys.</summary>
    public ulong FloorRevision => _floorRevision;

    /// <summary>What the copies may lack. It is empty unless the request has a tolerance.</summary>
    public ExportGap Gap
    {
        get
        {
            var members = WhyLacksWrites() is null ? [] : ExportQuorum.MembersIn(Ring, _unreadable);
            return new ExportGap(Partition, [.. members.Where(IsInScope).Select(member => member.Name)], LacksOwners);
        }
    }

    private bool LacksOwners => ExportQuorum.LacksOwners(Ring, Partition, _unreadable);

    /// <summary>Returns the copy of every member that could be read.</summary>
    /// <exception cref="ExportException">The copies could lack an acknowledged write, and the request does not tolerate that.</exception>
    public async Task<IReadOnlyList<ReplicaCopy>> RunAsync(CancellationToken cancellation)
    {
        var (owned, strays) = await RunStepsAsync((owners, found) => ReadOwnersAsync(owners, found, cancellation), cancellation)
            .ConfigureAwait(false);
        return [.. owned ?? [], .. strays];
    }

    /// <summary>Like <see cref="RunAsync"/>, but reads only the owners' tree nodes (<see cref="RangeHashes.Agreed"/>).</summary>
    /// <exception cref="ExportException">The hashes could miss an acknowledged write.</exception>
    public async Task<ulong[]> ReadHashesAsync(int nodeLimit, CancellationToken cancellation)
    {
        var compared = Range;
        var (hashes, _) = await RunStepsAsync(async (owners, strays) =>
        {
            compared = Range;
            var nodes = new RangeHashes(_source.Shape, compared, nodeLimit, []);
            var replies = await AskTreesAsync(owners, nodes.QueryFor(_leaves), cancellation).ConfigureAwait(false);
            return nodes.Agreed([.. replies.Values], TokensOf(strays));
        }, cancellation).ConfigureAwait(false);
        return compared == Range ? hashes ?? [] : [];
    }

    private static IEnumerable<Token> TokensOf(List<ReplicaCopy> copies) =>
        copies.SelectMany(copy => copy.Rows).Select(row => RowKey.TokenOf(row.RowKey.Span));

    /// <summary>Returns null in place of the owners' result if none is readable, and the request tolerates that.</summary>
    private async Task<(T? Owned, List<ReplicaCopy> Strays)> RunStepsAsync<T>(
        Func<List<ReplicaId>, List<ReplicaCopy>, Task<T>> readOwners, CancellationToken cancellation)
        where T : class
    {
        var entry = Ring.PartitionAt(Partition);
        var owners = Ring.MembersAt(entry.Readers).Select(owner => owner.ReplicaId).ToList();
        var others = (await FindHoldersAsync(cancellation).ConfigureAwait(false)).Except(owners).ToList();
        foreach (var lost in Ring.MembersAt([.. entry.Holders]).Where(holder => !holder.IsPresent))
            _unreadable[lost.ReplicaId] = "declared lost";
        foreach (var down in owners.Concat(others).Where(member => !_source.IsReachable(member)))
            _unreadable.TryAdd(down, "unreachable");
        foreach (var remote in Ring.Members.Where(IsSkipped)) _unreadable[remote.ReplicaId] = "in another data center";
        RequireQuorum();

        await ReadEachAsync(owners, owner => CheckIntactAsync(owner, cancellation)).ConfigureAwait(false);
        var strays = await ReadEachAsync(others, member => ScanAsync(member, _limitBytes / others.Count, cancellation))
            .ConfigureAwait(false);
        if (LacksOwners) return (null, strays);
        _isReadingOwners = true;
        var owned = await readOwners(owners, strays).ConfigureAwait(false);

        await ReadEachAsync(owners, owner => CheckStillOwnerAsync(owner, cancellation)).ConfigureAwait(false);
        await RequireStillHeldAsync(strays, cancellation).ConfigureAwait(false);
        RequireSameRing();
        return (owned, strays);
    }

    /// <summary>The members that may hold a write which the backup needs.</summary>
    private async Task<List<ReplicaId>> FindHoldersAsync(CancellationToken cancellation)
    {
        var members = Ring.Members.Where(member => !IsSkipped(member)).Select(member => member.ReplicaId).ToList();
        if (Survey is null) return members;
        var owners = Ring.MembersAt([.. Ring.PartitionAt(Partition).Holders]).Select(owner => owner.ReplicaId).ToList();
        var fallbacks = await Survey.FindHoldersAsync(Ring, Partition, [.. members.Except(owners)], cancellation).ConfigureAwait(false);
        return [.. members.Intersect(owners), .. fallbacks];
    }

    private bool IsSkipped(RingMember member) => _request.Local?.Skips(Ring, member) == true;

    private async Task<List<ReplicaCopy>> ReadOwnersAsync(List<ReplicaId> owners, List<ReplicaCopy> strays, CancellationToken cancellation)
    {
        // Prefer the local disk, and otherwise spread the partitions over their owners.
        var remaining = new Queue<ReplicaId>(
            owners.Select((_, at) => owners[(at + Partition) % owners.Count]).OrderBy(owner => owner != _source.Self));
        var search = await SearchAsync(remaining, strays, cancellation).ConfigureAwait(false);
        var (unsettled, recent) = (search?.Unsettled ?? [Range], search?.RecentRows() ?? []);
        Unchanged = search?.Unchanged() ?? Unchanged;
        List<ReplicaCopy> primary = [];
        while (primary.Count == 0)
        {
            // If no owner remains, ReadEachAsync throws.
            primary = await ReadEachAsync([remaining.Dequeue()], owner => CopyAsync(owner, unsettled, recent, cancellation))
                .ConfigureAwait(false);
        }

        if (remaining.All(_unreadable.ContainsKey)) return primary;
        var rows = primary[0].Rows;
        var hashes = search?.HashesWith(Unchanged, rows)
            ?? new RangeHashes(_source.Shape, Range, ComparedNodes, rows.Select(RangeHashes.HashOf));
        var compared = await ReadEachAsync(remaining, async owner =>
        {
            // A newer response could differ in a settled node, of which the first owner's rows have not been read.
            var reply = search is null
                ? await AskTreeAsync(owner, hashes.QueryFor(_leaves), cancellation).ConfigureAwait(false)
                : search.ReplyOf(owner);
            return await CopyAsync(owner, hashes.Differences([reply]), rows, cancellation).ConfigureAwait(false);
        }).ConfigureAwait(false);
        return [.. primary, .. compared];
    }

    /// <summary>Looks for the changes in ever older runs of the first owner's stores. Returns null if no state has a hash.</summary>
    private async Task<ChangeSearch?> SearchAsync(IEnumerable<ReplicaId> owners, List<ReplicaCopy> strays, CancellationToken cancellation)
    {
        if (Array.TrueForAll(_known, state => state.Hash == 0)) return null;
        var search = new ChangeSearch(_source.Shape, Range, _known, TokensOf(strays));
        search.Compare(await AskTreesAsync(owners, search.QueryFor(_leaves), cancellation).ConfigureAwait(false));
        await ReadEachAsync(owners.Where(owner => !_unreadable.ContainsKey(owner)).Take(1), async owner =>
        {
            await FindRecentAsync(search, owner, cancellation).ConfigureAwait(false);
            return null;
        }).ConfigureAwait(false);
        return search;
    }

    private async Task FindRecentAsync(ChangeSearch search, ReplicaId owner, CancellationToken cancellation)
    {
        long budget = _limitBytes;
        // A node above the leaves also covers unchanged leaves, whose last changes are old.
        foreach (var depth in SearchDepths.Where(depth => depth is not null || search.ComparesLeaves).TakeWhile(_ => search.NeedsRows))
        {
            var rows = new List<ReplicaRow>();
            var request = RequestFor(search.Unsettled) with { NewestRuns = depth, WantsLastChanges = depth is null };
            await foreach (var frame in _source.ReadAsync(owner, request, cancellation).ConfigureAwait(false))
            {
                rows.AddRange(_buffers.Copy(frame));
                if ((budget -= StreamCodec.BytesOf(frame)) < 0) break;
            }

            search.Add(rows);
            if (budget < 0) return;
        }
    }

    /// <summary>Returns the response of every owner that is still readable.</summary>
    private async Task<ConcurrentDictionary<ReplicaId, ReplicaReply?>> AskTreesAsync(
        IEnumerable<ReplicaId> owners, TreeQuery? query, CancellationToken cancellation)
    {
        var replies = new ConcurrentDictionary<ReplicaId, ReplicaReply?>();
        await ReadEachAsync(owners, async owner =>
        {
            replies[owner] = await AskTreeAsync(owner, query, cancellation).ConfigureAwait(false);
            return null;
        }).ConfigureAwait(false);
        return replies;
    }

    private async Task<ReplicaReply?> AskTreeAsync(ReplicaId owner, TreeQuery? query, CancellationToken cancellation) =>
        query is null ? null : await _source.AskAsync(owner, query, Ring.Epoch, cancellation).ConfigureAwait(false);

    /// <summary>Builds an owner's copy from a stream of some ranges, and elsewhere from rows that it is known to hold.</summary>
    private async Task<ReplicaCopy?> CopyAsync(
        ReplicaId owner, ImmutableArray<TokenRange> streamed, List<ReplicaRow> held, CancellationToken cancellation)
    {
        var (copy, next) = (new ReplicaCopy(owner, Range.Last, _limitBytes), 0);
        streamed = streamed.RemoveAll(range => range.First > Range.Last);
        var (ofStream, ofHeld) = (new RangeCursor(streamed), new RangeCursor(streamed));
        var frames = streamed.IsEmpty ? AsyncEnumerable.Empty<ReplicaRows>() : _source.ReadAsync(owner, RequestFor(streamed), cancellation);
        await foreach (var frame in frames.ConfigureAwait(false))
        {
            foreach (var row in _buffers.Copy(frame))
            {
                var token = RowKey.TokenOf(row.RowKey.Span);
                AddHeldUpTo(token);
                if (ofStream.Contains(token)) copy.Add(row);
            }

            if (copy.IsFull) return copy;
        }

        AddHeldUpTo(Range.Last);
        return copy;

        void AddHeldUpTo(Token last)
        {
            for (; next < held.Count && RowKey.TokenOf(held[next].RowKey.Span) is var token && token <= last; next++)
            {
                if (!ofHeld.Contains(token)) copy.Add(held[next]);
            }
        }
    }

    /// <summary>A fenced stream would silently skip oversized records, so the fence is checked separately.</summary>
    private RowStreamRequest RequestFor(ImmutableArray<TokenRange> ranges) => new(_leaves)
    {
        From = RowKey.First(ranges[0].First),
        Until = RowKey.EndOf(ranges[^1].Last < Range.Last ? ranges[^1].Last : Range.Last),
        Tokens = ranges,
    };

    /// <summary>Reads page by page, because only owners serve streams. Nearly always, the first page is empty.</summary>
    private async Task<ReplicaCopy?> ScanAsync(ReplicaId member, int limitBytes, CancellationToken cancellation)
    {
        var copy = new ReplicaCopy(member, Range.Last, Math.Max(1, limitBytes));
        var scan = new ReplicaScan(RowKey.First(Range.First), RowKey.EndOf(Range.Last), PageRows, RecordQuery.MaximumLimitBytes);
        while (true)
        {
            var page = await PageAsync(member, scan, cancellation).ConfigureAwait(false);
            foreach (var row in _buffers.Copy(page).Where(row => RowKey.IsRecord(row.RowKey.Span))) copy.Add(row);
            if (page.IsEnd || copy.IsFull) return copy;
            scan = scan with { From = RowKey.After(page.Rows[^1].RowKey.Span) };
        }
    }

    /// <summary>Fails unless the owner's disk is acceptable, and it knows of the partition's last change and has lost no rows.</summary>
    private async Task<ReplicaCopy?> CheckIntactAsync(ReplicaId owner, CancellationToken cancellation)
    {
        var request = new RowStreamRequest(_leaves)
        {
            Filter = RowFilter.None,
            FenceEpoch = Ring.PartitionAt(Partition).ChangedInEpoch,
            AcceptsUnverified = _request.AcceptsUnverifiedDisks,
        };
        await foreach (var frame in _source.ReadAsync(owner, request, cancellation).ConfigureAwait(false))
        {
            _purgeNumbers.TryAdd(owner, frame.PurgeNumber);
            lock (_unreadable) _floorRevision = Math.Max(_floorRevision, frame.Floor.Revision);
        }

        return null;
    }

    /// <summary>A scan is rejected if rows of the range have been lost, or if the partition has moved in the owner's ring.</summary>
    private async Task<ReplicaCopy?> CheckStillOwnerAsync(ReplicaId owner, CancellationToken cancellation)
    {
        var scan = new ReplicaScan(RowKey.First(Range.First), RowKey.EndOf(Range.Last), LimitRows: 1, LimitBytes: 1) { OmitsValues = true };
        var page = await PageAsync(owner, scan, cancellation).ConfigureAwait(false);
        // Every owner raises its purge number before any of them removes a tombstone.
        return page.PurgeNumber > _purgeNumbers[owner] ? throw Purged() : null;
    }

    /// <summary>
    /// A purge that began before the read may have waited for these stray copies to be handed off, and then removed the tombstones that
    /// supersede them. It cannot have done so while they still exist.
    /// </summary>
    private async Task RequireStillHeldAsync(List<ReplicaCopy> strays, CancellationToken cancellation)
    {
        foreach (var before in strays.Where(copy => copy.Rows.Count > 0))
        {
            var now = await ReadEachAsync([before.Source], member => ScanAsync(member, (int)before.Bytes, cancellation))
                .ConfigureAwait(false);
            var held = now.SelectMany(copy => copy.Rows).Select(row => row.RowKey.ToArray()).ToHashSet(RowKeyComparer.Instance);
            if (before.Rows.Any(row => RowKey.TokenOf(row.RowKey.Span) <= Range.Last && !held.Contains(row.RowKey.ToArray())))
                throw Purged();
        }
    }

    private void RequireSameRing()
    {
        var now = _source.Ring;
        if (now.Epoch != Ring.Epoch
            && (RingFence.ChangedIn(now, Range) > Ring.Epoch
                || !now.Members.Select(member => member.ReplicaId).SequenceEqual(Ring.Members.Select(member => member.ReplicaId))
                || !now.Document.ConflictRules.Select(ValueOf).SequenceEqual(Ring.Document.ConflictRules.Select(ValueOf))))
        {
            throw RingChanged();
        }

        static (string, ConflictPolicy) ValueOf(ConflictRule rule) => (Convert.ToHexString(rule.Prefix.AsSpan()), rule.Policy);
    }

    private async Task<ReplicaRows> PageAsync(ReplicaId member, ReplicaScan scan, CancellationToken cancellation)
    {
        var reply = await _source.AskAsync(member, scan, Ring.Epoch, cancellation).ConfigureAwait(false);
        if (reply is ReplicaRefusal { Reason: RefusalReason.StaleRing }) throw RingChanged();
        return PartitionExchange.Expect<ReplicaRows>(reply);
    }

    /// <summary>Runs a step on the members that are still readable, and shrinks the range to what all of their copies cover.</summary>
    private async Task<List<ReplicaCopy>> ReadEachAsync(IEnumerable<ReplicaId> members, Func<ReplicaId, Task<ReplicaCopy?>> read)
    {
        var results = await Task.WhenAll(members.Where(member => !_unreadable.ContainsKey(member)).Select(async member =>
        {
            try
            {
                return await read(member).ConfigureAwait(false);
            }
            catch (RefusalException e)
            {
                _unreadable[member] = e.Refusal.Detail.TrimEnd('.');
                return null;
            }
        })).ConfigureAwait(false);
        RequireQuorum();
        var copies = results.OfType<ReplicaCopy>().ToList();
        foreach (var copy in copies.Where(copy => copy.Last < Range.Last)) Range = Range with { Last = copy.Last };
        return copies;
    }

    private void RequireQuorum()
    {
        if (_unreadable.IsEmpty) return;
        if (_request.Tolerance == ExportTolerance.None && WhyLacksWrites() is { } lacksWrites) throw new ExportException(lacksWrites);
        if (_request.NeedsMajorities && ExportQuorum.WhyLacksMajority(Ring, Partition, _unreadable) is { } lacksMajority)
            throw new ExportException(lacksMajority);
        if (_isReadingOwners && LacksOwners)
            throw new ExportException($"The last owner of partition {Partition} failed while it was being read.", isRace: true);
        _request.Local?.RequireCommittedValues(Ring, Partition, owner => !_unreadable.ContainsKey(owner));
    }

    private string? WhyLacksWrites() => ExportQuorum.WhyLacksWrites(
        Ring, Partition, _unreadable, member => _source.Has(member, NodeFeature.SecondCopies), _request.Local);

    private bool IsInScope(RingMember member) => _request.Local is not { } local || Ring.DataCenterOf(member) == local.DataCenter;

    private ExportException RingChanged() => new($"The ring changed while partition {Partition} was being read.", isRace: true);

    private ExportException Purged() => new($"Partition {Partition} was purged while it was being read.", isRace: true);
}
