using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class TableRecordsTests
{
    [Theory]
    [InlineData("key,value\na,1\nb,2\n")]
    [InlineData("Key;Value\r\na;1\r\nb;2\r\n")]
    [InlineData("\"key\"\t\"value\"\r\"a\"\t\"1\"\r\"b\"\t\"2\"\r")]
    [InlineData("value|key\n1|a\n2|b")]
    [InlineData("sep=;\r\nkey;value\r\na;1\r\nb;2")]
    [InlineData("key, value\na, \"1\"\nb, 2")]
    [InlineData("\"a\"\t\"1\"\n\"b\"\t\"2\"\n")]
    [InlineData("a\t1\t\nb\t2\t\n")]
    [InlineData("key,value,,\na,1,,\n,,,\nb,2,,\n\n")]
    public async Task Import_should_read_tables_as_spreadsheets_save_them(string text) => Assert.Equal("a=1 b=2", (await ReadSource.OfAsync(text)).Text);

    [Fact]
    public async Task Import_should_read_cells_with_separators_quotes_and_line_breaks()
    {
        var read = await ReadSource.OfAsync("key,value\na,\"1, \"\"2\"\"\r\n3\"\nb,5\" pipe\n");

        Assert.Equal("a=1, \"2\"\r\n3 b=5\" pipe", read.Text);
        Assert.Equal([2, 4], read.Records.Select(each => each.Line));
    }

    [Fact]
    public async Task Import_should_read_all_columns_of_a_record_whatever_their_spelling()
    {
        var row = (await ReadSource.OfAsync("key,value,Content Type,expires_at\na,1,text/plain,2026-12-18T19:29:04Z\n")).OnlyRow;

        Assert.Equal(("text/plain", new DateTimeOffset(2026, 12, 18, 19, 29, 4, TimeSpan.Zero)), (row.Versions[0].ContentType, row.Versions[0].ExpiresAt));
    }

    [Theory]
    [InlineData("1,Ann,x\n2,\"Bo, Jr\",y\n", null)]
    [InlineData("1\tAnn\tx\n2\tBo, Jr\ty", null)]
    [InlineData("ID;Name;Note\n1;Ann;x\n2;Bo, Jr;y", null)]
    [InlineData("1#Ann#x\r\n\r\n2#Bo, Jr#\r\n", "#")]
    public async Task Columns_option_should_name_the_columns_of_every_record(string text, string? separator)
    {
        var format = separator is null ? null : new RecordFormat(FormatKind.Tsv, separator) { IsImplied = true };
        var options = new ImportOptions { Columns = ["id", "name", "note"], KeyName = "id", IgnoredFields = ["note"], Format = format };

        Assert.Equal("""1={"id":"1","name":"Ann"} 2={"id":"2","name":"Bo, Jr"}""", (await ReadSource.OfAsync(text, options: options)).Text);
    }

    [Theory]
    [InlineData("a,1,x\n", "--columns has 2 names")]
    [InlineData("a\n", "--columns has 2 names")]
    [InlineData("a\t1,5\n", "is ambiguous")]
    public async Task Columns_that_do_not_fit_should_be_rejected(string text, string expected)
    {
        var failure = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(text, options: new() { Columns = ["key", "value"] }));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1,Ann\n2,Bo\n")]
    [InlineData("7\t1\tAnn\n8\t2\tBo\n")]
    [InlineData("1,2,3\n4,5,6\n")]
    [InlineData("0,1\na,b\n")]
    public async Task Numeric_key_name_should_not_turn_the_first_record_into_a_header(string text)
    {
        var failure = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(text, options: new() { KeyName = "1" }));

        Assert.Contains("--columns", failure.NextStep, StringComparison.Ordinal);
        Assert.Single((await ReadSource.OfAsync(text, options: new() { KeyName = "1", HasHeader = true })).Rows);
    }

    [Fact]
    public async Task Numeric_key_name_that_is_no_position_should_need_no_confirmation() =>
        Assert.Single((await ReadSource.OfAsync("name,2020\nAnn,a\n", options: new() { KeyName = "2020" })).Rows);

    [Theory]
    [InlineData("##")]
    [InlineData("§")]
    public async Task Separator_of_several_bytes_should_be_rejected(string separator)
    {
        var options = new ImportOptions { Format = new RecordFormat(FormatKind.Csv, separator) };

        var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync($"key{separator}value\n", options: options));

        Assert.Equal((ExitCode.Usage, "The CSV separator must be one ASCII character."), (refused.ExitCode, refused.Message));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Workbench_model_should_be_rejected_with_the_next_step(bool isDynamoDb)
    {
        const string Model = """{"ModelName":"shop","ModelMetadata":{},"DataModel":[{"TableName":"t","TableData":[{"PK":{"S":"a"}}]}]}""";
        var options = isDynamoDb ? new ImportOptions { Dialect = JsonDialect.DynamoDb, KeyName = "PK" } : null;

        var failure = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(Model, options: options));

        Assert.Contains(".TableData[]", failure.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_read_two_unnamed_columns_as_key_and_value_with_a_notice()
    {
        var read = await ReadSource.OfAsync("user:1,Ann\nuser:2,\"Smith, John\"\n", "people.csv");

        Assert.Equal("user:1=Ann user:2=Smith, John", read.Text);
        Assert.Contains("no header", Assert.Single(read.Notices), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_make_a_json_object_of_the_columns_if_the_key_is_named()
    {
        var read = await ReadSource.OfAsync("id,name,city\n7,Ann,\n", options: new ImportOptions { KeyName = "ID" });

        Assert.Equal("""7={"id":"7","name":"Ann","city":""}""", read.Text);
    }

    [Theory]
    [InlineData("key,value,Remarks\na,1,x\n", "people.csv:1: unknown field 'Remarks'")]
    [InlineData("key,valeu\na,1\n", "people.csv:1: unknown field 'valeu' (did you mean \"value\"?)")]
    [InlineData("key,value,value\na,1,2\n", "people.csv:1: \"value\" appears more than once")]
    [InlineData("id,name,city\n7,Ann,Rome\n", "people.csv:1 has no column named \"key\".")]
    [InlineData("My people\n\nkey,value\na,1\n", "people.csv:1 has no column named \"key\".")]
    public async Task Import_should_reject_a_table_whose_columns_it_does_not_know(string text, string reason)
    {
        var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync(text, "people.csv"));

        Assert.StartsWith(reason, refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a,1,2", "column 3 has no header")]
    [InlineData("a,\"1\"2", "unexpected text after a closing quote")]
    [InlineData("a,\"1", "unterminated quoted field")]
    [InlineData("a", "the row has 1 of 2 columns")]
    [InlineData("a,\u00eb", "the row is not UTF-8")]
    public async Task Import_should_say_what_is_wrong_with_a_row(string row, string reason)
    {
        var read = await ReadSource.OfAsync(Encoding.Latin1.GetBytes("key,value\nb,2\n" + row));

        Assert.Equal("b=2", read.Text.Split(' ')[0]);
        Assert.StartsWith(reason, read.Records[1].Error, StringComparison.Ordinal);
    }
}
