using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Gives a purge access to this node's stores. The methods throw only on cancellation.</summary>
internal interface IPurgeStore
{
    /// <summary>
    /// Removes records unless they have changed. Returns <see cref="PurgeApplied"/> or <see cref="ReplicaRefusal"/> for each.
    /// </summary>
    Task<ReplicaReply[]> RemoveAsync(IReadOnlyList<RemoveRequest> requests, CancellationToken cancellation);

    /// <summary>Prunes a record's version vector. Returns <see cref="PurgeApplied"/> or <see cref="ReplicaRefusal"/>.</summary>
    Task<ReplicaReply> PruneAsync(PruneRequest request, CancellationToken cancellation);

    /// <summary>
    /// Waits until every write that the stores have accepted is durable. Returns <see cref="ReplicaStored"/> or
    /// <see cref="ReplicaRefusal"/>.
    /// </summary>
    Task<ReplicaReply> SettleAsync(CancellationToken cancellation);
}

/// <summary>This node's role in a partition, according to its ring.</summary>
/// <param name="Digest">A hash of the partition's placement (<see cref="Ring.PurgeDigestOf"/>).</param>
/// <param name="IsOwner">Whether this node is a replica of the partition.</param>
internal readonly record struct PurgeRole(ulong Digest, bool IsOwner)
{
    /// <summary>Returns null if the range is not a partition of the ring.</summary>
    public static PurgeRole? Of(Ring? ring, RepairRange range, ReplicaId self)
    {
        if (ring is null || 1L << (int)range.LeafBits < ring.Document.Partitions.Length) return null;
        var partition = ring.PartitionOf(TokenRange.Of(range).First);
        return ring.RangeOf(partition) == TokenRange.Of(range)
            ? new PurgeRole(ring.PurgeDigestOf(partition), ring.WriteOwnerIdsOf(partition).Contains(self))
            : null;
    }
}

