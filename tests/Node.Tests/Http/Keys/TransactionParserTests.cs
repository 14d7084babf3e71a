using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class TransactionParserTests
{
    [Fact]
    public void Result_should_not_depend_on_where_the_body_is_split()
    {
        var body = """ { "then" : [ {"op":"put","key":"a\n","value64":"dg=="} , {"op":"add","key":"n","by":12} ], "if":[{"key":"a","exists":true}] } """u8.ToArray();
        var expected = ProtocolCodec.Encode(new Transact([TransactionCondition.Exists("a")], [new Put("a\n"u8.ToArray(), "v"u8.ToArray()), new Add("n", 12)]));

        for (var split = 0; split <= body.Length; split++) Assert.Equal(expected, ProtocolCodec.Encode(Parse(body, split)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("""{"if":[]}""")]
    [InlineData("""{"then":{}}""")]
    [InlineData("""{"then":[12]}""")]
    [InlineData("""{"then":[[]]}""")]
    [InlineData("""{"then":[]} {}""")]
    [InlineData("""{"then":[],"then":[]}""")]
    [InlineData("""{"then":[{"op":"get","key":"a"}""")]
    [InlineData("""{"then":[{"op":"get","key":"a"}]""")]
    [InlineData("""{"then":[{"op":"get","key":"a" """)]
    [InlineData("""{"then":[{"op":"get","key":"a"},]}""")]
    [InlineData("""{"then":[{"op":"get","key":"a","key":"b"}]}""")]
    public void Invalid_body_should_be_rejected_wherever_it_is_split(string body)
    {
        for (var split = 0; split <= body.Length; split++) Assert.Throws<BadHttpInput>(() => Parse(Encoding.UTF8.GetBytes(body), split));
    }

    private static Transact Parse(byte[] body, int split)
    {
        var parser = new TransactionParser();
        var consumed = parser.Read(body.AsMemory(0, split), isFinal: false);
        parser.Read(body.AsMemory(consumed), isFinal: true);
        return parser.Finish();
    }
}
