namespace AkkaKv.Cli.Tests;

public sealed class JsonRecordTests
{
    [Theory]
    [InlineData("""{"key":"k","value":"v"}""", "k=v")]
    [InlineData("""  {"key":"ü\n\u0000","value":"","version":"[n1,1]"} """ + "\r", "ü\n\0=")]
    [InlineData("""{"value64":"dg==","key64":"aw=="}""", "k=v")]
    [InlineData("""{"key":17,"value":1.50}""", "17=1.50")]
    [InlineData("""{"key":"k","value":{"a": [1, true]}}""", """k={"a": [1, true]}""")]
    [InlineData("""{"key":"a","value":"1"},""" + "\n" + """{"key":"b","value":"2",}""", "a=1 b=2")]
    [InlineData("// a comment\n" + """{"key":"k","value":"v"}""", "k=v")]
    public async Task Import_should_read_json_lines(string text, string records) => Assert.Equal(records, (await ReadSource.OfAsync(text)).Text);

    [Theory]
    [InlineData("""[{"key":"a","value":"1"},{"key":"b","value":"2"}]""")]
    [InlineData("[\n  {\n    \"key\": \"a\",\n    \"value\": \"1\"\n  },\n  {\n    \"key\": \"b\",\n    \"value\": \"2\"\n  },\n]\n")]
    [InlineData("{\n  \"key\": \"a\",\n  \"value\": \"1\"\n}\n{\n  \"key\": \"b\",\n  \"value\": \"2\"\n}\n")]
    [InlineData("[{\"key\":\"a\",\"value\":\"1\"}]\n[{\"key\":\"b\",\"value\":\"2\"}]\n")]
    [InlineData("""{"key":"a","value":"1"}{"key":"b","value":"2"}""")]
    [InlineData("{\"key\":\"a\",\"value\":\"1\"}\r{\"key\":\"b\",\"value\":\"2\"}\r")]
    public async Task Import_should_read_arrays_and_indented_objects(string text) => Assert.Equal("a=1 b=2", (await ReadSource.OfAsync(text)).Text);

    [Fact]
    public async Task Import_should_find_the_same_objects_however_the_buffer_cuts_them()
    {
        var objects = Enumerable.Range(0, 300).Select(number => $$"""{"key":"k{{number}}","value":"{{new string('x', number * 11)}}\\\"}]"}""");

        var read = await ReadSource.OfAsync("[\n" + string.Join(",\n", objects) + "\n]");

        Assert.Equal(
            Enumerable.Range(0, 300).Select(number => (number + 2L, number * 11 + 4)),
            read.Records.Select(each => (each.Line, each.Record!.Row.Versions[0].Value!.Length)));
    }

    [Theory]
    [InlineData("""{"key":"k"}""", "\"value\" or \"value64\" is missing")]
    [InlineData("""{"value":"v"}""", "\"key\" or \"key64\" is missing")]
    [InlineData("""{"key":null,"value":"v"}""", "\"key\" is not text or a number")]
    [InlineData("""{"key":"k","value":null}""", "\"value\" is null")]
    [InlineData("""{"key":"k","value64":"?"}""", "\"value64\" is not base64")]
    [InlineData("""{"key":"k","key64":"aw==","value":"v"}""", "both \"key\" and \"key64\" are given")]
    [InlineData("""{"key":"\ud800","value":"v"}""", "\"key\" is not valid Unicode text")]
    [InlineData("""{"key":"k","value":"v"} x""", "invalid JSON: 'x' is invalid")]
    [InlineData("""{"key":"k","value":"v""", "invalid JSON: unexpected end of input")]
    [InlineData("""{"key":"k","value":"v","value":"w"}""", "invalid JSON: Duplicate")]
    [InlineData("""{"key":"k","siblings":[]}""", "\"siblings\" is not a list of values")]
    [InlineData("""{"key":"k","siblings":[{"deleted":true},{"deleted":true}]}""", "the record contains only a deletion marker")]
    [InlineData("""{"key":"k","siblings":[{"value":"a"},{"value":"b","expires_at":1}]}""",
        "unknown field 'expires_at' (did you mean \"expiresAt\"?)")]
    [InlineData("""{"key":"k","value":"v","contentType":1}""", "\"contentType\" is not text")]
    [InlineData("""{"key":"k","value":"x","expires_at":"2020-01-01T00:00:00Z"}""",
        "unknown field 'expires_at' (did you mean \"expiresAt\"?)")]
    [InlineData("""{"key":"k","value":"x","content-type":"text/plain"}""", "unknown field 'content-type' (did you mean \"contentType\"?)")]
    [InlineData("""{"key":"k","value":"x","Value":"y"}""", "unknown field 'Value' (did you mean \"value\"?)")]
    [InlineData("""{"key":"k","value":"x","delete":true}""", "unknown field 'delete'")]
    [InlineData("""{"key":"k","value":"x","colour":"red"}""", "unknown field 'colour'")]
    public async Task Import_should_say_what_is_wrong_with_a_json_record(string line, string reason)
    {
        var read = await ReadSource.OfAsync("""{"key":"first","value":""}""" + "\n" + line);

        Assert.StartsWith(reason, read.Records[1].Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_name_the_line_from_which_an_array_cannot_be_read()
    {
        var refused = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync("[\n{\"key\":\"a\",\"value\":\"1\"},\n{\"key\" \"b\"}\n]"));
        var cut = await Assert.ThrowsAsync<CliException>(() => ReadSource.OfAsync("[\n{\"key\":\"a\",\"value\":\"1\"},\n"));

        Assert.StartsWith("file:3 is not valid JSON: ", refused.Message, StringComparison.Ordinal);
        Assert.Contains("unexpected end of input", cut.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Import_should_build_a_json_object_when_the_key_field_is_specified()
    {
        const string Text = """{"_id":7,"name":"Ann","tags":["a"],"key":"x","ttl":60}""";

        var row = (await ReadSource.OfAsync(Text, options: new ImportOptions { KeyName = "_id", ExpiryField = "ttl" })).OnlyRow;

        Assert.Equal("7", System.Text.Encoding.UTF8.GetString(row.Key));
        Assert.Equal(Text, System.Text.Encoding.UTF8.GetString(row.Versions[0].Value!));
        Assert.Equal(("application/json", ReadSource.Now.AddMinutes(1)), (row.Versions[0].ContentType, row.Versions[0].ExpiresAt));
    }
}
