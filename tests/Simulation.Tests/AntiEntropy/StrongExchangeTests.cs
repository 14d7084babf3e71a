using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Two owners with different strong keys. Nothing is merged: the register with the higher ballot is copied to the other side.
/// </summary>
public sealed class StrongExchangeTests
{
    private const int LeafBits = 8;

    private static readonly RepairRange Everything = new(0, 1 << LeafBits, LeafBits);

    private readonly MemoryReplica _near = new(LeafBits, 1);
    private readonly MemoryReplica _far = new(LeafBits, 2);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Owners_should_hold_the_same_after_an_exchange(bool isNearFirst)
    {
        var (one, other) = isNearFirst ? (_near, _far) : (_far, _near);
        Accept(one, "newer here", 7, "new");
        Accept(other, "newer here", 3, "old");
        Accept(one, "only here", 2, "value");
        one.SetRow(Key("only promised"), RegisterCodec.Encode(new RegisterRecord(new Ballot(4, 9), default, new Register())));

        var report = Exchange();
        Assert.Equal((ExchangeOutcome.Mended, 3L), (report.Outcome, report.Differences));

        Assert.Equal(_near.Records, _far.Records);
        Assert.Equal("new", Encoding.UTF8.GetString(Held(_near, "newer here").Register.Value.Span));
        Assert.Equal("new", Encoding.UTF8.GetString(Held(_far, "newer here").Register.Value.Span));
        Assert.Equal(ExchangeOutcome.Equal, Exchange().Outcome);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Key_should_be_settled_where_a_promise_forbids_the_repair(bool isNearFirst)
    {
        var (newer, older) = isNearFirst ? (_near, _far) : (_far, _near);
        Accept(newer, "key", 7, "new");
        older.SetRow(Key("key"), RegisterCodec.Encode(new RegisterRecord(new Ballot(8, 9), new Ballot(3, 1), new Register())));
        older.Settles = key =>
        {
            foreach (var owner in (MemoryReplica[])[_near, _far]) Accept(owner, Encoding.UTF8.GetString(key.Span), 12, "settled");
        };

        Assert.Equal(ExchangeOutcome.Mended, Exchange().Outcome);

        Assert.Equal("settled", Encoding.UTF8.GetString(Held(older, "key").Register.Value.Span));
        Assert.Equal(ExchangeOutcome.Equal, Exchange().Outcome);
    }

    private static byte[] Key(string key) => Encoding.UTF8.GetBytes(key);

    private static RegisterRecord Held(MemoryReplica owner, string key) => RegisterCodec.Decode(owner.Get(RowKey.Of(Key(key)))!.Value);

    private static void Accept(MemoryReplica owner, string key, ulong round, string value) => owner.SetRow(
        Key(key), RegisterCodec.Encode(
            RegisterRecord.Proposed(new Ballot(round, 1), new Register { IsDeleted = false, Value = Encoding.UTF8.GetBytes(value) })));

    private ExchangeReport Exchange()
    {
        var exchange = PartitionExchange.RunAsync(
            _near.Side, new MemoryLink(_far, new Random(1)), _near, Everything, ExchangeMode.Both, CancellationToken.None);
        Assert.True(exchange.IsCompleted, "nothing here waits for anything");
        return exchange.GetAwaiter().GetResult();
    }
}
