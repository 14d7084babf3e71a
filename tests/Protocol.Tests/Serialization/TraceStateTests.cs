namespace AkkaKv.Protocol.Tests;

public sealed class TraceStateTests
{
    private const string Header = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01";

    [Theory]
    [InlineData(3, true)]
    [InlineData(512, true)]
    [InlineData(513, false)]
    public void Request_should_carry_a_state_up_to_the_limit(int length, bool isKept)
    {
        var state = "v=".PadRight(length, 'x');
        var encoded = TraceParent.Parse(Header, state)!.Prepend(ProtocolCodec.Encode(new Get("key")));

        var get = Assert.IsType<Get>(ProtocolCodec.Decode(MessageKind.Get, encoded));

        Assert.Equal("key"u8, get.Key.Span);
        Assert.Equal(isKept ? state : null, get.Trace!.State);
    }
}
