namespace AkkaKv.Protocol.Tests;

public sealed class TraceParentTests
{
    private static readonly TraceParent Parent = TraceParent.Parse("00-000102030405060708090a0b0c0d0e0f-1011121314151617-01")!;

    [Fact]
    public void Field_should_keep_its_format() =>
        Assert.Equal("fa7f18000102030405060708090a0b0c0d0e0f1011121314151617ff", Convert.ToHexStringLower(Parent.Prepend([0xff])));

    [Theory]
    [InlineData("01", "", true)]
    [InlineData("01", "-later-fields", true)]
    [InlineData("01", "0", false)]
    [InlineData("00", "-later-fields", false)]
    [InlineData("ff", "-later-fields", false)]
    public void Only_a_later_version_may_append_fields(string version, string suffix, bool isValid) =>
        Assert.Equal(isValid ? Parent : null, TraceParent.Parse($"{version}-{Parent.TraceId}-{Parent.SpanId}-01{suffix}"));

    /// <summary>Only the first field is recognized, so the decoders meet a second one as an earlier release meets the first.</summary>
    [Fact]
    public void Every_request_should_carry_its_parent_and_stay_readable_for_earlier_releases()
    {
        var requests = Samples.Messages.Values.Where(message => TraceParent.In(TraceParent.Attach(message, Parent)) is not null).ToList();

        Assert.NotEmpty(requests);
        Assert.All(requests, request =>
        {
            var body = MessageBody.Of(TraceParent.Attach(request, Parent));
            Assert.Equal(Parent, TraceParent.In(ProtocolCodec.Decode(body.Kind, body.ToMemory())));
            var expected = ProtocolCodec.Encode(request);
            var skipped = ProtocolCodec.Decode(body.Kind, Parent.Prepend(body.ToMemory().ToArray()));
            // A generated type keeps an unknown field at its end.
            Assert.Equal(expected, ProtocolCodec.Encode(skipped)[..expected.Length]);
        });
    }
}
