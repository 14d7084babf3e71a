using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>put, get and delete, with text and JSON output.</summary>
public sealed class KeyCommandTests
{
    [Fact]
    public async Task Put_should_write_what_get_prints()
    {
        await using var server = await FakeServer.OpenAsync();

        var put = await CliRun.Of("put", "na me/ü", "@john", "--server", server.Address.ToString());
        var get = await CliRun.Of("get", "na me/ü", "--server", server.Address.ToString());

        Assert.Equal((ExitCode.Success, "OK  version [n1,1]\n"), (put.ExitCode, put.Text));
        Assert.Equal((ExitCode.Success, "@john\n"), (get.ExitCode, get.Text));
        Assert.Equal("text/plain; charset=utf-8", server.Store.ContentTypeOf("na me/ü"));
    }

    [Fact]
    public async Task Command_line_with_invalid_unicode_should_be_rejected()
    {
        await using var server = await FakeServer.OpenAsync();

        Assert.Equal(ExitCode.Usage, (await RunAsync(server, "put", "u\uD800", "v")).ExitCode);
        Assert.Equal(ExitCode.Usage, (await RunAsync(server, "put", "k", "v\uDC00")).ExitCode);
        Assert.Empty(server.Seen);

        // Invalid UTF-8 becomes the replacement character, which the user may also have typed.
        Assert.Throws<CliException>(() => CommandLineText.Check(["put", "u\uFFFD"], () => [0x75, 0xff]));
        CommandLineText.Check(["put", "u\uFFFD", "\U0001F600"], () => Encoding.UTF8.GetBytes("u\uFFFD"));
    }

    [Fact]
    public async Task Put_should_send_quorum_conditions_and_context()
    {
        await using var server = await FakeServer.OpenAsync();

        await RunAsync(server, "put", "k", "v", "--w", "all", "--if-version", "[n1,1]", "--if-match", "\"e1\"", "--context", "token");
        await RunAsync(server, "delete", "k", "-w", "2", "--if-absent");

        var (put, delete) = (server.Seen.First(), server.Seen.Last());
        Assert.Equal(("all", "%5Bn1%2C1%5D"), (put.Parameter("w"), put.Parameter("version")));
        Assert.Equal(("\"e1\"", "token"), (put.Headers["If-Match"], put.Headers["X-AkkaKv-Context"]));
        Assert.Equal(("DELETE", "2", "*"), (delete.Method, delete.Parameter("w"), delete.Headers["If-None-Match"]));
    }

    [Theory]
    [InlineData("7")]
    [InlineData("+[n3,2]")]
    [InlineData("[n1,1]+[n3,2]")]
    public async Task Put_should_send_every_form_of_version_and_an_empty_context(string version)
    {
        await using var server = await FakeServer.OpenAsync();

        await RunAsync(server, "put", "k", "v", "--if-version", version, "--context", "");

        var put = Assert.Single(server.Seen);
        Assert.Equal((Uri.EscapeDataString(version), ""), (put.Parameter("version"), put.Headers["X-AkkaKv-Context"]));
    }

