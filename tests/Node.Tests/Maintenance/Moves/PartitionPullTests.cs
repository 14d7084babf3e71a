using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A partition transfer reads every source to the end and resumes after an interruption.</summary>
public sealed class PartitionPullTests
{
    private static readonly RepairRange Everything = new(0, 1, 0);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly Dictionary<ReplicaId, SortedDictionary<string, string>> _sources = new() { [B] = Rows("a", 40), [C] = Rows("b", 30) };
    private readonly List<PullProgress> _kept = [];
    private readonly Here _here = new();
    private int _asksLeft = int.MaxValue;
    private RegisterFloor _floor;

    [Fact]
    public async Task Pull_should_take_every_row_of_every_source()
    {
        var end = await Pull(PullProgress.Begin(0, 7)).RunAsync([B, C], CancellationToken.None);
        Assert.True(end.IsComplete);
        Assert.Equal(70, _here.Rows.Count);
        Assert.Equal(end, _kept[^1]);
        Assert.Equal(_here.Bytes, end.Bytes);
    }

    [Fact]
    public async Task Pull_should_resume_without_transferring_rows_twice()
    {
        var progress = PullProgress.Begin(0, 7);
        for (var turn = 0; !progress.IsComplete; turn++)
        {
            Assert.True(turn < 100, "The pull never comes to its end.");
            _asksLeft = 3;
            try
            {
                progress = await Pull(progress).RunAsync([B, C], CancellationToken.None);
            }
            catch (RefusalException)
            {
                Assert.True(_kept[^1].Bytes >= progress.Bytes);
                progress = _kept[^1];
            }
        }

        Assert.Equal(70, _here.Rows.Count);
        Assert.Equal(70, _here.Stores);
    }

    [Fact]
    public async Task Pull_should_read_a_new_source_from_the_start()
    {
        // C was declared lost during the transfer, so all other owners become sources.
        var progress = PullProgress.Begin(0, 7) with { Source = C, After = RowKey.Of("b29"u8) };
        await Pull(progress).RunAsync([B], CancellationToken.None);
        Assert.Equal(40, _here.Rows.Count);
    }

    /// <summary>The cursor must not pass an unsettled strong key, because the key would never be revisited.</summary>
    [Fact]
    public async Task Pull_should_settle_strong_keys_before_advancing_its_cursor()
    {
        var register = RegisterCodec.Encode(RegisterRecord.Proposed(new Ballot(3, 1), new Register()));
        _sources[B] = new(
            Enumerable.Range(0, 10).ToDictionary(number => $"s{number}", _ => Encoding.Latin1.GetString(register)), StringComparer.Ordinal);
        _floor = new RegisterFloor(4, 5, 6);
        _here.SettlesLeft = 7;
        await Assert.ThrowsAsync<RegisterNotSettledException>(() => Pull(PullProgress.Begin(0, 7)).RunAsync([B], CancellationToken.None));
        Assert.Equal(RowKey.Of(Encoding.UTF8.GetBytes(_here.Settled[3])), _kept[^1].After.ToArray());

        _here.SettlesLeft = int.MaxValue;
        await Pull(_kept[^1]).RunAsync([B], CancellationToken.None);
        Assert.Equal(10, _here.Settled.Distinct().Count());
        Assert.Equal(_floor, _here.Floor);
    }

    private PartitionPull Pull(PullProgress progress)
    {
        var unlimited = new ByteRateLimiter(long.MaxValue, TimeProvider.System);
        var copy = new RangeCopy(new PagedRowSource(AskAsync), AskAsync, _here, _here, unlimited, TimeProvider.System);
        return new PartitionPull(progress, copy, _here, Everything, _kept.Add);
    }

    private Task<ReplicaReply> AskAsync(ReplicaId source, ReplicaRequest request, CancellationToken cancellation)
    {
        if (request is TreeQuery) return Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.TreeNotReady, "no tree"));
        if (--_asksLeft < 0) return Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreachable, "the lane was lost"));
        var query = (TransferQuery)request;
        Assert.Equal(7, query.RingEpoch);
        var rows = _sources[source].Select(
            pair => new ReplicaRow(RowKey.Of(Encoding.UTF8.GetBytes(pair.Key)), Encoding.Latin1.GetBytes(pair.Value)))
            .OrderBy(row => Convert.ToHexString(row.RowKey.Span), StringComparer.Ordinal)
            .Where(row => query.After.IsEmpty || row.RowKey.Span.SequenceCompareTo(query.After.Span) > 0).ToList();
        return Task.FromResult<ReplicaReply>(new ReplicaRows([.. rows.Take(4)], rows.Count <= 4) { Floor = _floor });
    }

    private static SortedDictionary<string, string> Rows(string prefix, int count) =>
        new(Enumerable.Range(0, count).ToDictionary(number => $"{prefix}{number}", number => $"value{number}"), StringComparer.Ordinal);

    /// <summary>Commits chunks of four rows.</summary>
    private sealed class Load(Here here) : IBulkLoad
    {
        private readonly List<ReplicaRow> _rows = [];

        public bool IsFull => _rows.Count >= 4;

        public void Add(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record, ulong purgeNumber) =>
            _rows.Add(new ReplicaRow(rowKey.ToArray(), record.ToArray()));

        public Task<LoadedChunk> CommitAsync(CancellationToken cancellation)
        {
            var strongRows = _rows.Select(row => StrongRow.Of(row.RowKey.Span, row.Record)).OfType<StrongRow>().ToList();
            var chunk = new LoadedChunk(
                _rows[^1].RowKey, _rows.Count, _rows.Sum(row => row.RowKey.Length + row.Record.Length), strongRows, null);
            foreach (var row in _rows) here.Rows[Convert.ToHexString(row.RowKey.Span)] = row.Record.ToArray();
            (here.Stores, here.Bytes) = (here.Stores + chunk.Rows, here.Bytes + chunk.Bytes);
            _rows.Clear();
            return Task.FromResult(chunk);
        }

        public void Dispose() => _rows.Clear();
    }

    private sealed class Here : ILocalSide, IRegisterSettler, IBulkLoader
    {
        public bool HasSubleaves => false;

        public RegisterFloor Floor { get; private set; }

        public List<string> Settled { get; } = [];

        /// <summary>How many more keys can be settled.</summary>
        public int SettlesLeft { get; set; }

        public Dictionary<string, byte[]> Rows { get; } = [];

        public int Stores { get; set; }

        public long Bytes { get; set; }

        public IBulkLoad Begin(TokenRange range, int? store = null, long? arrivalEpoch = null, bool isCopy = false) => new Load(this);

        public Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation) =>
            throw new InvalidOperationException("The sources have no Merkle trees.");

        public PurgeView PurgeOf(RepairRange range) => default;

        public void AdoptFloor(RepairRange range, RegisterFloor floor) => Floor = floor;

        public void AdoptPurgeNumber(RepairRange range, ulong number) => throw new NotSupportedException();

        public Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation)
        {
            SettlesLeft -= keys.Count;
            if (SettlesLeft < 0) throw new RegisterNotSettledException(new NotEnoughReplicas(2, 1));
            Settled.AddRange(keys.Select(key => Encoding.UTF8.GetString(key.Span)));
            return Task.CompletedTask;
        }

        public Task<ImmutableArray<AkkaKv.Protocol.Record?>> ReadAsync(
            IReadOnlyList<ReadOnlyMemory<byte>> rowKeys, CancellationToken cancellation) =>
            throw new InvalidOperationException("A pull reads nothing here.");
    }
}
