using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One exchange: finds the records of a partition that differ between two replicas, and brings both up to date. Plain code between two sides,
/// without disk, network or clock of its own.
/// </summary>
/// <remarks>
/// <para>In order: compare the hashes of the highest tree nodes of the partition; for tree nodes that differ compare their children, down to the
/// leaves; for leaves that differ compare the token and hash of every record, page by page; for tokens with different hashes fetch the peer's
/// records, merge them, and send back what the peer lacks (<see cref="RecordRepair"/>). Records are equal if their hashes are: two records with
/// equal vectors and different siblings differ.</para>
/// <para>Writes go on meanwhile, so the two sides answer as of different moments. Differences that come only from that cost a few bytes and are
/// merged like any other.</para>
/// <para>Bounds: one request at a time, each with a limit. The tree nodes still to be compared are those along one path down, at most the
/// children of <see cref="NodesAtOnce"/> nodes on each level, and the leaves of the partition.</para>
/// </remarks>
internal sealed class PartitionExchange
{
    /// <summary>Tree nodes whose children are requested together: the halves of their hashes that are sent make 32 KiB.</summary>
    private const int NodesAtOnce = TreeQuery.MaximumHashes / LeafShape.FanOut;

    /// <summary>For this many tree nodes or fewer the grandchildren are requested at once: the extra bytes cost less than another round trip.</summary>
    private const int FewNodes = 4;

    /// <summary>Leaves whose records are compared together.</summary>
    private const int LeavesAtOnce = 256;

    /// <summary>Entries in a page; their tokens and hashes are 32 KiB.</summary>
    private const int EntriesAtOnce = 2048;

    private readonly INearSide _near;
    private readonly IRepairSide _far;
    private readonly IRateLimiter _rateLimiter;
    private readonly RepairRange _range;
    private readonly CancellationToken _cancellation;
    private readonly ExchangeTally _tally = new();
    private readonly RecordRepair _recordRepair;

    private PartitionExchange(INearSide near, IRepairSide far, IRateLimiter pace, RepairRange range, ExchangeMode mode, CancellationToken cancellation)
    {
        _near = near;
        _far = far;
        _rateLimiter = pace;
        _range = range;
        _cancellation = cancellation;
        _recordRepair = new RecordRepair(near, AskFarAsync, range, mode, cancellation);
    }

    /// <summary>Runs an exchange to its end. Only a cancellation throws.</summary>
    /// <param name="near">This node.</param>
    /// <param name="far">The peer.</param>
    /// <param name="pace">Limits the rate of bytes between the two.</param>
    /// <param name="range">The partition.</param>
    /// <param name="mode">The direction in which records go.</param>
    /// <param name="cancellation">Ends the exchange early: <see cref="OperationCanceledException"/>.</param>
    public static async Task<ExchangeReport> RunAsync(
        INearSide near, IRepairSide far, IRateLimiter pace, RepairRange range, ExchangeMode mode, CancellationToken cancellation)
    {
        var exchange = new PartitionExchange(near, far, pace, range, mode, cancellation);
        try
        {
            await (mode == ExchangeMode.Give ? exchange.GiveAsync() : exchange.CompareAsync()).ConfigureAwait(false);
            // Records that could not be sent or fetched still differ, which a caller must know before it drops or purges anything.
            return exchange._tally.Report(exchange._recordRepair.Withheld);
        }
        catch (RepairException e)
        {
            return exchange._tally.Report(e.Refusal);
        }
    }

