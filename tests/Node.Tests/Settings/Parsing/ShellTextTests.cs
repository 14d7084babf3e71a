namespace AkkaKv.Node.Tests;

public sealed class ShellTextTests
{
    [Theory]
    [InlineData("n1", "n1")]
    [InlineData("\"n1\"", "n1")]
    [InlineData("'n 1' \r\n", "n 1")]
    [InlineData("\"\"", "")]
    [InlineData("\"", "\"")]
    [InlineData("\"a\",\"b\"", "\"a\",\"b\"")]
    [InlineData("it's", "it's")]
    public void Surrounding_quotes_and_whitespace_should_be_removed(string text, string expected) => Assert.Equal(expected, ShellText.Of(text));

    [Theory]
    [InlineData("a:1,b:2", "a:1", "b:2")]
    [InlineData(" a:1 , , b:2,", "a:1", "b:2")]
    [InlineData("[a:1, b:2]", "a:1", "b:2")]
    [InlineData("[\"a,1\", \"b:2\"]", "a,1", "b:2")]
    [InlineData("\"a:1\",\"b:2\"", "a:1", "b:2")]
    [InlineData("[::1]:4053", "[::1]:4053")]
    [InlineData("[::1]:4053,[::1]:4054", "[::1]:4053", "[::1]:4054")]
    [InlineData("[::1],[::2]", "[::1]", "[::2]")]
    [InlineData("[[::1]:4053,kv1:4053]", "[::1]:4053", "kv1:4053")]
    [InlineData("[::1]", "[::1]")]
    [InlineData("[]")]
    public void List_should_be_read_with_and_without_brackets(string text, params string[] items) => Assert.Equal(items, ShellText.ListOf(text));
}
