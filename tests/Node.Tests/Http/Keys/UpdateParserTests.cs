using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class UpdateParserTests
{
    [Fact]
    public void Each_type_should_be_read_exactly()
    {
        Assert.Equal(long.MinValue, Assert.IsType<UpdateCounter>(Parse("\uFEFF" + """{"counter":{"add":-9223372036854775808}}""")).Add);

        var set = Assert.IsType<UpdateSet>(Parse("""{"set":{"remove":[""],"add":["\ud83d\ude00","é"]}}"""));
        Assert.Equal(["😀", "é", ""], set.Add.Concat(set.Remove));

        var map = Assert.IsType<UpdateMap>(Parse("""{"map":{"put":{"\u0061": 1.10,"b":null,"c":{"d":"\n"}}}}"""));
        Assert.Equal(["a=1.10", "b=null", """c={"d":"\n"}"""], map.Put.Select(put => $"{put.Name}={Encoding.UTF8.GetString(put.Json.Span)}"));
    }

    [Theory]
    [InlineData("", "exactly one of")]
    [InlineData("[]", "exactly one of")]
    [InlineData("{}", "exactly one of")]
    [InlineData("""{"Counter":{"add":1}}""", "exactly one of")]
    [InlineData("""{"counter":{"add":1},"set":{}}""", "exactly one of")]
    [InlineData("add=1", "not JSON")]
    [InlineData("""{"counter":{"add":1}}{}""", "not JSON")]
    [InlineData("""{"counter":{"add":1,"add":2}}""", "Duplicate")]
    [InlineData("""{"map":{"put":{"a":1,"\u0061":2}}}""", "Duplicate")]
    [InlineData("""{"counter":5}""", "must be an object")]
    [InlineData("""{"counter":{"add":1,"remove":[]}}""", "other than add.")]
    [InlineData("""{"map":{"add":[]}}""", "other than put and remove")]
    [InlineData("""{"counter":{}}""", "must be an integer")]
    [InlineData("""{"counter":{"add":"1"}}""", "must be an integer")]
    [InlineData("""{"counter":{"add":1.5}}""", "must be an integer")]
    [InlineData("""{"counter":{"add":1e3}}""", "must be an integer")]
    [InlineData("""{"counter":{"add":9223372036854775808}}""", "must be an integer")]
    [InlineData("""{"set":{"add":"a"}}""", "list of strings")]
    [InlineData("""{"set":{"add":["a",1]}}""", "list of strings")]
    [InlineData("""{"map":{"remove":[null]}}""", "list of strings")]
    [InlineData("""{"map":{"put":[]}}""", "'put' must be an object")]
    [InlineData("""{"set":{"add":["\ud800"]}}""", "not valid Unicode")]
    [InlineData("""{"map":{"put":{"\udc00":1}}}""", "not valid Unicode")]
    [InlineData("""{"map":{"put":{"a":["\ud800"]}}}""", "not valid Unicode")]
    public void Invalid_body_should_be_rejected_with_its_cause(string body, string message) =>
        Assert.Contains(message, Assert.Throws<BadHttpInput>(() => Parse(body)).Message, StringComparison.Ordinal);

    [Fact]
    public void Body_should_be_utf8()
    {
        const string Body = """{"set":{"add":["é"]}}""";

        Assert.Throws<BadHttpInput>(() => UpdateParser.Parse("k"u8.ToArray(), Encoding.Latin1.GetBytes(Body)));
        Assert.Throws<BadHttpInput>(() => UpdateParser.Parse("k"u8.ToArray(), Encoding.Unicode.GetBytes("\uFEFF" + Body)));
    }

    [Fact]
    public void Field_should_be_limited_to_the_depth_that_the_cluster_accepts()
    {
        Assert.Null(MergeableLimits.Validate(Parse(Nested(MergeableJson.FieldDepthLimit)), valueBytesLimit: 1024));
        Assert.Throws<BadHttpInput>(() => Parse(Nested(MergeableJson.FieldDepthLimit + 1)));

        static string Nested(int depth) => """{"map":{"put":{"a":""" + new string('[', depth) + new string(']', depth) + "}}}";
    }

    private static MergeableUpdate Parse(string body) => UpdateParser.Parse("k"u8.ToArray(), Encoding.UTF8.GetBytes(body));
}
