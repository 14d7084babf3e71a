using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class ImportLossTests : IDisposable
{
    private const string Etcd = """{"header":{},"kvs":[{"key":"aw==","create_revision":2,"mod_revision":2,"value":"dg==" """;
    private const string PartialPage = Etcd + """}],"more":true}""";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("key,value\nk,1\nm,2\nk,3", "--allow-loss", "1", "3")]
    [InlineData("""[{"db":0,"key":"k","type":"string","value":"1"},{"db":2,"key":"k","type":"string","value":"3"}]""", "--allow-loss", "1", "3")]
    [InlineData(Etcd + ""","lease":7}]}""", "--allow-loss", null, "v")]
    [InlineData("""{"key":"k","value":"dg==","flags":42}""", "--allow-loss", null, "v")]
    [InlineData("""{"key":"k","value":"v","contentType":"text/plain; name=é"}""", "--allow-loss", null, "v")]
    [InlineData("k\tv\r\nm\tv\n", "--allow-loss", null, "v")]
    [InlineData(PartialPage, "--allow-truncated", null, "v")]
    [InlineData("""{"Items":[{"key":{"S":"k"},"value":{"S":"v"}}],"LastEvaluatedKey":{}}""", "--allow-truncated", null, "v", "--from", "dynamodb")]
    public async Task Import_should_fail_unless_the_loss_is_allowed(string text, string flag, string? kept, string value, params string[] options)
    {
        await using var server = await FakeServer.OpenAsync();
        var file = _folder.Write("f", text);

        var refused = await ImportAsync(server, [file, .. options]);

        Assert.Equal((ExitCode.Failed, kept), (refused.ExitCode, ValueOf(server)));
        Assert.Contains(flag, refused.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Failed, (await ImportAsync(server, [file, "--resume", .. options])).ExitCode);

        var allowed = await ImportAsync(server, [file, flag, .. options]);

        Assert.Equal((ExitCode.Success, value), (allowed.ExitCode, ValueOf(server)));
    }

    [Theory]
    [InlineData("key,value,ttl\nk,v,60\nk,v,60")]
    [InlineData("""[{"db":0,"key":"k","type":"string","value":"v"},{"db":2,"key":"m","type":"string","value":"w"}]""")]
    [InlineData(PartialPage, """{"header":{},"kvs":[]}""")]
    public async Task Import_should_succeed_if_nothing_is_lost(params string[] texts)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await ImportAsync(server, [.. texts.Select((text, index) => _folder.Write($"f{index}", text))]);

        Assert.Equal((ExitCode.Success, "v"), (run.ExitCode, ValueOf(server)));
    }

    [Fact]
    public async Task Incomplete_dump_should_be_noticed_among_other_files()
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await ImportAsync(server, [_folder.Write("a", PartialPage), _folder.Write("b", "key,value\nm,1")]);

        Assert.Equal((ExitCode.Failed, 0), (run.ExitCode, server.Store.Count));
    }

    [Fact]
    public void Duplicates_should_be_found_beyond_the_keys_in_memory()
    {
        using var duplicates = new DuplicateKeys(capacity: 2);

        foreach (var (line, record) in "a1 b1 c1 d1 c2 a2 d1".Split(' ').Index())
            duplicates.Observe(line, new KvRow([(byte)record[0]], [new KvVersion([(byte)record[1]], null, null)]));
        var early = duplicates.Count;
        duplicates.FindRemaining();

        Assert.Equal((1, 2), (early, duplicates.Count));
    }

    private static string? ValueOf(FakeServer server) => server.Store["k"] is { } stored ? Encoding.UTF8.GetString(stored) : null;

    private static Task<CliRun> ImportAsync(FakeServer server, string[] args) =>
        CliRun.Of(["import", .. args, "--server", server.Address.ToString()]);
}