    [Fact]
    public async Task Get_should_print_the_context_of_a_missing_key_as_json()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            context.Response.Headers["X-AkkaKv-Context"] = "token";
            await FakeServer.Answer(404, "NotFound")(context);
            return true;
        };

        var one = await RunAsync(server, "get", "a", "--json");
        var several = await RunAsync(server, "get", "a", "b", "--json");

        Assert.Equal((ExitCode.NotFound, ""), (one.ExitCode, one.Text));
        Assert.Contains("\"context\":\"token\"", one.Error, StringComparison.Ordinal);
        Assert.Equal("""{"key":"b","error":"NotFound","context":"token"}""", several.Text.Split('\n')[1]);
    }

    [Theory]
    [InlineData("f325510d34b70a29", "\"f325510d34b70a29\"")]
    [InlineData("\"f325510d34b70a29\"", "\"f325510d34b70a29\"")]
    [InlineData("*", "*")]
    public async Task Etag_should_be_taken_with_and_without_its_quotes(string typed, string sent)
    {
        await using var server = await FakeServer.OpenAsync();

        await RunAsync(server, "put", "lock", "me", "--if-match", typed);

        Assert.Equal(sent, server.Seen.Single().Headers["If-Match"]);
    }

    [Fact]
    public async Task Put_if_absent_should_report_an_existing_key()
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(FakeServer.Answer(412, "PreconditionFailed"));

        var run = await RunAsync(server, "put", "lock", "me", "--if-absent");

        Assert.Equal((ExitCode.ConditionFailed, "akkakv: The key already exists.\n"), (run.ExitCode, run.Error));
    }

    [Theory]
    [InlineData("90", "90")]
    [InlineData("1500ms", "1.5")]
    [InlineData("12h", "43200")]
    [InlineData("30d", "2592000")]
    public async Task Put_should_send_the_ttl_in_seconds(string typed, string seconds)
    {
        await using var server = await FakeServer.OpenAsync();

        Assert.Equal(ExitCode.Success, (await RunAsync(server, "put", "k", "v", "--ttl", typed)).ExitCode);

        Assert.Equal(decimal.Parse(seconds, CultureInfo.InvariantCulture), decimal.Parse(server.Seen.Single().Parameter("ttl")!, CultureInfo.InvariantCulture));
        Assert.NotEqual(ExitCode.Success, (await RunAsync(server, "put", "k", "v", "--ttl", "36501d")).ExitCode);
    }

    [Fact]
    public async Task Put_should_take_bytes_from_a_file_or_from_standard_input()
    {
        using var folder = new TemporaryFolder();
        await using var server = await FakeServer.OpenAsync();
        byte[] bytes = [0, 0xff, (byte)'\n'];

        await RunAsync(server, "put", "file", "--file", folder.Write("value", bytes));
        await CliRun.In(new() { Input = bytes }, "put", "input", "-", "--server", server.Address.ToString());
        await RunAsync(server, "put", "empty", "");
        await RunAsync(server, "put", "dash", "--", "-5");

        Assert.Equal(bytes, server.Store["file"]);
        Assert.Equal(bytes, server.Store["input"]);
        Assert.Empty(server.Store["empty"]!);
        Assert.Equal("-5"u8.ToArray(), server.Store["dash"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("mentioned")]
    public async Task Put_should_take_the_value_from_a_pipe_unless_it_is_empty(string piped)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await CliRun.In(new() { Input = Encoding.UTF8.GetBytes(piped) }, "put", "k", "--server", server.Address.ToString());

        Assert.Equal(piped.Length > 0 ? ExitCode.Success : ExitCode.Usage, run.ExitCode);
        Assert.Equal(piped.Length > 0 ? 1 : 0, server.Seen.Count);
    }

    [Fact]
    public async Task Put_should_reject_a_directory_and_an_oversized_value()
    {
        using var folder = new TemporaryFolder();
        await using var server = await FakeServer.OpenAsync();

        Assert.Contains("is a directory", (await RunAsync(server, "put", "k", "--file", folder.Path)).Error, StringComparison.Ordinal);
        Assert.Contains("too large", (await RunAsync(server, "put", "k", "--file", folder.Write("big", new byte[(1024 * 1024) + 1]))).Error, StringComparison.Ordinal);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Get_should_write_the_bytes_as_they_are_into_a_file()
    {
        await using var server = await FakeServer.OpenAsync();
        byte[][] values = [[0xff, 0], "a\nb\n"u8.ToArray(), "\u001b[1mred"u8.ToArray()];

        foreach (var value in values)
        {
            server.Store.Put([0, 1], value);
            Assert.Equal(value, (await RunAsync(server, "get", "AAE=", "--key64")).Output);
        }

        server.Store.Put([0, 1], "john"u8.ToArray());
        Assert.Equal("john\n", (await RunAsync(server, "get", "AAE=", "--key64")).Text);
        Assert.Equal("john", (await RunAsync(server, "get", "AAE=", "--key64", "--raw")).Text);
    }

    [Fact]
    public async Task Get_should_show_binary_data_as_base64_on_a_terminal()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put([0, 1], [0xff, 0]);

        var shown = await CliRun.In(new() { OutputIsTerminal = true }, "get", "AAE=", "--key64", "--server", server.Address.ToString());

        Assert.Equal("/wA=\n", shown.Text);
        Assert.Contains("--raw", shown.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Get_and_delete_should_take_several_keys()
    {
        await using var server = await FakeServer.OpenAsync();
        await RunAsync(server, "put", "a", "1");
        await RunAsync(server, "put", "c", "3");

        var people = await RunAsync(server, "get", "a", "b", "c");
        var programs = await RunAsync(server, "get", "a", "b", "--json");
        var deleted = await RunAsync(server, "delete", "a", "c");

        Assert.Equal((ExitCode.NotFound, "a\t1\nc\t3\n", "akkakv: 'b' does not exist.\n"), (people.ExitCode, people.Text, people.Error));
        Assert.StartsWith("""{"key":"b","error":"NotFound",""", programs.Text.Split('\n')[1], StringComparison.Ordinal);
        Assert.Equal((ExitCode.Success, 0), (deleted.ExitCode, server.Store.Count));
        Assert.Matches(@"\Aa\tOK  version .+\nc\tOK  version .+\n\z", deleted.Text);
    }

    [Theory]
    [InlineData("get", "a", "b", "--raw")]
    [InlineData("get", "a", "b", "--context", "token")]
    [InlineData("delete", "a", "b", "--context", "token")]
    [InlineData("delete", "a", "b", "--if-match", "e1")]
    public async Task Single_key_options_should_be_rejected_for_several_keys(params string[] args)
    {
        await using var server = await FakeServer.OpenAsync();

        Assert.Equal(ExitCode.Usage, (await RunAsync(server, args)).ExitCode);
        Assert.Empty(server.Seen);
    }

    [Fact]
    public async Task Get_should_print_json_with_what_a_dependent_write_needs()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("k"u8.ToArray(), "ü"u8.ToArray(), "text/plain");

        var run = await RunAsync(server, "get", "k", "--json");

        Assert.Equal(
            """{"key":"k","value":"ü","version":"[n1,1]","contentType":"text/plain","etag":"\"e2\"","context":"context-of-read"}"""
            + "\n",
            run.Text);
    }

    [Fact]
    public async Task Put_should_print_json()
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, "put", "k", "v", "--json");

        Assert.Equal("""{"ok":true,"version":"[n1,1]","etag":"\"e1\"","context":"context-of-write"}""" + "\n", run.Text);
    }

    [Fact]
    public async Task Get_should_show_all_siblings_with_their_versions()
    {
        await using var server = await FakeServer.OpenAsync();
        const string Siblings =
            """{"key":"cart","siblings":[{"value":"a","version":"[n1,2],[n2,1]"},{"deleted":true,"version":"[n1,3]"}]}""";
        server.Script = async (_, context) =>
        {
            context.Response.StatusCode = 300;
            context.Response.Headers["X-AkkaKv-Context"] = "merge-me";
            await context.Response.Body.WriteAsync(Encoding.UTF8.GetBytes(Siblings));
            return true;
        };

        var people = await RunAsync(server, "get", "cart");
        var raw = await RunAsync(server, "get", "cart", "--raw");
        var json = await RunAsync(server, "get", "cart", "--json");

        Assert.Equal((ExitCode.Siblings, "[n1,2],[n2,1]  a\n[n1,3]         (deleted)\n"), (people.ExitCode, people.Text));
        Assert.EndsWith($"Write the merged value with: akkakv put cart VALUE --context merge-me --server {server.Address}\n", people.Error, StringComparison.Ordinal);
        Assert.Equal((ExitCode.Siblings, ""), (raw.ExitCode, raw.Text));
        Assert.Equal(Siblings[..^1] + ",\"context\":\"merge-me\"}\n", json.Text);
    }

    [Theory]
    [InlineData(404, "NotFound", 3)]
    [InlineData(409, "VersionMismatch", 4)]
    [InlineData(412, "PreconditionFailed", 4)]
    [InlineData(409, "RingChange", 1)]
    [InlineData(413, "TooManySiblings", 1)]
    [InlineData(413, "ValueTooLarge", 2)]
    [InlineData(400, "BadContext", 2)]
    public async Task Commands_should_map_error_responses_to_exit_codes(int status, string error, int exitCode)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await FakeServer.Answer(status, error)(context);
            return true;
        };

        var people = await RunAsync(server, "put", "k", "v");
        var program = await RunAsync(server, "put", "k", "v", "--json");

        Assert.Equal(((ExitCode)exitCode, "", $"akkakv: {error} from the server.\n"), (people.ExitCode, people.Text, people.Error));
        Assert.Equal($$"""{"error":"{{error}}","message":"{{error}} from the server.","exitCode":{{exitCode}}}""" + "\n", program.Error);
    }

    [Fact]
    public async Task Not_found_from_another_kind_of_server_should_not_mean_a_missing_key()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            context.Response.StatusCode = 404;
            await context.Response.Body.WriteAsync("<html>"u8.ToArray());
            return true;
        };

        var run = await RunAsync(server, "get", "k");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("not an AkkaKv response", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Commands_should_list_the_servers_tried_when_none_responds()
    {
        var nobody = await FakeServer.ClosedAsync();

        // The clock stands still, so the only attempt cannot time out before the connection is refused.
        var run = await CliRun.In(WithServers(nobody.ToString()) with { Time = new FakeTimeProvider() }, "get", "k", "--timeout", "1ms");

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Contains(nobody.Authority + " (connection refused)", run.Error, StringComparison.Ordinal);
        Assert.Contains("akkakv dev", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Servers_named_on_the_command_line_should_come_before_the_environment()
    {
        await using var named = await FakeServer.OpenAsync();
        await using var other = await FakeServer.OpenAsync();

        await CliRun.In(WithServers(other.Address.ToString()), "put", "k", "v", "-s", named.Address.Authority);
        await CliRun.In(WithServers($" ,{other.Address}, "), "put", "k", "v");

        Assert.Equal((1, 1), (named.Seen.Count, other.Seen.Count));
    }

    [Theory]
    [InlineData("get")]
    [InlineData("get", "")]
    [InlineData("get", "?", "--key64")]
    [InlineData("get", "k", "--raw", "--json")]
    [InlineData("put", "k")]
    [InlineData("put", "k", "v", "--file", "f")]
    [InlineData("put", "k", "v", "--w", "some")]
    [InlineData("put", "k", "v", "--if-version", "garbage")]
    [InlineData("put", "k", "v", "--server", "")]
    [InlineData("put", "k", "v", "--timeout", "soon")]
    [InlineData("put", "k", "v", "--server", "ftp://x")]
    [InlineData("put", "k", "--file", "/nowhere/at/all")]
    [InlineData("import", "/nowhere/at/all")]
    [InlineData("import", "f", "--parallel", "none")]
    [InlineData("import", "f", "--format", "json", "--separator", ";")]
    [InlineData("import", "-", "--resume")]
    [InlineData("export", "--siblings", "some")]
    [InlineData("export", "--page", "0")]
    [InlineData("node")]
    [InlineData("node", "--config", "/nowhere/at/all")]
    [InlineData("node", "--config", "f", "--set", "nothing")]
    [InlineData("dev", "--nodes", "0")]
    [InlineData("dev", "--http-port", "65535")]
    [InlineData("dev", "--http-port", "4054")]
    [InlineData("fetch")]
    public async Task Invalid_command_line_should_exit_with_a_usage_error(params string[] args)
    {
        var run = await CliRun.Of(args);

        Assert.Equal((ExitCode.Usage, ""), (run.ExitCode, run.Text));
        Assert.InRange(run.Error.Split('\n').Length, 2, 3);
    }

    private static CliRun.Setting WithServers(string servers) => new() { Environment = { [ServerSet.EnvironmentVariable] = servers } };

    [Theory]
    [InlineData("1")]
    [InlineData("5", "5")]
    [InlineData("-5", "-5")]
    public async Task Add_should_print_the_sum(string by, params string[] typed)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync("""{"key":"visits","value":"42","version":"7"}""");
            return true;
        };

        var run = await RunAsync(server, ["add", "visits", .. typed]);

        Assert.Equal((ExitCode.Success, "42\n"), (run.ExitCode, run.Text));
        var seen = server.Seen.Single();
        Assert.Equal(("POST", by, "visits"), (seen.Method, seen.Parameter("by"), seen.Parameter("key")));
        Assert.Contains("X-AkkaKv-Write-Id", seen.Headers.Keys);
        Assert.Equal("""{"key":"visits","value":"42","version":"7"}""" + "\n", (await RunAsync(server, "add", "visits", "--json")).Text);
    }

    [Fact]
    public async Task Add_should_reject_a_non_integer_and_report_server_errors()
    {
        await using var server = await FakeServer.OpenAsync();

        Assert.Equal(ExitCode.Usage, (await RunAsync(server, "add", "visits", "many")).ExitCode);
        Assert.Empty(server.Seen);

        server.FailFirst(FakeServer.Answer(409, "UnfitValue"));
        var refused = await RunAsync(server, "add", "visits");
        Assert.Equal((ExitCode.Failed, "akkakv: UnfitValue from the server.\n"), (refused.ExitCode, refused.Error));
    }

    [Fact]
    public async Task Txn_should_retry_with_the_same_write_id_and_report_a_failed_condition()
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(FakeServer.Answer(503, "Timeout"), FakeServer.Answer(412, "ConditionFailed"));

        Assert.Equal(ExitCode.ConditionFailed, (await RunAsync(server, "txn", "-")).ExitCode);
        var ids = server.Seen.Select(seen => $"{seen.Headers["X-AkkaKv-Write-Id"]}").ToList();
        Assert.Equal([ids[0], ids[0] + ";retry"], ids);
    }

    [Fact]
    public async Task Txn_should_report_an_unknown_outcome()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await FakeServer.Drop(context);
            return true;
        };

        var run = await RunAsync(server, "txn", "-", "--timeout", "2s");

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Contains("The transaction may have been applied.", run.Error, StringComparison.Ordinal);
    }

    private static Task<CliRun> RunAsync(FakeServer server, params string[] args)
    {
        string[] option = ["--server", server.Address.ToString()];
        var dashes = Array.IndexOf(args, "--");
        return CliRun.Of(dashes < 0 ? [.. args, .. option] : [.. args[..dashes], .. option, .. args[dashes..]]);
    }
}
