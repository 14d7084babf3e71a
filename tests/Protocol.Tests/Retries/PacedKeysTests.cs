using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class PacedKeysTests
{
    private static readonly Token Key = new(0);

    private readonly FakeTimeProvider _time = new();
    private readonly PacedKeys _keys;

    public PacedKeysTests() => _keys = new PacedKeys(_time);

    [Fact]
    public void Few_siblings_and_a_general_overload_should_not_mark_a_key()
    {
        _keys.Observe(Key, WithSiblings(PacedKeys.ManySiblings - 1));
        _keys.Observe(Key, Overloaded.Of(OverloadReason.Requests));

        Assert.True(_keys.IsEmpty);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Key_should_stay_marked_only_while_its_coordinator_reports_it(bool isMarked)
    {
        _keys.Observe(Key, WithSiblings(PacedKeys.ManySiblings));
        _time.Advance(PacedKeys.Linger / 2);
        _keys.Observe(Key, WithSiblings(2) with { IsPaced = isMarked });
        _time.Advance(PacedKeys.Linger / 2);

        Assert.Equal(isMarked, _keys.Contains(Key));
        Assert.Equal(!isMarked, _keys.IsEmpty);
    }

    [Fact]
    public void Many_siblings_from_an_old_node_should_mark_a_key()
    {
        _keys.Observe(Key, WithSiblings(PacedKeys.ManySiblings));

        Assert.True(_keys.Contains(Key));
    }

    [Fact]
    public void Flag_should_survive_both_codecs()
    {
        ClientReply[] replies =
        [
            WithSiblings(2) with { IsPaced = true }, new Deleted(default, "e", "v") { IsPaced = true },
            new Found([], default, "e", "v", IsSloppy: false) { IsPaced = true },
        ];

        Assert.All(replies, reply => Assert.True(RoundTrip(reply).IsPaced));
        Assert.All(RoundTrip(new MultiReply([.. replies])).Replies, reply => Assert.True(reply.IsPaced));

        static T RoundTrip<T>(T reply)
            where T : ClientReply => (T)ProtocolCodec.Decode(ProtocolCodec.KindOf(reply), ProtocolCodec.Encode(reply));
    }

    [Fact]
    public void Number_of_keys_should_be_bounded()
    {
        var tokens = Enumerable.Range(0, 10 * PacedKeys.KeyLimit).Select(number => new Token((ulong)number)).ToList();

        foreach (var token in tokens) _keys.Observe(token, Overloaded.Of(OverloadReason.HotKey));

        Assert.Equal(tokens.Take(PacedKeys.KeyLimit), tokens.Where(_keys.Contains));
    }

    private static Written WithSiblings(int siblings) => new(default, "e", "v") { Siblings = siblings };
}
