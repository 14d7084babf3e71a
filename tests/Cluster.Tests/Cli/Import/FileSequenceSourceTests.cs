namespace AkkaKv.Cli.Tests;

public sealed class FileSequenceSourceTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public FileSequenceSourceTests() => Directory.CreateDirectory(Parts);

    private string Parts => _folder["parts"];

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Directory_should_be_imported_in_name_order_with_duplicates_across_files()
    {
        await using var server = await FakeServer.OpenAsync();
        _folder.Write("parts/3.json", """{"key":"a","value":"new"}""");
        _folder.Write("parts/2.json", "");
        _folder.Write("parts/1.csv", "key,value\na,old\nb,2\n");
        _folder.Write("parts/.hidden", "hidden\t1\n");

        var run = await ImportAsync(server, Parts, "--allow-loss");

        Assert.Equal((ExitCode.Success, 2), (run.ExitCode, server.Store.Count));
        Assert.Equal("new"u8.ToArray(), server.Store["a"]);
        Assert.Contains("3.json:1. Only the last record", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failed_record_should_be_located_and_resumed_in_its_file()
    {
        await using var server = await FakeServer.OpenAsync();
        var first = _folder.Write("1.csv", "key,value\na,1\n");
        var second = _folder.Write("2.csv", "key,value\nb,2\n,3\n");

        var failure = (await ImportAsync(server, first, second)).Json.GetProperty("failures")[0];
        Assert.Equal((second, 3), (failure.GetProperty("file").GetString(), failure.GetProperty("line").GetInt32()));

        _folder.Write("2.csv", "key,value\nb,2\nc,3\n");
        var resumed = await ImportAsync(server, first, first + ImportState.Extension, second, "--resume");
        Assert.Equal((ExitCode.Success, 1, 3), (resumed.ExitCode, resumed.Json.GetProperty("acknowledged").GetInt32(), server.Store.Count));
    }

    [Fact]
    public async Task Resumed_import_should_not_skip_a_new_file()
    {
        await using var server = await FakeServer.OpenAsync();
        _folder.Write("parts/1.csv", "key,value\na,1\n");
        _folder.Write("parts/2.csv", "key,value\n,2\n");
        await ImportAsync(server, Parts);
        _folder.Write("parts/0.csv", "key,value\nz,0\n");

        var resumed = await ImportAsync(server, Parts, "--resume");

        Assert.Equal(ExitCode.Failed, resumed.ExitCode);
        Assert.Contains("The source has changed", resumed.Text + resumed.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("parts/2.csv")]
    [InlineData("parts/nested/2.csv")]
    public async Task Unusable_entry_should_be_rejected_before_anything_is_written(string entry)
    {
        await using var server = await FakeServer.OpenAsync();
        _folder.Write("parts/1.csv", "key,value\na,1\n");
        Directory.CreateDirectory(Path.GetDirectoryName(_folder[entry])!);
        _folder.Write(entry, "three,unknown,columns\n");

        var run = await ImportAsync(server, Parts);

        Assert.NotEqual(ExitCode.Success, run.ExitCode);
        Assert.Empty(server.Seen);
    }

    private static Task<CliRun> ImportAsync(FakeServer server, params string[] arguments) =>
        CliRun.Of(["import", .. arguments, "--json", "--server", server.Address.ToString()]);
}
