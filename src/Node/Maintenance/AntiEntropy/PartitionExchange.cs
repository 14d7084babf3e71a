using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One anti-entropy exchange: finds the records of a partition that differ between two replicas and brings both up to date. Has no disk,
/// network or clock dependencies of its own.
/// </summary>
/// <remarks>
/// <para>The exchange compares the partition's top Merkle tree nodes and descends into those that differ, down to the leaves, or to their
/// <see cref="Subleaves"/> if both nodes have them. There, it compares every record's token and hash, page by page. For tokens with
/// different hashes, it fetches the peer's records, merges them, and sends back what the peer lacks (<see cref="RecordRepair"/>). Records
/// are compared by hash, so two records with equal version vectors but different siblings count as different.</para>
/// <para>Writes continue during an exchange, so the two sides respond at different points in time. The resulting differences cost a few
/// bytes and are merged like any other.</para>
/// <para>One size-limited request is in flight at a time. The pending tree nodes lie along one path from the top: at most the children of
/// <see cref="NodesAtOnce"/> nodes per level, plus the partition's leaves.</para>
/// </remarks>
internal sealed class PartitionExchange
{
    /// <summary>How many tree nodes are expanded per request. The half-hashes of their children total 32 KiB.</summary>
    private const int NodesAtOnce = TreeQuery.MaximumHashes / LeafShape.FanOut;

    /// <summary>Up to this many nodes, request their grandchildren directly. The extra bytes cost less than another round trip.</summary>
    private const int FewNodes = 4;

    /// <summary>Leaves whose records are compared together.</summary>
    private const int LeavesAtOnce = 256;

    /// <summary>Leaves whose subleaves are requested together.</summary>
    private const int DividedLeavesAtOnce = TreeQuery.MaximumHashes / 2 >> TreeQuery.MaximumSubleafBits;

    /// <summary>Entries in a page; their tokens and hashes are 32 KiB.</summary>
    private const int EntriesAtOnce = 2048;

    /// <summary>The entries that are offered first, to learn whether the peer lacks most of a page.</summary>
    private const int SampleEntries = 16;

    /// <summary>Smaller pages are offered whole, because a sample would save the peer too little.</summary>
    private const int SampledPageEntries = 8 * SampleEntries;

    private readonly ILocalSide _local;
    private readonly IRepairSide _remote;
    private readonly IRateLimiter _rateLimiter;
    private readonly RepairRange _range;
    private readonly CancellationToken _cancellation;
    private readonly ExchangeTally _tally = new();
    private readonly RecordRepair _recordRepair;

    private PartitionExchange(
        ILocalSide local, IRepairSide remote, IRateLimiter rateLimiter, RepairRange range, ExchangeMode mode,
        CancellationToken cancellation)
    {
        _local = local;
        _remote = remote;
        _rateLimiter = rateLimiter;
        _range = range;
        _cancellation = cancellation;
        _recordRepair = new RecordRepair(local, SendRemoteAsync, range, mode, cancellation);
    }

    /// <summary>Runs an exchange to completion. Only cancellation throws.</summary>
    /// <param name="local">This node.</param>
    /// <param name="remote">The peer.</param>
    /// <param name="rateLimiter">Limits the network rate.</param>
    /// <param name="range">The partition.</param>
    /// <param name="mode">The direction in which to send records.</param>
    /// <param name="cancellation">Ends the exchange early: <see cref="OperationCanceledException"/>.</param>
    public static async Task<ExchangeReport> RunAsync(
        ILocalSide local, IRepairSide remote, IRateLimiter rateLimiter, RepairRange range, ExchangeMode mode,
        CancellationToken cancellation)
    {
        var exchange = new PartitionExchange(local, remote, rateLimiter, range, mode, cancellation);
        try
        {
            await (mode == ExchangeMode.Give ? exchange.GiveAsync() : exchange.CompareAsync(mode)).ConfigureAwait(false);
            // Records that could not be sent or fetched still differ, which a caller must know before it drops or purges anything.
            return exchange._tally.Report(exchange._recordRepair.Withheld);
        }
        catch (RefusalException e)
        {
            return exchange._tally.Report(e.Refusal);
        }
    }

