using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class LineRecordsTests
{
    [Theory]
    [InlineData("key\tvalue", null, "key=value")]
    [InlineData("key\tvalue\twith tab ", null, "key=value\twith tab ")]
    [InlineData("key\t", null, "key=")]
    [InlineData("0041;LATIN CAPITAL LETTER A;Lu;0;L", ";", "0041=LATIN CAPITAL LETTER A;Lu;0;L")]
    [InlineData("a::b::c", "::", "a=b::c")]
    public async Task Import_should_split_a_line_at_the_first_separator(string line, string? separator, string record) =>
        Assert.Equal(record, (await ReadSource.OfAsync(line, options: Plain(separator))).Text);

    [Fact]
    public async Task Import_should_keep_every_byte_of_a_plain_line()
    {
        var everyByte = Enumerable.Range(0, 256).Select(value => (byte)value).Except("\n\t"u8.ToArray()).ToArray();

        var read = await ReadSource.OfAsync([.. everyByte, (byte)'\t', .. everyByte], options: Plain(null));

        Assert.Equal(everyByte, read.OnlyRow.Key);
        Assert.Equal(everyByte, read.OnlyRow.Versions[0].Value);
    }

    [Theory]
    [InlineData("a\t1\r\nb\t2\r\n", "a=1 b=2", "")]
    [InlineData("a\t1\r\nb\t2", "a=1 b=2", "")]
    [InlineData("a\t1\rb\t2\r", "a=1 b=2", "")]
    [InlineData("a\t1\nb\t2\r\n", "a=1 b=2", "loses its final carriage return")]
    public async Task Import_should_not_include_line_endings_in_values(string text, string records, string loss)
    {
        var read = await ReadSource.OfAsync(text);

        Assert.Equal(records, read.Text);
        Assert.Contains(loss, string.Concat(read.Records.Select(each => each.Record!.Loss)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_report_a_carriage_return_kept_in_tsv()
    {
        var read = await ReadSource.OfAsync("a\t1\nb\t2\r\n", options: Plain(null));

        Assert.Equal("a=1 b=2\r", read.Text);
        Assert.Contains("is treated as part of the value", read.Records[1].Record!.Remark, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a\t1\n\n   \n\t\nb\t2\n\n", "a=1 b=2")]
    [InlineData("a\t1\nno separator\nb\t2", "a=1 (there is no separator '\\t' in the line) b=2")]
    [InlineData("a\t1\n\tvalue", "a=1 (the key has 0 bytes; the allowed range is 1 to 1,024)")]
    public async Task Import_should_skip_blank_lines_and_report_invalid_ones(string text, string records) =>
        Assert.Equal(records, (await ReadSource.OfAsync(text)).Text);

    [Fact]
    public async Task Import_should_reject_a_key_over_the_limit() =>
        Assert.Contains("the key has 1,025 bytes", (await ReadSource.OfAsync(new string('k', 1025) + "\tv")).Text, StringComparison.Ordinal);

    [Theory]
    [InlineData("user:1\tZo\u00eb\n", ":1 is not UTF-8.", "--encoding windows-1252")]
    [InlineData("user:1\tZoe\n\"user:2\"\t\"Smith, John\"\n", ":2 has a key or value in quotes.", "--format csv")]
    [InlineData("a\t\"1\n2\"\nb\t3\n", ":1 has a key or value in quotes.", "--format csv")]
    [InlineData("a\t1\tx\nb\t2\ty\n", " has 3 columns in each line.", "--format tsv")]
    [InlineData("name=john\ncity=Rome\n", " has no separator '\\t' between keys and values.", "--separator '='")]
    [InlineData("just\ntext\n", " has no separator '\\t' between keys and values.", "lines with a tab")]
    public async Task Import_should_reject_an_ambiguous_layout(string latin1, string exception, string nextStep)
    {
        var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(Encoding.Latin1.GetBytes(latin1)));

        Assert.Equal("file" + exception, refused.Message);
        Assert.Contains(nextStep, refused.NextStep, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a\t\"say \\\"hi\\\"\"\n")]
    [InlineData("a\t{\"b\":\"c\"}\n")]
    [InlineData("a\tone\ttwo\nb\tthree\n")]
    public async Task Import_should_accept_an_unambiguous_layout(string text) =>
        Assert.Equal(text.Split('\n')[0].Replace("a\t", "a=", StringComparison.Ordinal), (await ReadSource.OfAsync(text)).Text.Split(" b=")[0]);

    [Theory]
    [InlineData("{user:1}:cart\t3 items\nname\tAnn\n", "{user:1}:cart=3 items name=Ann")]
    [InlineData("name\tAnn\n{user:1}:cart\t3 items\n", "name=Ann {user:1}:cart=3 items")]
    [InlineData("{\"a\":1}\tvalue", "{\"a\":1}=value")]
    [InlineData("[1]\tvalue", "[1]=value")]
    [InlineData("{\"key\":\"k\",\t\"value\":\"v\",}", "k=v")]
    [InlineData("{\"key\":\"k\",\"value\":\"v\"}\t\r", "k=v")]
    public async Task Import_should_tell_plain_keys_in_brackets_from_json(string text, string records) =>
        Assert.Equal(records, (await ReadSource.OfAsync(text)).Text);

    private static ImportOptions Plain(string? separator) => new() { Format = new RecordFormat(FormatKind.Tsv, separator) };
}
