using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A partition moves from A, B and C to B, C and D. D has received three strong keys from A.</summary>
public sealed class BallotComparisonTests : IRowSource
{
    private const int Bits = 10;

    private static readonly RegisterRecord Chosen = RegisterRecord.Proposed(new Ballot(3, 1), new Register { Revision = 1 });
    private static readonly byte[][] Keys = LoadRows.Keys(3);

    private readonly Ring _ring;
    private readonly ReplicaId _a, _b, _c, _d;
    private readonly Dictionary<ReplicaId, RegisterRecord?[]> _records;
    private readonly HashSet<ReplicaId> _failing = [];
    private readonly List<ReplicaId> _listed = [];

    public BallotComparisonTests()
    {
        var document = Simulation.With(Faults.None, seed: 1, nodes: 4).Ring.Document;
        var moving = new Partition([0, 1, 2], document.Epoch) { Next = [1, 2, 3], Phase = MovePhase.Pending };
        _ring = new Ring(document with { Partitions = document.Partitions.SetItem(0, moving) });
        var ids = document.Members.Select(member => member.ReplicaId).ToList();
        (_a, _b, _c, _d) = (ids[0], ids[1], ids[2], ids[3]);
        _records = ids.ToDictionary(id => id, _ => new RegisterRecord?[] { Chosen, Chosen, Chosen });
    }

    [Fact]
    public async Task Equal_ballots_should_need_only_one_further_owner()
    {
        _records[_b][1] = Chosen with { Promised = new RegisterFloor(50, 0, 0).Promised };
        Assert.Empty(await FindUnsettledAsync());
        Assert.Equal([_b, _d], _listed);
    }

    [Fact]
    public async Task Key_should_stay_unsettled_if_any_voter_differs()
    {
        RegisterRecord?[] deviations =
        [
            null,
            Chosen with { Promised = new Ballot(9, 5) },
            RegisterRecord.Proposed(new Ballot(2, 1), Chosen.Register),
            RegisterRecord.Proposed(new Ballot(4, 1), Chosen.Register),
        ];
        foreach (var (voter, deviation) in new[] { _a, _b, _d }.SelectMany(voter => deviations.Select(deviation => (voter, deviation))))
        {
            for (var key = 0; key < Keys.Length && (voter != _a || deviation is not null); key++)
            {
                _records[voter][key] = deviation;
                Assert.Equal([key], await FindUnsettledAsync());
                _records[voter][key] = Chosen;
            }
        }
    }

    [Fact]
    public async Task Equal_promises_without_an_accepted_register_should_stay_unsettled()
    {
        foreach (var records in _records.Values) records[0] = RegisterRecord.Of(null, new RegisterFloor(50, 0, 0));
        Assert.Equal([0], await FindUnsettledAsync());
    }

    [Fact]
    public async Task Another_owner_should_replace_one_whose_listing_fails()
    {
        _failing.Add(_b);
        _records[_c][2] = null;
        Assert.Equal([2], await FindUnsettledAsync());
    }

    [Fact]
    public async Task No_key_should_be_settled_without_both_majorities()
    {
        _failing.UnionWith([_b, _c]);
        Assert.Equal([0, 1, 2], await FindUnsettledAsync());
    }

    [Fact]
    public async Task No_key_should_be_settled_without_the_local_listing()
    {
        _failing.Add(_d);
        Assert.Equal([0, 1, 2], await FindUnsettledAsync());
    }

    [Fact]
    public async Task Few_strong_keys_among_many_rows_should_not_be_listed()
    {
        Assert.Equal([0, 1, 2], await FindUnsettledAsync(scannedBytes: 1 << 20));
        Assert.Empty(_listed);
    }

    async IAsyncEnumerable<ReplicaRows> IRowSource.ReadAsync(
        ReplicaId source, RowStreamRequest request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        Assert.Equal((_ring.Epoch, true), (request.FenceEpoch, request.WantsOnlyBallots));
        _listed.Add(source);
        foreach (var row in RowsOf(source)) yield return new ReplicaRows([row], IsEnd: false);
        if (_failing.Contains(source)) throw new RefusalException(new ReplicaRefusal(RefusalReason.Rebuilding, "it has lost rows"));
        yield return new ReplicaRows([], IsEnd: true);
    }

    private IEnumerable<ReplicaRow> RowsOf(ReplicaId owner) =>
        from entry in _records[owner].Index()
        where entry.Item is not null
        select new ReplicaRow(Keys[entry.Index], RegisterCodec.OnlyBallotsOf(RegisterCodec.Encode(entry.Item)));

    private async Task<List<int>> FindUnsettledAsync(long scannedBytes = 0)
    {
        var local = new MemoryReplica(Bits, 1);
        var loader = new BulkLoader(local, local.Side.Purges);
        var copy = new RangeCopy(this, (_, _, _) => throw new NotSupportedException(), local.Side, loader, local, TimeProvider.System);
        var rows = RowsOf(_a).Select(row => StrongRow.Of(row.RowKey.Span, row.Record)!.Value).ToList();
        var chunk = new LoadedChunk(Keys[^1], rows.Count, 0, rows, null) { ScannedBytes = scannedBytes };
        var request = new RowStreamRequest(new RepairRange(0, 1 << Bits, Bits)) { FenceEpoch = _ring.Epoch };
        var unsettled = await new BallotComparison(_d, _ring, 0, copy).FindUnsettledAsync(_a, request, chunk, default);
        return [.. unsettled.Select(row => Array.FindIndex(Keys, key => key.SequenceEqual(row.RowKey)))];
    }
}
