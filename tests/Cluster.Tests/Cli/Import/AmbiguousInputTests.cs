using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class AmbiguousInputTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("f.csv", "k;7,25\nm;8,75\n", "", "--format csv --separator ';'", "7,25")]
    [InlineData("f.csv", "key,value,status\nk,7,new\n", "", "--ignore 'status'", "7")]
    [InlineData("f.csv", "key,value,deleted\nk,7,true\n", "", "--as-object", """{"value":"7","deleted":"true"}""")]
    [InlineData("f.csv", "sku,unit,value\nk,kg,7\n", "--key sku", "--as-object", """{"sku":"k","unit":"kg","value":"7"}""")]
    [InlineData("f.csv", "key,value\nm,1\nk,\"a \\\"b\\\", c\\\\\"\n", "", "--backslash-escapes", "a \"b\", c\\")]
    [InlineData("f.txt", "sku;unit\nk;kg\n", "--key sku --separator ;", "--format csv", """{"sku":"k","unit":"kg"}""")]
    [InlineData("f.csv", "host,ttl,value\nk,60,::1", "--key host", "--as-object", """{"host":"k","ttl":"60","value":"::1"}""")]
    [InlineData("f.json", """{"key":"k","value":"v","status":"new"}""", "", "--ignore 'status'", "v")]
    [InlineData("f.json", """{"key":"k","value":"v","version":3}""", "", "--as-object", """{"value":"v","version":3}""")]
    [InlineData("f.json", """{"m":"x","k":{"n":[1]},"header":2}""", "", "--from map", """{"n":[1]}""")]
    [InlineData("f.json", """{"key":"k","value":"test","flags":"beta"}""", "", "--ignore 'flags'", "test")]
    [InlineData("f.json", """{"key":"k","db":"shop","type":"x","value":1}""", "", "--as-object", """{"db":"shop","type":"x","value":1}""")]
    [InlineData("f.json", """{"key":"k","value":"v","deleted":1}""", "", "--ignore deleted", "v")]
    [InlineData("f.json", "{\"key\":\"k\",\"value\":\"\u00fe\\u0001\\n\"}", "", "--from redis", "\u00fe\u0001\n")]
    [InlineData("f.json", """{"Items":[{"key":{"S":"k"},"value":{"B":"/g=="}}],"Count":1}""", "", "--from dynamodb", "\u00fe")]
    [InlineData(
        "f.json",
        """{"Item":{"sku":{"S":"k"},"m":{"M":{"l":{"L":[{"NULL":true},{"BOOL":false},{"NS":["1.10"]}]}}}}}""",
        "--key sku",
        "--from dynamodb",
        """{"sku":"k","m":{"l":[null,false,[1.10]]}}""")]
    public async Task Import_should_write_nothing_and_advise_options_that_work(
        string name, string latin1, string options, string advice, string value)
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write(name, Encoding.Latin1.GetBytes(latin1));

        var refused = await ImportAsync(server, file, options);

        Assert.NotEqual(ExitCode.Success, refused.ExitCode);
        Assert.Empty(server.Store.Writes);
        Assert.Contains(advice, refused.Error, StringComparison.Ordinal);

        var advised = await ImportAsync(server, file, $"{options} {advice}");

        Assert.True(advised.ExitCode == ExitCode.Success, advised.Error);
        Assert.Equal(value, Encoding.Latin1.GetString(server.Store["k"]!));
    }

    [Theory]
    [InlineData("host,ttl,ip\nk,60,::1", "--key host", "\"ttl\" is stored in the value", """{"host":"k","ttl":"60","ip":"::1"}""")]
    [InlineData("id,expires_at\nk,2020-01-01", "--key id", "--expiry-field", """{"id":"k","expires_at":"2020-01-01"}""")]
    [InlineData("id,until\nk,2020-01-01", "--key id --expiry-field until", "1 expired record", null)]
    [InlineData("id,until\nk,2020-01-01", "--key id --expiry-field untill", "of --expiry-field is missing", null)]
    [InlineData("host,ttl,value\nk,60,::1", "--key host --expiry-field ttl", "header row", "::1")]
    [InlineData("id,pin\nk,7", "--key id --ignore id", "header row", """{"pin":"7"}""")]
    [InlineData("id,pin\nk,7", "--key id --ignore pim", "--ignore pim does not match any column", """{"id":"k","pin":"7"}""")]
    [InlineData("id,name\nk,v", "--format csv", "If it is a header, change it to key,value", "v")]
    [InlineData("""{"Item":{"id":{"S":"k"}}}""", "", "--from dynamodb --key NAME", null)]
    [InlineData("host,ttl\nk,60", "--key host --as-object", "as CSV (utf-8, separator ',', header row)", """{"host":"k","ttl":"60"}""")]
    [InlineData("key,value,ttl\nk,v,1600000000", "", "read as Unix times", null)]
    [InlineData("key,value,expiresAt\nk,v,1600000000.25", "", "expired", null)]
    [InlineData("m,\"x, y\"\nk, v ", "--format csv", "no header", " v ")]
    [InlineData("sku,unit,price\nm,kg,1\nk,g", "--key sku", "the row has 2 of 3 columns", null)]
    [InlineData("\uFEFFkey,value,contentType,expiresAt\r\nk,'=1,,\r\n", "", "header row", "=1")]
    [InlineData("key,value,contentType\nk,v,text/vnd.akkakv.lease", "", "held locks", null)]
    [InlineData("""{"key":"k","value":"dg==","flags":0}""", "", "Detected a Consul export", "v")]
    [InlineData("""{"key":"k","value":"dg==","flags":0}""", "--ignore flags", "as JSON", "dg==")]
    [InlineData("""{"key":"k","value":"v","status":200}""", "", "\"status\" is treated as AkkaKv metadata", "v")]
    [InlineData("""{"db":2,"key":"k","type":"string","value":"v"}""", "", "Redis databases are merged", "v")]
    [InlineData("""{"header":{},"kvs":[],"more":true}""", "", "incomplete dump", null)]
    [InlineData("""{"Items":[],"LastEvaluatedKey":{}}""", "--from dynamodb", "incomplete dump", null)]
    [InlineData("""{"header":1,"key":"k"}""", "", "unknown field 'key'", null)]
    [InlineData("""{"header":1,"id":"k","siblings":[{"age":3}]}""", "--key id", "as JSON", """{"header":1,"id":"k","siblings":[{"age":3}]}""")]
    public async Task Import_should_report_how_it_interpreted_the_input(string text, string options, string notice, string? value)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await ImportAsync(server, _folder.Write("f", text), options);

        Assert.Contains(notice, run.Error, StringComparison.Ordinal);
        Assert.Equal(value, server.Store["k"] is { } stored ? Encoding.UTF8.GetString(stored) : null);
    }

    [Fact]
    public async Task Import_should_stream_a_map_that_is_larger_than_its_buffer()
    {
        var numbers = Enumerable.Range(0, 20_000).ToList();
        var map = "{" + string.Join(",\n", numbers.Select(number => $"\"k{number}\" : {number}")) + "}";

        var read = await ReadSource.OfAsync(map, options: new ImportOptions { Dialect = JsonDialect.Map });

        Assert.Equal(string.Join(' ', numbers.Select(number => $"k{number}={number}")), read.Text);
    }

    private static Task<CliRun> ImportAsync(FakeServer server, string file, string options) =>
        CliRun.Of(
            ["import", file, "--server", server.Address.ToString(), .. options.Split([' ', '\''], StringSplitOptions.RemoveEmptyEntries)]);
}
