using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class ExportCommandTests : IDisposable
{
    private const string Cart = """{"key":"cart","siblings":[{"deleted":true,"version":"[n1,3]"},{"value":"b","version":"[n2,1]"}]}""";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Export_should_page_through_every_key()
    {
        await using var server = await FakeServer.OpenAsync();
        for (var index = 0; index < 25; index++)
            server.Store.Put(Encoding.UTF8.GetBytes($"k{index}"), "v"u8.ToArray());

        var run = await RunAsync([server], "--page", "10");

        Assert.Equal(25, run.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct().Count());
        Assert.Equal(["?limit=10", "?limit=10&cursor=c10", "?limit=10&cursor=c20"], server.Seen.Select(seen => seen.Query));
    }

    [Fact]
    public async Task Export_should_reproduce_an_imported_file_byte_for_byte()
    {
        await using var server = await FakeServer.OpenAsync();
        byte[] bytes = [.. Encoding.UTF8.GetBytes("0041;A;Lu;é\r\n0042;\n"), 0x00, 0xfe, (byte)';', 0xff, 0x00, (byte)'\n'];
        var file = _folder.Write("in.txt", bytes);

        await CliRun.Of("import", file, "--separator", ";", "--server", server.Address.ToString());
        var run = await RunAsync([server], _folder["out.txt"], "--separator", ";", "--sort");

        Assert.Equal((ExitCode.Success, $"Exported 3 records to {_folder["out.txt"]}\n"), (run.ExitCode, run.Text));
        byte[] sorted = [.. bytes[^6..], .. bytes[..^6]];
        Assert.Equal(sorted, await File.ReadAllBytesAsync(_folder["out.txt"]));
    }

    [Fact]
    public async Task Export_should_be_importable()
    {
        await using var server = await FakeServer.OpenAsync();
        await using var other = await FakeServer.OpenAsync();
        server.Store.Put([0xff, 0], [1, 0xfe], "image/x");
        server.Store.Put("ü\n"u8.ToArray(), "\"\\\t"u8.ToArray(), "text/plain");

        await RunAsync([server], _folder["all"]);
        await CliRun.Of("import", _folder["all"], "--server", other.Address.ToString());

        Assert.Equal(server.Store.ByHexKey, other.Store.ByHexKey);
        Assert.Equal("text/plain", other.Store.ContentTypeOf("ü\n"));
    }

    [Fact]
    public async Task Export_should_sort_by_the_bytes_of_the_key()
    {
        await using var server = await FakeServer.OpenAsync();
        const string A = """{"key":"a","value":"","version":"v"}""";
        const string B = """{"key":"b","value":"","version":"v"}""";
        const string Ff = """{"key64":"/w==","value":"","version":"v"}""";
        server.Store.ExtraRows.AddRange([B, Ff, A]);

        var run = await RunAsync([server], "--sort");

        Assert.Equal($"{A[..^1]}       }}\n{B}\n{Ff[..^1]}         }}\n", run.Text);
    }

    [Fact]
    public async Task Sorted_export_should_continue_as_a_scan_when_the_index_becomes_unavailable()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.ExtraRows.AddRange("dbeac".Select(key => $$"""{"key":"{{key}}","value":"v"}"""));
        server.Script = async (request, context) =>
        {
            if (request.Parameter("order") is null || request.Parameter("cursor") is null) return false;
            await FakeServer.Answer(503, "IndexNotReady")(context);
            return true;
        };

        var run = await RunAsync([server], "--sort", "--page", "2", "--format", "tsv");

        Assert.Equal((ExitCode.Success, "a\tv\nb\tv\nc\tv\nd\tv\ne\tv\n"), (run.ExitCode, run.Text));
    }

    [Fact]
    public async Task Export_should_retry_a_truncated_page_on_another_server()
    {
        var store = new FakeStore();
        await using var breaks = await FakeServer.OpenAsync(store);
        await using var whole = await FakeServer.OpenAsync(store);
        for (var index = 0; index < 30; index++)
            store.Put(Encoding.UTF8.GetBytes($"k{index}"), "v"u8.ToArray());
        breaks.Script = async (_, context) =>
        {
            await context.Response.Body.WriteAsync("{\"key\":\"half\",\"value\":\"v\"}\n"u8.ToArray());
            await context.Response.Body.FlushAsync();
            context.Abort();
            return true;
        };

        var run = await RunAsync([breaks, whole], "--page", "10", "--format", "tsv");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal(
            Enumerable.Range(0, 30).Select(index => $"k{index}\tv").Order(StringComparer.Ordinal),
            run.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Export_should_write_all_siblings_or_the_first_live_one()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.ExtraRows.Add(Cart);

        Assert.Equal(Cart + "\n", (await RunAsync([server])).Text);
        Assert.Equal("cart\tb\n", (await RunAsync([server], "--format", "tsv", "--siblings", "first")).Text);
        Assert.Equal("""{"key":"cart","value":"b","version":"[n2,1]"}""" + "\n", (await RunAsync([server], "--siblings", "first")).Text);
    }

    [Theory]
    [InlineData(Cart, "'cart' has siblings", 6)]
    [InlineData("""{"key":"a\tb","value":"v","version":"v"}""", "'a\\tb' contains the separator", 1)]
    [InlineData("""{"key":"a","value":"v","version":"v","expiresAt":"2060-01-31T12:00:00.000Z"}""", "'a' has an expiration time", 1)]
    [InlineData("""{"key":"a","value":"1","version":"v","contentType":"application/json"}""", "'a' has a content type", 1)]
    [InlineData("""{"key":"a","value":"v\r","version":"v"}""", "end in a carriage return", 1)]
    [InlineData("""{"key":"a","value":"v\nw","version":"v"}""", "'a' has a value with a line feed", 1)]
    public async Task Export_should_report_a_key_that_tsv_cannot_hold_and_keep_the_old_file(string row, string reason, int exitCode)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.ExtraRows.Add(row);
        var file = _folder.Write("out", "before");

        var run = await RunAsync([server], file, "--format", "tsv");

        Assert.Equal((ExitCode)exitCode, run.ExitCode);
        Assert.Contains(reason, run.Error, StringComparison.Ordinal);
        Assert.Equal("before", await File.ReadAllTextAsync(file));
        Assert.Equal(file, Assert.Single(Directory.GetFiles(_folder.Path)));
    }

    [Fact]
    public async Task Export_should_replace_the_file_and_report_the_count_as_json()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("k"u8.ToArray(), "v"u8.ToArray(), "text/plain; charset=utf-8");
        var file = _folder.Write("out", "before, and longer than what comes");

        var run = await RunAsync([server], file, "--format", "tsv", "--json");

        Assert.Equal(1, run.Json.GetProperty("records").GetInt32());
        Assert.Equal("k\tv\n", await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task Export_should_report_the_loss_that_it_is_allowed()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("{\"a"u8.ToArray(), "v"u8.ToArray(), "text/html");
        server.Store.ExtraRows.Add("""{"key":"code","value":"1234","version":"v","expiresAt":"2060-01-31T12:00:00.000Z"}""");

        var run = await RunAsync([server], "--format", "tsv", "--allow-loss");

        Assert.Equal((ExitCode.Success, "{\"a\tv\ncode\t1234\n"), (run.ExitCode, run.Text));
        Assert.Contains("omits the expiration time of 1 of 2 values", run.Error, StringComparison.Ordinal);
        Assert.Contains("omits the content type of 1 of 2 values", run.Error, StringComparison.Ordinal);
        Assert.Contains("import them with --format tsv", run.Error, StringComparison.Ordinal);
        Assert.Equal("", (await RunAsync([server])).Error);
    }

    [Theory]
    [InlineData("out.tsv", "a\t1\n")]
    [InlineData("out.csv", "key,value,contentType,expiresAt\na,1,,\n")]
    [InlineData("out.jsonl", "{\"key\":\"a\",\"value\":\"1\",\"version\":\"[n1,1]\"}\n")]
    public async Task Export_should_select_the_format_by_extension(string name, string text)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("a"u8.ToArray(), "1"u8.ToArray());

        await RunAsync([server], _folder[name]);
        Assert.Equal(text, await File.ReadAllTextAsync(_folder[name]));

        foreach (var compressed in new[] { name + ".gz", name + ".zst" })
        {
            await using var other = await FakeServer.OpenAsync();
            await RunAsync([server], _folder[compressed]);
            await CliRun.Of("import", _folder[compressed], "--server", other.Address.ToString());
            Assert.Equal("1"u8.ToArray(), other.Store["a"]);
        }
    }

    [Theory]
    [InlineData("out.tsv")]
    [InlineData("out.csv")]
    [InlineData("out.jsonl")]
    public async Task Truncated_export_should_be_rejected_before_anything_is_written(string name)
    {
        await using var server = await FakeServer.OpenAsync();
        await using var other = await FakeServer.OpenAsync();
        foreach (var key in "abc")
            server.Store.Put([(byte)key], "v"u8.ToArray());
        await RunAsync([server], _folder[name]);
        await File.WriteAllLinesAsync(_folder[name], (await File.ReadAllLinesAsync(_folder[name]))[..2]);

        var run = await CliRun.Of("import", _folder[name], "--server", other.Address.ToString());

        Assert.Equal((ExitCode.Failed, 0), (run.ExitCode, other.Seen.Count));
        Assert.Contains("is a truncated export", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Export_should_reject_workbook_formats() =>
        Assert.Equal(ExitCode.Usage, (await CliRun.Of("export", _folder["out.xlsx"])).ExitCode);

    [Fact]
    public async Task Export_should_escape_formulas_and_import_should_restore_them()
    {
        await using var server = await FakeServer.OpenAsync();
        await using var other = await FakeServer.OpenAsync();
        string[] values = ["=1+1", "+49 170 1234", "@SUM(A1)", "-5", "'=1+1", "'", "a=b", "\t=1", "x;=2*3", "x;'=2*3"];
        foreach (var value in values)
            server.Store.Put(Encoding.UTF8.GetBytes(value), Encoding.UTF8.GetBytes(value));

        await RunAsync([server], _folder["out.csv"], "--sort");
        await CliRun.Of("import", _folder["out.csv"], "--server", other.Address.ToString());

        Assert.Equal(server.Store.ByHexKey, other.Store.ByHexKey);
        var text = await File.ReadAllTextAsync(_folder["out.csv"]);
        Assert.Contains("\n'=1+1,'=1+1,", text, StringComparison.Ordinal);
        Assert.Contains("\n-5,-5,", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Cart, "'cart' has siblings", 6)]
    [InlineData("""{"key":"a","value64":"/w==","version":"v"}""", "'a' or its value is binary", 1)]
    public async Task Export_should_report_a_key_that_csv_cannot_hold(string row, string reason, int exitCode)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.ExtraRows.Add(row);

        var run = await RunAsync([server], "--format", "csv");

        Assert.Equal(((ExitCode)exitCode, ""), (run.ExitCode, run.Text));
        Assert.Contains(reason, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Export_should_not_write_partial_tsv()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("a"u8.ToArray(), "v"u8.ToArray());
        server.Store.ExtraRows.Add(Cart);

        var run = await RunAsync([server], "--format", "tsv");

        Assert.Equal((ExitCode.Siblings, ""), (run.ExitCode, run.Text));
    }

    [LinuxFact("file modes and named pipes", "mkfifo")]
    [System.Runtime.Versioning.SupportedOSPlatform("linux")]
    public async Task Export_should_write_a_private_file_and_leave_links_and_pipes_as_they_are()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("k"u8.ToArray(), "v"u8.ToArray());
        var file = _folder.Write("real", "before");
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        File.SetUnixFileMode(file, Mode | UnixFileMode.OtherRead);
        File.CreateSymbolicLink(_folder["link"], "real");
        await RunAsync([server], _folder["link"], "--format", "tsv");
        Assert.Equal(("k\tv\n", Mode, "real"), (await File.ReadAllTextAsync(file), File.GetUnixFileMode(file), new FileInfo(_folder["link"]).LinkTarget));

        using (var make = System.Diagnostics.Process.Start("mkfifo", [_folder["pipe"]])) await make.WaitForExitAsync();
        foreach (var format in new[] { "tsv", "json" })
        {
            var read = Task.Run(() => File.ReadAllText(_folder["pipe"]));
            await RunAsync([server], _folder["pipe"], "--format", format);
            Assert.StartsWith(format == "tsv" ? "k\tv\n" : "{", await read, StringComparison.Ordinal);
        }

        Assert.Equal(ExitCode.Success, (await RunAsync([server], "/dev/null")).ExitCode);
        Assert.Equal(["link", "pipe", "real"], Directory.GetFiles(_folder.Path).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Export_should_write_a_byte_order_mark_to_csv_files_but_not_to_standard_output()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("a"u8.ToArray(), "é"u8.ToArray());
        const string Table = "key,value,contentType,expiresAt\na,é,,\n";

        await RunAsync([server], _folder["out.csv"]);

        Assert.Equal(Encoding.UTF8.GetBytes("\uFEFF" + Table), await File.ReadAllBytesAsync(_folder["out.csv"]));
        Assert.Equal(Table, (await RunAsync([server], "--format", "csv")).Text);
    }

    [Fact]
    public async Task Export_should_filter_by_prefix()
    {
        await using var server = await FakeServer.OpenAsync();
        foreach (var key in new[] { "ü/1", "ü/2", "x" })
            server.Store.Put(Encoding.UTF8.GetBytes(key), "v"u8.ToArray());

        Assert.Equal("ü/1\tv\nü/2\tv\n", (await RunAsync([server], "--prefix", "ü/", "--page", "1", "--format", "tsv", "--sort")).Text);
        Assert.Contains("No keys match", (await RunAsync([server], "--prefix", "ü/*")).Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await RunAsync([server], "--prefix", new string('x', KeyArgument.LimitBytes + 1))).ExitCode);
    }

    [Theory]
    [InlineData("json")]
    [InlineData("csv")]
    [InlineData("tsv")]
    public async Task Export_should_skip_held_locks(string format)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("lock/job"u8.ToArray(), "owner"u8.ToArray(), "text/vnd.akkakv.lease");
        server.Store.Put("cart"u8.ToArray(), "v"u8.ToArray());

        var run = await RunAsync([server], "--format", format);

        Assert.Contains("cart", run.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("owner", run.Text, StringComparison.Ordinal);
        Assert.Contains("Skipped 1 lock.", run.Error, StringComparison.Ordinal);
    }

    private static Task<CliRun> RunAsync(FakeServer[] servers, params string[] args) =>
        CliRun.Of(["export", .. args, .. servers.SelectMany(server => new[] { "--server", server.Address.ToString() })]);
}