    private async Task CompareAsync(ExchangeMode mode)
    {
        var (level, top) = LeafShape.TopOf(new LeafRange((int)_range.FromLeaf, (int)_range.UntilLeaf));
        var pending = new Stack<(int Level, ImmutableArray<uint> Nodes)>();
        Push(level, await DifferingAsync(level, [.. top], depth: 0).ConfigureAwait(false));
        while (pending.TryPop(out var next))
        {
            var isDivided = next.Level == 0 && _local.HasSubleaves;
            var leafLimit = isDivided ? DividedLeavesAtOnce : LeavesAtOnce;
            var limit = next.Level == 0 ? leafLimit : NodesAtOnce;
            if (next.Nodes.Length > limit) Push(next.Level, next.Nodes[limit..]);
            var nodes = next.Nodes.Length > limit ? next.Nodes[..limit] : next.Nodes;
            if (next.Level == 0)
            {
                await (isDivided ? RepairSubleavesAsync(nodes, mode) : RepairAsync(QueryFor(nodes), mode)).ConfigureAwait(false);
                continue;
            }

            var depth = nodes.Length <= FewNodes ? Math.Min(TreeQuery.MaximumDepth, next.Level) : 1;
            Push(next.Level - depth, await DifferingAsync(next.Level, nodes, depth).ConfigureAwait(false));
        }

        void Push(int level, ImmutableArray<uint> nodes)
        {
            if (!nodes.IsEmpty) pending.Push((level, nodes));
        }
    }

    /// <summary>
    /// Finds the differing tree nodes <paramref name="depth"/> levels below the given ones, or among them for depth 0. Compares the lower
    /// half of each hash first, and the upper halves only under nodes where all lower halves match.
    /// </summary>
    private async Task<ImmutableArray<uint>> DifferingAsync(int level, ImmutableArray<uint> nodes, int depth)
    {
        var differing = new SortedSet<uint>();
        var unclear = await AddDifferingAsync(level, nodes, depth, isUpperHalf: false, differing).ConfigureAwait(false);
        if (!unclear.IsEmpty) await AddDifferingAsync(level, unclear, depth, isUpperHalf: true, differing).ConfigureAwait(false);
        return [.. differing];
    }

    /// <summary>Adds the differing tree nodes to the set. Returns the given nodes under which no difference was found.</summary>
    private async Task<ImmutableArray<uint>> AddDifferingAsync(
        int level, ImmutableArray<uint> nodes, int depth, bool isUpperHalf, SortedSet<uint> differing)
    {
        var query = new TreeQuery(_range, (uint)level, nodes, (uint)depth, isUpperHalf);
        var remote = await SendRemoteAsync<TreeHashes>(query).ConfigureAwait(false);
        var local = await SendLocalAsync<TreeHashes>(query).ConfigureAwait(false);
        var each = TreeQuery.HashesPerNode(depth);
        if (remote.Hashes.Length != nodes.Length * each || local.Hashes.Length != remote.Hashes.Length)
        {
            throw new RefusalException(new ReplicaRefusal(
                RefusalReason.NotComparable, $"the peer sent {remote.Hashes.Length} hashes for {nodes.Length} tree nodes"));
        }

        var unclear = ImmutableArray.CreateBuilder<uint>();
        for (var node = 0; node < nodes.Length; node++)
        {
            var found = differing.Count;
            for (var index = 0; index < each; index++)
            {
                if (remote.Hashes[node * each + index] == local.Hashes[node * each + index]) continue;
                differing.Add(depth == 0 ? nodes[node] : (uint)(nodes[node] * each + index));
            }

            if (differing.Count == found && depth > 0) unclear.Add(nodes[node]);
        }

        return unclear.ToImmutable();
    }

    /// <summary>Repairs the parts of some leaves that differ, at the resolution of the node that divides them less finely.</summary>
    private async Task RepairSubleavesAsync(ImmutableArray<uint> leaves, ExchangeMode mode)
    {
        var query = new TreeQuery(_range, Level: 0, leaves, Depth: 0, IsUpperHalf: false) { SubleafBits = TreeQuery.MaximumSubleafBits };
        var local = new SubleafHashes(query, await SendLocalAsync<TreeHashes>(query).ConfigureAwait(false));
        query = query with { SubleafBits = (uint)local.Bits };
        var remote = new SubleafHashes(query, await SendRemoteAsync<TreeHashes>(query).ConfigureAwait(false));
        foreach (var subleaves in local.DifferencesFrom(remote).Chunk(LeavesAtOnce))
            await RepairAsync(QueryFor([.. subleaves]) with { SubleafBits = (uint)remote.Bits }, mode).ConfigureAwait(false);
    }

    private LeafQuery QueryFor(ImmutableArray<uint> leaves) => new(_range, leaves, FromToken: 0, EntriesAtOnce);

    private Task RepairAsync(LeafQuery leaves, ExchangeMode mode) =>
        mode == ExchangeMode.Push ? OfferAsync(leaves, isSampled: false) : CompareLeavesAsync(leaves);

