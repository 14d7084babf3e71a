using System.Security.Cryptography;

namespace AkkaKv.Protocol.Tests;

public sealed class LargeTransactionTests
{
    private static readonly Put LargestPut = new("k"u8.ToArray(), new byte[RequestLimits.DefaultValueBytes]);

    [Fact]
    public void Transaction_should_outlast_its_timeout_and_be_resent_only_when_its_node_is_lost()
    {
        var nodes = Connect();
        var reply = nodes.SendLargeTransaction();
        var first = nodes.Next<Transact>();

        nodes.Advance(3 * nodes.Options.Timeout);
        Assert.Empty(nodes.TakeSent());
        nodes.Lose(first.Node);
        var second = nodes.Next<Transact>();
        nodes.Advance(3 * nodes.Options.Timeout);
        nodes.Respond(second, new Transacted([]));

        Assert.True(((Transact)second.Message).WriteId!.Value.IsRetry);
        Assert.IsType<Transacted>(FakeNodes.ReplyOf(reply));
    }

    [Fact]
    public void Transaction_should_time_out_when_no_node_is_left()
    {
        var nodes = Connect();
        var reply = nodes.SendLargeTransaction();
        nodes.Advance(3 * nodes.Options.Timeout);

        nodes.Lose("a:1");
        nodes.Lose("b:1");
        nodes.Advance(2 * nodes.Options.Timeout);

        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(reply));
    }

    [Fact]
    public void Each_limit_should_be_reachable_and_named_when_exceeded()
    {
        Check(Enumerable.Range(0, 32_769).Select(number => new Get($"{number}")), "32769 keys, but the limit is 32768");
        Check(Enumerable.Repeat(new Get("k"), 100_001), "100001 operations, but the limit is 100000");
        Check(Enumerable.Repeat(LargestPut, 65), "68157440 bytes of values, but the limit is 67108864");

        static void Check(IEnumerable<ClientRequest> operations, string expected)
        {
            Assert.Null(TransactionLimits.Validate(new Transact([], [.. operations.Skip(1)]), RequestLimits.DefaultValueBytes));
            var failure = TransactionLimits.Validate(new Transact([], [.. operations]), RequestLimits.DefaultValueBytes);
            Assert.Contains(expected, failure?.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Message_should_keep_its_encoding_and_hash()
    {
        var expiring = new Put("e", "v") { ContentType = "text/plain", TimeToLive = TimeSpan.FromHours(1) };
        var request = new Transact(
            [TransactionCondition.VersionIs("a", "7")],
            [new Get("a"), new Add("n", 2), new Delete("d"), expiring, .. Enumerable.Repeat(LargestPut, 5)]);
        var bytes = ProtocolCodec.Encode(request with { WriteId = new WriteIdSource().NextStamp(), Timeout = TimeSpan.FromSeconds(3) });

        var decoded = TransactionCodec.Decode(bytes);

        Assert.True(bytes.AsSpan().SequenceEqual(ProtocolCodec.Encode(decoded)));
        Assert.Equal(SHA256.HashData(ProtocolCodec.Encode(request)), TransactionCodec.HashOf(decoded));
    }

    private static FakeNodes Connect()
    {
        var nodes = new FakeNodes("a:1", "b:1");
        nodes.Welcome("a:1", "b:1");
        nodes.Respond(nodes.Next<ClientRingQuery>(), FakeNodes.RingOf(1, "a:1", "b:1"));
        return nodes;
    }
}
