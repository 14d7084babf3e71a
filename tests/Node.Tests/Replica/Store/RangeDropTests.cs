using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Dropping a range on a node that is no longer its replica, while writes continue.</summary>
public sealed class RangeDropTests : TestKit
{
    private static readonly ReplicaId Self = new(0xC);
    private static readonly ReplicaId Target = new(0xD);
    private static readonly (byte[] From, byte[] Until) All = (RowKey.First(new Token(0)), RowKey.End);

    private readonly GatedEngine _engine = new();
    private readonly HintIndex _hints = new();
    private readonly WriteIdSource _writeIds = new();
    private readonly IActorRef _store;

    public RangeDropTests()
        : base(ActorTests.Hocon) => _store = Sys.ActorOf(BareStore.Props(
            [_engine], 0, new RecordMerge(Self, new WholeEpoch(1, () => 2), new HybridLogicalClock(TimeProvider.System)), TimeProvider.System,
            hints: new HintStore(_hints, Self, _ => false, TimeProvider.System)));

    /// <summary>The old replica eventually drops its range, and a hinted write that lands there in the meantime survives.</summary>
    [Fact]
    public async Task Range_should_not_be_dropped_while_it_has_new_writes_or_hints()
    {
        await StoreAsync("old", default);
        var exchange = new Exchange { Meanwhile = () => StoreAsync("hinted", Target) };
        var handover = new RangeHandoff(exchange, AskAsync, All, 1);

        Assert.Equal("the range was written to in the meantime", await handover.RunAsync(0, [Target], CancellationToken.None));
        Assert.Equal("hinted", await ValueAsync("hinted"));
        // Writes have stopped, but the hint's copy is still in the range.
        exchange.Meanwhile = () => Task.CompletedTask;
        Assert.Equal("the range contains hints for other replicas", await handover.RunAsync(0, [Target], CancellationToken.None));
        Assert.Equal("hinted", await ValueAsync("hinted"));

        // The target has the record, so the hint and the copy are removed, and then the range.
        var hash = _hints.HashOf(Target, Token.Of("hinted"u8));
        Assert.NotNull(hash);
        Assert.IsType<ReplicaStored>(await AskAsync(new RemoveHintRequest(Utf8("hinted"), Target, hash.Value, hash.Value)));
        Assert.Null(await handover.RunAsync(0, [Target], CancellationToken.None));
        Assert.Empty(_engine.Scan(All.From, All.Until));
    }

    [Fact]
    public async Task Range_should_be_kept_until_every_replica_has_it()
    {
        await StoreAsync("old", default);
        var exchange = new Exchange { Outcome = ExchangeOutcome.Failed };
        var handover = new RangeHandoff(exchange, AskAsync, All, 1);
        Assert.StartsWith("could not send an owner its missing records", await handover.RunAsync(0, [Target], CancellationToken.None), StringComparison.Ordinal);
        Assert.Equal("old", await ValueAsync("old"));
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>A key whose value is its name.</summary>
    private async Task StoreAsync(string key, ReplicaId hintFor)
    {
        var written = new Sibling
        {
            Dot = new Dot(new VersionActor(new ReplicaId(0xA), 1), 1),
            WriteId = _writeIds.Next(),
            Timestamp = default,
            Value = Utf8(key),
        };
        var record = RecordCodec.Encode(Record.Write(null, VersionVector.Empty, written));
        Assert.IsType<ReplicaStored>(await AskAsync(new ReplicaStore(Utf8(key), record) { HintFor = hintFor }));
    }

    private async Task<string> ValueAsync(string key)
    {
        var read = Assert.IsType<ReplicaRecord>(await AskAsync(new ReplicaRead(Utf8(key))));
        return Encoding.UTF8.GetString(Assert.Single(RecordCodec.Decode(read.Record).Siblings).Value.Span);
    }

    private async Task<ImmutableArray<ReplicaReply>> AskAsync(ReplicaRequest request, CancellationToken cancellation) => [await AskAsync(request)];

    private async Task<ReplicaReply> AskAsync(ReplicaRequest request)
    {
        var answer = await _store.Ask<object>(new ReplicaWork(1, request, long.MaxValue), Eventually.Limit);
        return (ReplicaReply)(answer as WorkResponse? ?? Assert.Single(Assert.IsType<Batch<WorkResponse>>(answer).Items)).Message;
    }

    private sealed class Exchange : IPartitionExchange
    {
        public Func<Task> Meanwhile { get; set; } = () => Task.CompletedTask;

        public ExchangeOutcome Outcome { get; init; } = ExchangeOutcome.Mended;

        public async Task<ExchangeReport> CompareAsync(int partition, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation = default)
        {
            await Meanwhile();
            return new ExchangeReport { Outcome = Outcome };
        }
    }
}