    private async Task CompareLeavesAsync(LeafQuery leaves)
    {
        var from = 0UL;
        for (var isEnd = false; !isEnd;)
        {
            var query = leaves with { FromToken = from };
            var remote = await SendRemoteAsync<LeafEntries>(query).ConfigureAwait(false);
            var local = await SendLocalAsync<LeafEntries>(query).ConfigureAwait(false);
            isEnd = remote.IsEnd && local.IsEnd;
            var until = Math.Min(EndOf(remote), EndOf(local));
            if (!isEnd && until <= from)
                throw new RefusalException(new ReplicaRefusal(RefusalReason.NotComparable, "a page of records did not advance the cursor"));
            var (wanted, offered) = EntryDifference.Of(remote, local, isEnd ? null : until);
            var equal = await _recordRepair.RepairAsync(wanted, offered).ConfigureAwait(false);
            _tally.Differences += wanted.Union(offered).Count() - equal;
            from = until;
        }

        static ulong EndOf(LeafEntries entries) => entries.IsEnd ? ulong.MaxValue : entries.NextToken;
    }

    private async Task GiveAsync()
    {
        for (var first = _range.FromLeaf; first < _range.UntilLeaf; first += LeavesAtOnce)
        {
            var count = (int)Math.Min(LeavesAtOnce, _range.UntilLeaf - first);
            var leaves = QueryFor([.. Enumerable.Range((int)first, count).Select(leaf => (uint)leaf)]);
            await OfferAsync(leaves, isSampled: true).ConfigureAwait(false);
        }
    }

    /// <summary>Offers the hashes of this node's records, page by page, and sends the records that the peer asks for.</summary>
    private async Task OfferAsync(LeafQuery leaves, bool isSampled)
    {
        for (var (from, isEnd) = (0UL, false); !isEnd;)
        {
            var entries = await SendLocalAsync<LeafEntries>(leaves with { FromToken = from }).ConfigureAwait(false);
            (from, isEnd) = (entries.NextToken, entries.IsEnd);
            if (entries.Tokens.IsEmpty) continue;
            var wanted = isSampled && await PeerLacksMostAsync(entries).ConfigureAwait(false)
                ? [.. entries.Tokens.Distinct()]
                : await WantedAsync(entries.Tokens, entries.Hashes).ConfigureAwait(false);
            _tally.Differences += wanted.Length;
            await _recordRepair.RepairAsync([], wanted).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// An offer has no keys, so the peer cannot use its Bloom filters, and reads a block of every sorted run for each scattered token. That
    /// costs more than merging a few records that it already has.
    /// </summary>
    private async Task<bool> PeerLacksMostAsync(LeafEntries entries)
    {
        if (entries.Tokens.Length < SampledPageEntries) return false;
        var wanted = await WantedAsync(SampleOf(entries.Tokens), SampleOf(entries.Hashes)).ConfigureAwait(false);
        return wanted.Length >= SampleEntries * 7 / 8;

        static ImmutableArray<ulong> SampleOf(ImmutableArray<ulong> all) =>
            [.. Enumerable.Range(0, SampleEntries).Select(number => all[number * all.Length / SampleEntries])];
    }

    private async Task<ImmutableArray<ulong>> WantedAsync(ImmutableArray<ulong> tokens, ImmutableArray<ulong> hashes) =>
        (await SendRemoteAsync<EntriesWanted>(new EntryOffer(_range, tokens, hashes)).ConfigureAwait(false)).Tokens;

    private async Task<T> SendLocalAsync<T>(RepairRequest request)
        where T : ReplicaReply => Expect<T>(await _local.AskAsync(request, _cancellation).ConfigureAwait(false));

    private async Task<T> SendRemoteAsync<T>(RepairRequest request)
        where T : ReplicaReply => Expect<T>(await SendRemoteAsync(request).ConfigureAwait(false));

    private async Task<ReplicaReply> SendRemoteAsync(RepairRequest request)
    {
        var reply = await _remote.AskAsync(request, _cancellation).ConfigureAwait(false);
        await _rateLimiter.SpendAsync(_tally.Count(request, reply), _cancellation).ConfigureAwait(false);
        return reply;
    }

    /// <summary>Casts a response to the expected type. Any other response aborts the exchange.</summary>
    internal static T Expect<T>(ReplicaReply reply)
        where T : ReplicaReply => reply switch
        {
            T response => response,
            ReplicaRefusal refusal => throw new RefusalException(refusal),
            _ => throw new RefusalException(new ReplicaRefusal(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}")),
        };
}