    private async Task CompareAsync()
    {
        var (level, top) = LeafShape.TopOf(new LeafRange((int)_range.FromLeaf, (int)_range.UntilLeaf));
        var pending = new Stack<(int Level, ImmutableArray<uint> Nodes)>();
        Push(level, await DifferingAsync(level, [.. top], depth: 0).ConfigureAwait(false));
        while (pending.TryPop(out var next))
        {
            var limit = next.Level == 0 ? LeavesAtOnce : NodesAtOnce;
            if (next.Nodes.Length > limit) Push(next.Level, next.Nodes[limit..]);
            var nodes = next.Nodes.Length > limit ? next.Nodes[..limit] : next.Nodes;
            if (next.Level == 0)
            {
                await CompareLeavesAsync(nodes).ConfigureAwait(false);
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
    /// Finds the tree nodes with different hashes, <paramref name="depth"/> levels below given ones; with depth 0, among the given ones. First
    /// only the lower halves of the hashes are compared; below a node where these are all equal, the upper halves.
    /// </summary>
    private async Task<ImmutableArray<uint>> DifferingAsync(int level, ImmutableArray<uint> nodes, int depth)
    {
        var differing = new SortedSet<uint>();
        var unclear = await AddDifferingAsync(level, nodes, depth, isUpperHalf: false, differing).ConfigureAwait(false);
        if (!unclear.IsEmpty) await AddDifferingAsync(level, unclear, depth, isUpperHalf: true, differing).ConfigureAwait(false);
        return [.. differing];
    }

    /// <summary>Adds the tree nodes that differ; returns the given nodes below which none was found.</summary>
    private async Task<ImmutableArray<uint>> AddDifferingAsync(
        int level, ImmutableArray<uint> nodes, int depth, bool isUpperHalf, SortedSet<uint> differing)
    {
        var query = new TreeQuery(_range, (uint)level, nodes, (uint)depth, isUpperHalf);
        var far = await AskFarAsync<TreeHashes>(query).ConfigureAwait(false);
        var near = await AskNearAsync<TreeHashes>(query).ConfigureAwait(false);
        var each = TreeQuery.HashesPerNode(depth);
        if (far.Hashes.Length != nodes.Length * each || near.Hashes.Length != far.Hashes.Length)
            throw new RepairException(new ReplicaRefusal(RefusalReason.NotComparable, $"the peer sent {far.Hashes.Length} hashes for {nodes.Length} tree nodes"));
        var unclear = ImmutableArray.CreateBuilder<uint>();
        for (var node = 0; node < nodes.Length; node++)
        {
            var found = differing.Count;
            for (var place = 0; place < each; place++)
            {
                if (far.Hashes[node * each + place] == near.Hashes[node * each + place]) continue;
                differing.Add(depth == 0 ? nodes[node] : (uint)(nodes[node] * each + place));
            }

            if (differing.Count == found && depth > 0) unclear.Add(nodes[node]);
        }

        return unclear.ToImmutable();
    }

    private async Task CompareLeavesAsync(ImmutableArray<uint> leaves)
    {
        var from = 0UL;
        for (var isEnd = false; !isEnd;)
        {
            var query = new LeafQuery(_range, leaves, from, EntriesAtOnce);
            var far = await AskFarAsync<LeafEntries>(query).ConfigureAwait(false);
            var near = await AskNearAsync<LeafEntries>(query).ConfigureAwait(false);
            isEnd = far.IsEnd && near.IsEnd;
            var until = Math.Min(EndOf(far), EndOf(near));
            if (!isEnd && until <= from)
                throw new RepairException(new ReplicaRefusal(RefusalReason.NotComparable, "a page of records does not advance"));
            var (wanted, offered) = EntryDifference.Of(far, near, isEnd ? null : until);
            var equal = await _recordRepair.RepairAsync(wanted, offered).ConfigureAwait(false);
            _tally.Differences += wanted.Union(offered).Count() - equal;
            from = until;
        }

        static ulong EndOf(LeafEntries entries) => entries.IsEnd ? ulong.MaxValue : entries.NextToken;
    }

    /// <summary>Offers the hashes of this node's records, page by page, and sends the records that the peer asks for.</summary>
    private async Task GiveAsync()
    {
        for (var first = _range.FromLeaf; first < _range.UntilLeaf; first += LeavesAtOnce)
        {
            var count = (int)Math.Min(LeavesAtOnce, _range.UntilLeaf - first);
            ImmutableArray<uint> leaves = [.. Enumerable.Range((int)first, count).Select(leaf => (uint)leaf)];
            for (var (from, isEnd) = (0UL, false); !isEnd;)
            {
                var entries = await AskNearAsync<LeafEntries>(new LeafQuery(_range, leaves, from, EntriesAtOnce)).ConfigureAwait(false);
                (from, isEnd) = (entries.NextToken, entries.IsEnd);
                if (entries.Tokens.IsEmpty) continue;
                var wanted = await AskFarAsync<EntriesWanted>(new EntryOffer(_range, entries.Tokens, entries.Hashes)).ConfigureAwait(false);
                _tally.Differences += wanted.Tokens.Length;
                await _recordRepair.RepairAsync([], wanted.Tokens).ConfigureAwait(false);
            }
        }
    }

    private async Task<T> AskNearAsync<T>(RepairRequest request)
        where T : ReplicaReply => Expect<T>(await _near.AskAsync(request, _cancellation).ConfigureAwait(false));

    private async Task<T> AskFarAsync<T>(RepairRequest request)
        where T : ReplicaReply => Expect<T>(await AskFarAsync(request).ConfigureAwait(false));

    private async Task<ReplicaReply> AskFarAsync(RepairRequest request)
    {
        var reply = await _far.AskAsync(request, _cancellation).ConfigureAwait(false);
        await _rateLimiter.SpendAsync(_tally.Count(request, reply), _cancellation).ConfigureAwait(false);
        return reply;
    }

    /// <summary>The expected answer; any other ends the exchange.</summary>
    internal static T Expect<T>(ReplicaReply reply)
        where T : ReplicaReply => reply switch
        {
            T answer => answer,
            ReplicaRefusal refusal => throw new RepairException(refusal),
            _ => throw new RepairException(new ReplicaRefusal(RefusalReason.NotComparable, $"the answer was a {reply.GetType().Name}")),
        };
}