/// <summary>
/// Executes the steps of a purge on one member: raises the purge number, lists removable records, removes and prunes records, and records
/// the end of the purge.
/// </summary>
/// <remarks>
/// <para>The order of the steps makes a purge safe. A member makes the new number durable, and from then on rejects data with an older
/// number. Before responding, it waits for every write that it accepted under an older number, so that its list and its search for stray
/// copies include them. The replicas list their records a second time after all participants have raised it. A record that is missing
/// from the second lists is in no store, and in no message that a member would still accept. The first lists, from before the number was
/// raised, determine which records may be removed (<see cref="PurgeCandidates"/>).</para>
/// <para>Reads from disk on the calling thread, subject to the repair rate limit.</para>
/// </remarks>
/// <param name="table">The purge numbers.</param>
/// <param name="rows">The rows of this node's stores.</param>
/// <param name="store">Changes the stores.</param>
/// <param name="disk">Limits the rate at which rows are read.</param>
/// <param name="roleOf">Returns this node's role in a partition; null if it has no ring, or its ring has no such partition.</param>
/// <param name="marks">Decides which retry marks must stay.</param>
internal sealed class PurgeServer(
    PurgeTable table, IReplicaRows rows, IPurgeStore store, IRateLimiter disk, Func<RepairRange, PurgeRole?> roleOf, MarkRetention marks)
{
    /// <summary>Leaves room in a <see cref="PurgePrune"/> for keys that share a token.</summary>
    public const int PrunedKeysPerPage = PurgePrune.MaximumKeys / 2;

    /// <summary>A page ends after the row that exceeds this size, which bounds the response time.</summary>
    private const int PageBytes = 4 * 1024 * 1024;

    /// <summary>Versions that expired at or before this time count as deleted. Null if this node's clock is not trusted.</summary>
    public Func<long?> ExpiredBy { get; init; } = () => null;

    /// <summary>
    /// Called when this node finds stray copies, which block the purge. Copies without hints must be handed off to the replicas, or they
    /// would block every purge of the partition.
    /// </summary>
    public Action<TokenRange> CopiesFound { get; init; } = _ => { };

    /// <summary>
    /// Called with each record that is about to be removed, to close its dot epoch early. The store would otherwise park each removal
    /// separately, and split the batch into several commits.
    /// </summary>
    public Action<Token, Record> BeforeRemoving { get; init; } = (_, _) => { };

    /// <summary>Called with each key whose record has an intent or a before-image. Returns false if the key has become ordinary.</summary>
    public Func<ReadOnlyMemory<byte>, bool> KeepsTransactionState { get; init; } = _ => true;

    /// <summary>Returns the mark term that all stores enforce (<see cref="RingFence"/>); 0 while they are adopting a ring.</summary>
    public Func<uint> AppliedTerm { get; init; } = () => 0;

    /// <summary>Executes one step.</summary>
    public async Task<ReplicaReply> HandleAsync(PurgeRequest request, CancellationToken cancellation)
    {
        if (roleOf(request.Range) is not { } role || role.Digest != request.Ticket.RingDigest) return OtherRing(request);
        var range = TokenRange.Of(request.Range);
        var (number, id) = (request.Ticket.Number, request.Ticket.Id);
        switch (request)
        {
            case PurgeRaise:
                return await RaiseAsync(request, role, cancellation).ConfigureAwait(false);
            case PurgeClose close:
                return table.Close(range, number, id, stray => stray.Without(close.Cleared, number).SurveyedIn(close.SurveyedTerm))
                    ? new ReplicaStored()
                    : Overtaken(range);
            case PurgeList or PurgeRemove or PurgePrune when !role.IsOwner:
                return new ReplicaRefusal(RefusalReason.StaleRing, "it is not a replica of the partition");
            case PurgeList { Ticket.Id: PurgeList.BeforeRaising } list:
                return await ListAsync(range, list.FromToken, list.Limit, cancellation).ConfigureAwait(false);
            case PurgeList or PurgeRemove or PurgePrune when !table.IsOf(range, number, id):
                return Overtaken(range);
            case PurgeList list:
                return await ListAsync(range, list.FromToken, list.Limit, cancellation).ConfigureAwait(false);
            case PurgeRemove remove when remove.Tokens.Zip(remove.Tokens.Skip(1)).Any(pair => pair.First > pair.Second):
                return new ReplicaRefusal(RefusalReason.NotComparable, "the tokens are not in ascending order");
            case PurgeRemove remove:
                return await RemoveAsync(remove, cancellation).ConfigureAwait(false);
            case PurgePrune prune:
                return await PruneAsync(range, prune, cancellation).ConfigureAwait(false);
            default:
                return new ReplicaRefusal(RefusalReason.NotComparable, $"{request.GetType().Name} is not a supported purge request");
        }
    }

    /// <summary>Tells an owner in which of its partitions this node has records or stray marks.</summary>
    public async Task<ReplicaReply> ReportAsync(HoldingsQuery query, CancellationToken cancellation)
    {
        if (AppliedTerm() < query.Term) return new ReplicaRefusal(RefusalReason.StaleRing, "it has not applied the current ring yet");
        var settled = await store.SettleAsync(cancellation).ConfigureAwait(false);
        if (settled is not ReplicaStored) return settled;

        var held = ImmutableArray.CreateBuilder<uint>();
        foreach (var (index, range) in query.Partitions.Select(TokenRange.Of).Index())
        {
            // Read the marks last: a record that has been passed on and removed in the meantime has left one.
            if (HoldsAny(range) || !table.MarksOf(range).Holders.IsEmpty) held.Add((uint)index);
        }

        return new HoldingsReport(held.ToImmutable());
    }

    /// <summary>Reads the candidates of a purge to find what their removal needs. Omits those that have changed.</summary>
    public async Task<Dictionary<(ulong Token, ulong Hash), PurgeNeeds?>> NeedsOfAsync(
        HashSet<(ulong Token, ulong Hash)> candidates, PurgeTopology topology, CancellationToken cancellation)
    {
        Dictionary<(ulong Token, ulong Hash), PurgeNeeds?> needs = [];
        ImmutableArray<ulong> tokens = [.. candidates.Select(candidate => candidate.Token).Distinct().Order()];
        foreach (var (index, row) in TokenLookup.RecordsAt(rows, tokens))
        {
            await disk.SpendAsync(row.Key.Length + row.Value.Length, cancellation).ConfigureAwait(false);
            var record = RecordCodec.Decode(row.Value);
            var key = RowKey.KeyOf(row.Key);
            var candidate = (tokens[index], RegisterCodec.PurgeHashOf(row.Value, record, key.Span));
            if (candidates.Contains(candidate)) needs[candidate] = PurgeNeeds.Of(record, key, topology);
        }

        return needs;
    }

    /// <summary>
    /// True if this node holds any record that a purge could remove or prune. Otherwise the purge number need not be raised.
    /// </summary>
    public async Task<bool> HasCandidatesAsync(TokenRange range, CancellationToken cancellation)
    {
        var expiredBy = ExpiredBy();
        foreach (var row in Rows(range, range.First).Where(row => RowKey.IsRecord(row.Key.Span)))
        {
            await disk.SpendAsync(row.Key.Length + row.Value.Length, cancellation).ConfigureAwait(false);
            var outline = RecordOutline.Of(row.Value.Span);
            if (IsToRemove(row, outline, expiredBy) || ToPrune(row, outline) is not null) return true;
        }

        return false;
    }

    /// <summary>
    /// Returns a page of local records that a purge may prune, and the token to continue from (null after the last page).
    /// </summary>
    public async Task<(ImmutableArray<PrunedKey> Keys, ulong? Next)> ToPruneAsync(
        TokenRange range, ulong fromToken, CancellationToken cancellation)
    {
        var keys = ImmutableArray.CreateBuilder<PrunedKey>();
        foreach (var row in Rows(range, new Token(fromToken)).Where(row => RowKey.IsRecord(row.Key.Span)))
        {
            var token = RowKey.TokenOf(row.Key.Span).Value;
            if (keys.Count >= PrunedKeysPerPage && keys[^1].Token != token) return (keys.ToImmutable(), token);
            await disk.SpendAsync(row.Key.Length + row.Value.Length, cancellation).ConfigureAwait(false);
            if (ToPrune(row, RecordOutline.Of(row.Value.Span)) is { } record)
                keys.Add(new PrunedKey(token, record.Hash, [.. record.Entries.Select(entry => entry.Actor)]));
        }

        return (keys.ToImmutable(), null);
    }

    /// <summary>The current local records with these ascending tokens, if a purge may prune them.</summary>
    public List<PrunableRecord> PrunableAt(ImmutableArray<ulong> tokens) =>
    [
        .. TokenLookup.RecordsAt(rows, tokens)
            .Select(found => ToPrune(found.Row, RecordOutline.Of(found.Row.Value.Span)))
            .OfType<PrunableRecord>(),
    ];

    private async Task<ReplicaReply> RaiseAsync(PurgeRequest raise, PurgeRole role, CancellationToken cancellation)
    {
        // A member that has adopted this number may have handed off its copies under it, and a duplicate could still be in flight.
        var range = TokenRange.Of(raise.Range);
        if (!table.TryRaise(range, raise.Ticket.Number, raise.Ticket.Id, acceptsAdopted: role.IsOwner)) return Overtaken(range);
        var settled = await store.SettleAsync(cancellation).ConfigureAwait(false);
        if (settled is not ReplicaStored) return settled;

        var holdsCopies = !role.IsOwner && HoldsAny(range);
        if (holdsCopies) CopiesFound(range);
        var stray = table.MarksOf(range);

        // Under a newer ring, this node may have sent records to an owner that the purge does not know.
        if (roleOf(raise.Range) != role) return OtherRing(raise);
        return new PurgeRaised(holdsCopies) { Holders = [.. stray.Holders.Select(mark => mark.Holder)], SurveyedTerm = stray.SurveyedTerm };
    }

    private static ReplicaRefusal OtherRing(PurgeRequest request) =>
        new(RefusalReason.StaleRing, $"its ring's members or replicas differ from those in ring {request.Ticket.RingEpoch}");

    /// <summary>True if a purge could remove a record. A record with one live version is not decoded.</summary>
    private bool IsToRemove(StorageRow row, in RecordOutline outline, long? expiredBy)
    {
        if (outline.HasTransactionState && KeepsTransactionState(RowKey.KeyOf(row.Key))) return false;
        var isLive = outline is { Siblings: 1, Values: 1 } && !(outline.LatestExpiry <= expiredBy);
        if (isLive) return false;

        var record = RecordCodec.Decode(row.Value);
        if (!outline.IsRegister) return record.IsGone(expiredBy) && !marks.Retains(record);
        var retainedAfter = expiredBy - RecordClassifier.StrongRetentionMilliseconds;
        return record.IsGone(retainedAfter) && record.LatestTimestamp.UnixMilliseconds <= retainedAfter
            && !RegisterCodec.Decode(row.Value).HasUnreachableStamp(expiredBy!.Value);
    }

    /// <summary>Returns null unless a purge should prune the record, or at least note its vector for <see cref="MarkRetention"/>.</summary>
    private PrunableRecord? ToPrune(StorageRow row, in RecordOutline outline)
    {
        if (outline.IsRegister || (outline.VectorEntries < Pruning.PruneFrom && !outline.HasSupersededRetries)) return null;
        var record = RecordCodec.Decode(row.Value);
        var entries = Pruning.PrunableOf(record, table.IsFormerMember);
        if (entries.IsEmpty && !marks.IsToPrune(record)) return null;

        // Pruning keeps the versions, so their timestamps still hide older ones.
        var reports = ReportsNeeded.Of(record, isLastWriteWins: false);
        return new PrunableRecord(RowKey.TokenOf(row.Key.Span).Value, record.Hash(RowKey.KeyOf(row.Key).Span), entries, reports);
    }

    private ReplicaRefusal Overtaken(TokenRange range)
    {
        var number = table.Of(range).Number;
        return new ReplicaRefusal(RefusalReason.StalePurge, $"another purge has raised the number to {number}") { PurgeNumber = number };
    }

    private bool HoldsAny(TokenRange range) => Rows(range, range.First).Any(row => RowKey.IsRecord(row.Key.Span));

    private async Task<LeafEntries> ListAsync(TokenRange range, ulong fromToken, uint limit, CancellationToken cancellation)
    {
        var tokens = ImmutableArray.CreateBuilder<ulong>();
        var hashes = ImmutableArray.CreateBuilder<ulong>();
        var expiredBy = ExpiredBy();
        var bytes = 0L;
        ulong? next = null;
        var last = 0UL;
        foreach (var row in Rows(range, new Token(Math.Max(fromToken, range.First.Value))))
        {
            if (!RowKey.IsRecord(row.Key.Span)) continue;
            var token = RowKey.TokenOf(row.Key.Span).Value;
            if ((tokens.Count >= limit || bytes >= PageBytes) && token != last)
            {
                next = token;
                break;
            }

            last = token;
            bytes += row.Key.Length + row.Value.Length;
            var outline = RecordOutline.Of(row.Value.Span);
            if (!IsToRemove(row, outline, expiredBy)) continue;
            var key = RowKey.KeyOf(row.Key);
            tokens.Add(token);
            hashes.Add(outline.IsRegister
                ? RegisterCodec.PurgeHashOf(row.Value, RecordCodec.Decode(row.Value), key.Span)
                : RecordHashReader.Hash(row.Value, key.Span));
        }

        await disk.SpendAsync(bytes, cancellation).ConfigureAwait(false);
        return new LeafEntries(tokens.ToImmutable(), hashes.ToImmutable(), IsEnd: next is null, next ?? 0);
    }

    private async Task<ReplicaReply> RemoveAsync(PurgeRemove remove, CancellationToken cancellation)
    {
        var expiredBy = ExpiredBy();
        var requests = new List<RemoveRequest>(remove.Tokens.Length);
        foreach (var (index, row) in TokenLookup.RecordsAt(rows, remove.Tokens))
        {
            var record = RecordCodec.Decode(row.Value);
            if (RegisterCodec.PurgeHashOf(row.Value, record, RowKey.KeyOf(row.Key).Span) != remove.Hashes[index]) continue;
            BeforeRemoving(new Token(remove.Tokens[index]), record);
            requests.Add(new RemoveRequest(row.Key, remove.Hashes[index])
            {
                PurgeNumber = remove.Ticket.Number,
                ExpiredBy = expiredBy,
                RingEpoch = remove.Ticket.RingEpoch,
            });
        }

        return Summarize(await store.RemoveAsync(requests, cancellation).ConfigureAwait(false));
    }

    private async Task<ReplicaReply> PruneAsync(TokenRange range, PurgePrune prune, CancellationToken cancellation)
    {
        table.NotePruned(range, prune.Keys);
        var requests = new List<PruneRequest>();
        foreach (var key in prune.Keys)
        {
            var token = new Token(key.Token);
            foreach (var row in Rows(new TokenRange(token, token), token).Where(row => RowKey.IsRecord(row.Key.Span)))
            {
                // Each owner applies the retention itself, because the purge's leader may run a release without it.
                var expired = marks.TakeExpired(RowId.FromRowKey(row.Key), RecordCodec.Decode(row.Value));
                requests.Add(new PruneRequest(row.Key, key.Hash, key.Actors) { PurgeNumber = prune.Ticket.Number, Expired = expired });
            }
        }

        return Summarize(await Task.WhenAll(requests.Select(request => store.PruneAsync(request, cancellation))).ConfigureAwait(false));
    }

    /// <summary>Returns the first failure, or else the number of changed records.</summary>
    private static ReplicaReply Summarize(ReplicaReply[] replies) =>
        replies.FirstOrDefault(reply => reply is not PurgeApplied)
        ?? new PurgeRemoved((uint)replies.Count(reply => reply is PurgeApplied { IsChanged: true }));

    private IEnumerable<StorageRow> Rows(TokenRange range, Token from) =>
        rows.Scan(RowKey.First(from), range.Last.Value == ulong.MaxValue ? [] : RowKey.First(new Token(range.Last.Value + 1)));
}
