using System.Text;
using System.Text.RegularExpressions;
using CsCheck;

namespace AkkaKv.Node.Tests;

public sealed class GlobTests
{
    [Theory]
    [InlineData("*", "", true)]
    [InlineData("", "a", false)]
    [InlineData("h?llo", "hello", true)]
    [InlineData("h?llo", "hllo", false)]
    [InlineData("a*b*c", "abbcbc", true)]
    [InlineData("a*b*c", "abbcb", false)]
    [InlineData("[a-c]", "b", true)]
    [InlineData("[c-a]", "b", true)]
    [InlineData("[^a-c]", "b", false)]
    [InlineData("[\\]]", "]", true)]
    [InlineData("[]a", "a", false)]
    [InlineData("[^]", "a", true)]
    [InlineData("[ab", "b", true)]
    [InlineData("[", "[", false)]
    [InlineData("\\*", "*", true)]
    [InlineData("\\?", "a", false)]
    [InlineData("a\\", "a\\", true)]
    [InlineData("A", "a", false)]
    public void Pattern_should_match_as_in_redis(string pattern, string text, bool matches) =>
        Assert.Equal(matches, Glob.IsMatch(Bytes(pattern), Bytes(text)));

    [Fact]
    public void Case_should_be_ignored_on_request() => Assert.True(Glob.IsMatch("MAX[A-N]*"u8, "maxMemory"u8, ignoreCase: true));

    [Theory]
    [InlineData("user:*:name", "user:")]
    [InlineData("a\\*b?", "a*b")]
    [InlineData("[a]b", "")]
    [InlineData("plain\\", "plain\\")]
    public void Literal_prefix_should_end_at_the_first_wildcard(string pattern, string prefix) =>
        Assert.Equal(Bytes(prefix), Glob.LiteralPrefix(Bytes(pattern)));

    [Fact]
    public void Wildcards_should_agree_with_a_regular_expression() =>
        Gen.Select(Gen.String[Gen.Char["ab*?"], 0, 8], Gen.String[Gen.Char["ab"], 0, 8]).Sample(
            (pattern, text) => Glob.IsMatch(Bytes(pattern), Bytes(text)) == Regex.IsMatch(
                text, $"^{pattern.Replace('?', '.').Replace("*", ".*", StringComparison.Ordinal)}$"),
            iter: 2_000);

    [Fact]
    public void Match_should_start_with_the_literal_prefix_and_stay_within_the_charged_steps() =>
        Gen.Select(Gen.String[Gen.Char["aaa**?[]^-\\"], 0, 12], Gen.String[Gen.Char["aaaaaab*["], 0, 4], Gen.Int[0, 1020]).Sample(
            (pattern, start, padding) =>
            {
                var text = Bytes(start + new string('a', padding));
                var steps = SubscriptionCost.Of(Protocol.SubscriptionKind.Pattern, Bytes(pattern)).Steps;
                if (Glob.IsMatch(Bytes(pattern), text, ref steps)) Assert.True(text.AsSpan().StartsWith(Glob.LiteralPrefix(Bytes(pattern))));
                Assert.True(steps >= 0);
            },
            iter: 5_000);

    [Fact]
    public void Many_stars_should_take_linear_work()
    {
        var steps = 200_000L;
        Assert.False(Glob.IsMatch(Bytes(string.Concat(Enumerable.Repeat("a*", 20_000)) + "b"), Bytes(new string('a', 50_000)), ref steps));
        Assert.True(steps >= 0);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
