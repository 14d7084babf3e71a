using System.Text;

namespace AkkaKv.Protocol.Tests;

public class FieldReaderTests
{
    [Theory]
    [InlineData("$", "7", "7")]
    [InlineData("$.a.b", """{"b":1,"a":{"c":{"b":2},"b":3}}""", "3")]
    [InlineData("$.a", """{"a":[1,"x",null,{"a":2},true,1]}""", "1", "\"x\"", "true", "1")]
    [InlineData("$.a.b", """[{"a":[{"b":1},{"b":[2]}]},{"a":3}]""", "1", "2")]
    [InlineData("$.a[*][*]", """{"a":[[1,2],[],[[3]]],"b":4}""", "1", "2", "3")]
    [InlineData("$.a", """{"a":1,"b":0,"a":2}""", "2")]
    [InlineData("$.a", """{"a":1,"\u0061":2}""", "2")]
    [InlineData("$.a", """{"a":1,"a":null}""")]
    [InlineData("$.a", """{"A":1}""")]
    [InlineData("$.a", "\uFEFF {\"a\":1}\n", "1")]
    [InlineData("$.a", """{"\ud800":1,"a":["\ud800","\udc00\ud800","\ud800\n","\\ud800"]}""", "\"\\\\ud800\"")]
    public void Both_methods_should_find_the_terms_of_valid_JSON(string path, string json, params string[] values)
    {
        var expected = values.Select(value => IndexValue.FromJson(value).Term).ToList();

        Assert.Equal(expected, Terms(path, json));
        Assert.Equal(expected, LikelyTerms(path, json));
    }

    [Theory]
    [InlineData("")]
    [InlineData("plain text")]
    [InlineData("""{"a":1""")]
    [InlineData("""{"a":1,}""")]
    [InlineData("""{"a":1} {"a":2}""")]
    public void A_value_that_is_not_JSON_should_have_no_terms(string text) => Assert.Empty(Terms("$.a", text));

    [Fact]
    public void A_value_that_is_not_UTF8_should_have_no_terms()
    {
        List<byte[]> terms = [];

        FieldReader.AddTerms(FieldPath.Parse("$.a"), [.. "{\"a\":1,\"b\":\""u8, 0xFF, .. "\"}"u8], terms);

        Assert.Empty(terms);
    }

    [Fact]
    public void Deep_nesting_should_not_hide_a_field()
    {
        var nested = $"{new string('[', 100_000)}1{new string(']', 100_000)}";

        Assert.Equal([IndexValue.FromJson("1").Term], Terms("$.a", $"{{\"b\":{nested},\"a\":{nested}}}"));
    }

    /// <summary>An exception for each of them would let one value block a replica's writes for seconds. Exceptions allocate.</summary>
    [Theory]
    [InlineData("$", "[", """ "\ud800" """, "]")]
    [InlineData("$.ab", "{", """ "\ud800":0 """, "}")]
    public void Unpaired_surrogates_should_be_skipped_without_allocating(string path, string open, string item, string close)
    {
        const int Count = 10_000;
        var field = FieldPath.Parse(path);
        var value = Encoding.UTF8.GetBytes(open + string.Join(',', Enumerable.Repeat(item, Count)) + close);
        List<byte[]> terms = [];

        var before = GC.GetAllocatedBytesForCurrentThread();
        FieldReader.AddLikelyTerms(field, value, terms);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 8 * Count);
        Assert.Empty(terms);
    }

    private static List<byte[]> Terms(string path, string json)
    {
        List<byte[]> terms = [];
        FieldReader.AddTerms(FieldPath.Parse(path), Encoding.UTF8.GetBytes(json), terms);
        return terms;
    }

    private static List<byte[]> LikelyTerms(string path, string json)
    {
        List<byte[]> terms = [];
        FieldReader.AddLikelyTerms(FieldPath.Parse(path), Encoding.UTF8.GetBytes(json), terms);
        return terms;
    }
}
