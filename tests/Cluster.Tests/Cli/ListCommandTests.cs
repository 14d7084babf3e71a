using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class ListCommandTests
{
    [Fact]
    public async Task List_should_print_the_keys_that_begin_with_a_prefix()
    {
        await using var server = await OpenAsync();

        var run = await RunAsync(server, "user:ü");

        Assert.Equal((ExitCode.Success, "user:ü 1\nuser:ü 2\n", ""), (run.ExitCode, run.Text, run.Error));
        Assert.Equal(["?limit=1000&order=key&prefix=user%3A%C3%BC&values=false"], server.Seen.Select(seen => seen.Query));
    }

    [Fact]
    public async Task List_should_show_values_in_one_line_each()
    {
        await using var server = await OpenAsync();
        server.Store.Put("two\nlines"u8.ToArray(), "a\tb\r\nc"u8.ToArray());
        server.Store.Put([0xFF], [0x1B]);
        server.Store.ExtraRows.Add("""{"key":"cart","siblings":[{"value":"a","version":"v"},{"value":"b","version":"w"}]}""");

        var run = await RunAsync(server, "--values");

        Assert.Equal(
            ["base64:/w==\tbase64:Gw==", "cart\ta", "cart\tb", "two\\nlines\ta\\tb\\r\\nc", "user:ü 1\tAnn", "user:ü 2\tBob"],
            run.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal));
        Assert.Contains("cart has 2 concurrent versions.", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task List_should_stop_at_its_limit()
    {
        await using var server = await OpenAsync();

        var run = await RunAsync(server, "--limit", "1");

        Assert.Equal("user:ü 1\n", run.Text);
        Assert.Equal(["?limit=1&order=key&values=false"], server.Seen.Select(seen => seen.Query));
    }

    [Fact]
    public async Task List_should_print_json_lines_without_values_by_default()
    {
        await using var server = await OpenAsync();

        Assert.Equal("""{"key":"user:ü 1","version":"[n1,1]"}""", (await RunAsync(server, "--json", "--limit", "1")).Text.Trim());
        Assert.Equal("""{"key":"user:ü 1","value":"Ann","version":"[n1,1]"}""", (await RunAsync(server, "--json", "--limit", "1", "--values")).Text.Trim());
    }

    [Fact]
    public async Task List_should_say_that_there_is_no_such_key()
    {
        await using var server = await OpenAsync();

        var run = await RunAsync(server, "order:");

        Assert.Equal((ExitCode.Success, "", "No key begins with 'order:'."), (run.ExitCode, run.Text, run.Error.Trim()));
        Assert.Contains("omit the *", (await RunAsync(server, "order:*")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task List_should_pass_its_range_and_quorum()
    {
        await using var server = await OpenAsync();

        await RunAsync(server, "--from", "a b", "--until", "z", "--r", "all", "--values");

        Assert.Equal(["?limit=1000&order=key&from=a%20b&until=z&r=all"], server.Seen.Select(seen => seen.Query));
    }

    [Fact]
    public async Task List_should_warn_and_scan_while_an_index_is_being_built_unless_it_has_a_range()
    {
        await using var server = await OpenAsync();
        server.Script = async (request, context) =>
        {
            if (request.Parameter("order") is null) return false;
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await context.Response.WriteAsync("""{"error":"IndexNotReady","message":"n2 is building its index."}""");
            return true;
        };

        var (run, range) = (await RunAsync(server, "user:"), await RunAsync(server, "--from", "user:"));

        Assert.Equal((ExitCode.Success, "user:ü 1\nuser:ü 2\n"), (run.ExitCode, run.Text));
        Assert.Contains("unsorted", run.Error, StringComparison.Ordinal);
        Assert.Equal((ExitCode.Unavailable, ""), (range.ExitCode, range.Text));
        Assert.Contains("n2 is building its index", range.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("many")]
    public async Task List_should_reject_an_invalid_limit(string limit)
    {
        var run = await CliRun.Of("list", "--limit", limit);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains($"--limit is {limit}; it must be a positive integer.", run.Error, StringComparison.Ordinal);
    }

    private static async Task<FakeServer> OpenAsync()
    {
        var server = await FakeServer.OpenAsync();
        server.Store.Put("user:ü 1"u8.ToArray(), "Ann"u8.ToArray());
        server.Store.Put("user:ü 2"u8.ToArray(), "Bob"u8.ToArray());
        return server;
    }

    private static Task<CliRun> RunAsync(FakeServer server, params string[] args) => CliRun.Of(["list", .. args, "--server", server.Address.ToString()]);
}
