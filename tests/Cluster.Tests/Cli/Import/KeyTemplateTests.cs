namespace AkkaKv.Cli.Tests;

public sealed class KeyTemplateTests
{
    [Theory]
    [InlineData("p/{code}/{year}", "Code,Year,Value\nNO,2020,5\nNO,2021,6\n", "p/NO/2020=5 p/NO/2021=6")]
    [InlineData("{a}:{b}", """{"a":"x","b":1,"c":true}""", """x:1={"a":"x","b":1,"c":true}""")]
    [InlineData("{{{a}}}/{a}", """{"a":"x","value":"v"}""", "{x}/x=v")]
    [InlineData("{a}", """{"a":"{a}","key":"data"}""", """{a}={"a":"{a}","key":"data"}""")]
    [InlineData("{a}/{b}", """{"a":"x","value":"v"}""", "(\"b\" of --key-template is missing)")]
    [InlineData("{a}/{b}", """{"a":"x","b":null}""", "(\"b\" is not text or a number)")]
    public async Task Template_should_build_the_key_from_fields(string template, string input, string expected) =>
        Assert.Equal(expected, (await ReadSource.OfAsync(input, options: With(template))).Text);

    [Fact]
    public async Task Ignored_field_should_be_only_in_the_key()
    {
        var read = await ReadSource.OfAsync("""{"a":1,"b":2}""", options: With("{a}/{b}") with { IgnoredFields = ["a"] });

        Assert.Equal("""1/2={"b":2}""", read.Text);
    }

    [Fact]
    public async Task Exported_siblings_should_stay_siblings()
    {
        var read = await ReadSource.OfAsync("""{"key":"k","siblings":[{"value":"a"},{"value":"b"}]}""", options: With("old/{key}"));

        Assert.Equal(("old/k=a", 2), (read.Text, read.OnlyRow.Versions.Count));
    }

    [Fact]
    public async Task Missing_column_should_be_named_before_any_row_is_read()
    {
        var error = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync("a,b\n1,2\n", options: With("{a}/{c}")));

        Assert.Contains("\"c\" of --key-template is missing", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"Items":[{"PK":{"S":"a"},"SK":{"N":"1"}},{"PK":{"S":"a"},"SK":{"N":"2"}}]}""")]
    [InlineData("""{"T":[{"PutRequest":{"Item":{"PK":{"S":"a"},"SK":{"N":"1"}}}},{"PutRequest":{"Item":{"PK":{"S":"a"},"SK":{"N":"2"}}}}]}""")]
    public async Task DynamoDb_items_with_one_partition_key_should_stay_distinct(string input)
    {
        var read = await ReadSource.OfAsync(input, options: With("{PK}/{SK}") with { Dialect = JsonDialect.DynamoDb });

        Assert.Equal("""a/1={"PK":"a","SK":1} a/2={"PK":"a","SK":2}""", read.Text);
    }

    [Theory]
    [InlineData("")]
    [InlineData("id")]
    [InlineData("{{id}}")]
    [InlineData("{a}/{}")]
    [InlineData("{a}/{b")]
    [InlineData("{a}/b}")]
    public void Invalid_template_should_be_rejected(string template) =>
        Assert.Equal(ExitCode.Usage, Assert.Throws<CliException>(() => KeyTemplate.Parse(template)).ExitCode);

    private static ImportOptions With(string template) => new() { KeyTemplate = KeyTemplate.Parse(template) };
}
