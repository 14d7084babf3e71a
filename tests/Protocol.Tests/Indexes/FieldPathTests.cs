namespace AkkaKv.Protocol.Tests;

public class FieldPathTests
{
    [Theory]
    [InlineData("$", "$")]
    [InlineData("$['customer'][\"id\"]", "$.customer.id")]
    [InlineData("$[*].lines[*][*].sku", "$.lines.sku")]
    [InlineData("$[\"first name\"]", "$['first name']")]
    [InlineData("$['it\\'s']", "$[\"it's\"]")]
    [InlineData("$['a.b\\\\']['']", "$['a.b\\\\']['']")]
    public void Paths_of_the_same_field_should_be_equal_and_print_alike(string text, string printed)
    {
        Assert.Equal(printed, FieldPath.Parse(text).ToString());
        Assert.Equal(FieldPath.Parse(printed), FieldPath.Parse(text));
    }

    [Theory]
    [InlineData("", "does not begin with '$'")]
    [InlineData(".id", "does not begin with '$'")]
    [InlineData("$.", "character 2")]
    [InlineData("$..id", "character 2")]
    [InlineData("$.tags[0]", "character 7")]
    [InlineData("$.first name", "character 8")]
    [InlineData("$['id", "character 2")]
    [InlineData("$['\\n']", "character 2")]
    [InlineData("$['\n']", "control character")]
    [InlineData("$.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a", "more than 16 names")]
    public void An_invalid_path_should_be_rejected_with_its_cause(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<FormatException>(() => FieldPath.Parse(text)).Message, StringComparison.Ordinal);

    [Fact]
    public void An_unpaired_surrogate_should_be_rejected() => Assert.False(FieldPath.TryParse("$['\ud800']", out _, out _));

    [Fact]
    public void The_length_should_be_limited()
    {
        var longest = "$.".PadRight(FieldPath.MaximumLength, 'a');

        Assert.True(FieldPath.TryParse(longest, out _, out _));
        Assert.False(FieldPath.TryParse(longest + "a", out _, out _));
    }
}
