namespace AkkaKv.Protocol.Tests;

public class IndexTermTests
{
    [Theory]
    [InlineData("false", "0201")]
    [InlineData("true", "0202")]
    [InlineData("0", "0302")]
    [InlineData("12.5", "0303C08082313235")]
    [InlineData("-12.5", "0301BFFFFE383734FF")]
    [InlineData("\"a\\u0000é\"", "046201C4AA")]
    public void The_stored_form_should_not_change(string json, string hex) => Assert.Equal(hex, Convert.ToHexString(TermOf(json)));

    [Fact]
    public void Terms_should_sort_like_their_values()
    {
        string[] ascending =
        [
            "false", "true",
            "-1e9999999999", "-1e400", "-10", "-1.55", "-1.5", "-1", "-1e-400", "0", "1e-400", "0.09", "0.1", "1", "1.05", "9", "10",
            "9007199254740992", "9007199254740993", "1e400", "1e9999999999",
            "\"\"", "\"\\u0000\"", "\"10\"", "\"9\"", "\"a\"", "\"ab\"", "\"\\uffff\"", "\"😀\"",
        ];

        Assert.All(ascending.Zip(ascending[1..]), pair => Assert.True(KeyBounds.Compare(TermOf(pair.First), TermOf(pair.Second)) < 0));
    }

    [Theory]
    [InlineData("1", "1.000")]
    [InlineData("1200", "0.012E+5")]
    [InlineData("0", "-0.0e7")]
    [InlineData("\"😀/\"", "\"\\uD83D\\ude00\\/\"")]
    public void Different_spellings_should_have_one_term(string one, string other) => Assert.Equal(TermOf(one), TermOf(other));

    [Theory]
    [InlineData("9e999998", true)]
    [InlineData("1e999999", false)]
    [InlineData("-1e-1000000", true)]
    [InlineData("-1e-1000001", false)]
    [InlineData("0e9999999", true)]
    public void A_query_should_name_only_numbers_within_the_exponent_limit(string json, bool isValid) =>
        Assert.Equal(isValid, new QueryIndex("index") { EqualTo = IndexValue.FromJson(json) }.Validate() is null);

    [Theory]
    [InlineData("42", "42")]
    [InlineData("true", "true")]
    [InlineData("\"42\"", "\"42\"")]
    [InlineData("007", "\"007\"")]
    [InlineData(" 42", "\" 42\"")]
    [InlineData("null", "\"null\"")]
    [InlineData("[1]", "\"[1]\"")]
    [InlineData("", "\"\"")]
    public void Text_should_be_a_string_unless_it_is_a_JSON_number_Boolean_or_string(string text, string json) =>
        Assert.Equal(IndexValue.FromJson(json), IndexValue.Parse(text));

    [Fact]
    public void Null_should_be_rejected_with_the_name_of_the_parameter()
    {
        Assert.Throws<ArgumentNullException>("value", () => IndexValue.FromString(null!));
        Assert.Throws<ArgumentNullException>("json", () => IndexValue.FromJson(null!));
    }

    [Fact]
    public void A_number_that_is_not_finite_should_be_rejected_with_its_cause()
    {
        Assert.Contains("finite", Assert.Throws<ArgumentException>(() => (IndexValue)double.NaN).Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>("value", () => (IndexValue)float.PositiveInfinity);
    }

    private static byte[] TermOf(string json) => IndexValue.FromJson(json).Term;
}
