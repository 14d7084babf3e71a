using System.Text;
using AkkaKv.Node;
using AkkaKv.Testing;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class UserCommandTests
{
    [Fact]
    [Soak("tools")]
    public async Task Operator_should_enable_access_control_and_revoke_a_right()
    {
        using var folder = new TemporaryFolder();
        var akkaPort = LoopbackPorts.Reserve();
        await using var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
            akkakv.node { name = n1, data-directory = "{{folder["data"].Replace('\\', '/')}}" }
            akkakv { http.port = 0, remote.port = {{akkaPort}}, log-level = error }
            akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, seed-nodes = ["127.0.0.1:{{akkaPort}}"] }
            """));
        await node.WhenServing.WaitAsync(TimeSpan.FromMinutes(2));
        var file = folder.Write("password", "root: pässword \r\n");
        var anonymous = new CliRun.Setting { Input = Encoding.UTF8.GetBytes("app password\n") };
        var root = new CliRun.Setting { Environment = { ["AKKAKV_USER"] = "root", ["AKKAKV_PASSWORD"] = "root: pässword " } };
        var app = new CliRun.Setting { Environment = { ["AKKAKV_USER"] = "app", ["AKKAKV_PASSWORD_FILE"] = folder.Write("app", "app password") } };

        await FailsAsync("akkakv user grant NAME admin --all", anonymous, "user", "mode", "enforced");
        await FailsAsync("no valid client certificate for 'root'", anonymous, "user", "init", "root", "--no-password");
        await PrintsAsync("Added the user root.", anonymous, "user", "add", "root", "--password-file", file);
        await PrintsAsync("Added the user app.", anonymous, "user", "add", "app");
        await PrintsAsync("root now has admin on all keys.", anonymous, "user", "grant", "root", "admin", "--all");
        await PrintsAsync("app now has read on all keys.", anonymous, "user", "grant", "app", "read", "--all");
        await PrintsAsync("app now has no rights.", anonymous, "user", "revoke", "app", "read", "--all");
        await PrintsAsync("app now has write on 'a&b+/'.", anonymous, "user", "grant", "app", "write", "a&b+/");
        await PrintsAsync("Access control is permissive.", anonymous, "user", "mode", "permissive");
        await PrintsAsync("", anonymous, "put", "a", "1");
        await PrintsAsync("Anonymous requests on n1: 1, the latest from 127.0.0.1", root, "user", "mode");
        await PrintsAsync("Access control is enforced.", root, "user", "mode", "enforced");

        await FailsAsync("AKKAKV_USER", anonymous, "get", "a");
        await FailsAsync("AKKAKV_USER", anonymous, "status");
        await FailsAsync("does not have the read right to the key \"a\"", app, "get", "a");
        await FailsAsync("requires the admin right", app, "user", "list");
        await PrintsAsync("", app, "put", "a&b+/1", "1");
        await PrintsAsync("a&b+/1", app, "list", "a&b+/");
        await FailsAsync("The user 'app' does not have the write right", app, "bench", "--keys", "1");
        await PrintsAsync("Keys:           write on 'a&b+/'", app, "whoami");
        await PrintsAsync("│ root │ admin on all keys │", root, "user", "list");

        // Secrets made with echo end in a line break, and Windows PowerShell saves UTF-16.
        var echoed = new CliRun.Setting { Environment = { ["AKKAKV_USER"] = "app\n", ["AKKAKV_PASSWORD"] = "app password\n" } };
        var utf16 = folder.Write("utf16", Encoding.Unicode.GetBytes("\uFEFFapp password\r\n"));
        await PrintsAsync("Caller:         app", echoed, "whoami");
        await PrintsAsync("Caller:         app", new() { Environment = { ["AKKAKV_USER"] = "app", ["AKKAKV_PASSWORD_FILE"] = utf16 } }, "whoami");

        // Commands that use the .NET client also log in with the credentials in the URL.
        foreach (var (password, error) in new[] { ("app%20password", "user 'app' may not read"), ("wrong", "password is incorrect") })
        {
            var watch = await CliRun.Of(
                "watch", "--prefix", "other/", "--server", $"http://app:{password}@{node.HttpAddress.Authority}", "--timeout", "60s");
            Assert.Contains(error, watch.Error, StringComparison.Ordinal);
        }

        await PrintsAsync("app now has no rights.", root, "user", "revoke", "app", "write", "a&b+/");
        await FailsAsync("does not have the write right", app, "put", "a&b+/1", "2");
        await PrintsAsync("The old one works until", root, "user", "password", "app", "--keep-old", "--password-file", file);
        await PrintsAsync("still have an old password: app.", root, "user", "list");
        await PrintsAsync("Caller:         app", app, "whoami");
        await PrintsAsync("app now has only its current password.", root, "user", "drop-old-password", "app");
        await FailsAsync("The user name or password is incorrect.", app, "whoami");
        await PrintsAsync("Changed the password of app.", root, "user", "password", "app", "--password-file", file);
        await FailsAsync("The user name or password is incorrect.", app, "whoami");
        await PrintsAsync("Removed the user app.", root, "user", "remove", "app");

        Task<CliRun> RunAsync(CliRun.Setting setting, string[] args) =>
            CliRun.In(setting, [.. args, "--server", node.HttpAddress.ToString(), "--timeout", "60s"]);

        async Task PrintsAsync(string text, CliRun.Setting setting, params string[] args)
        {
            var run = await RunAsync(setting, args);
            Assert.True(run.ExitCode == ExitCode.Success, run.Error);
            Assert.Contains(text, run.Text, StringComparison.Ordinal);
        }

        async Task FailsAsync(string text, CliRun.Setting setting, params string[] args)
        {
            var run = await RunAsync(setting, args);
            Assert.Equal(ExitCode.Failed, run.ExitCode);
            Assert.Contains(text, run.Error, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("PREFIX is missing or empty", "", "user", "grant", "app", "read", "")]
    [InlineData("PREFIX is missing or empty", "", "user", "grant", "app", "write")]
    [InlineData("PREFIX is missing or empty", "", "user", "grant", "app", "write", "--prefix64")]
    [InlineData("PREFIX is missing or empty", "", "user", "grant", "app", "write", " ", "--prefix64")]
    [InlineData("PREFIX is missing or empty", "", "user", "revoke", "app", "write")]
    [InlineData("cannot be combined", "", "user", "grant", "app", "write", "cart/", "--all")]
    [InlineData("There is no password in standard input", "", "user", "add", "app")]
    [InlineData("cannot be combined", "", "user", "add", "app", "--no-password", "--password-file", "file")]
    [InlineData("AKKAKV_USER is set, but its password is not", "app", "get", "a")]
    [InlineData("must not contain a colon", "app:secret", "get", "a")]
    public async Task Ambiguous_input_should_send_nothing(string error, string user, params string[] args)
    {
        await using var server = await FakeServer.OpenAsync();
        var run = await CliRun.In(new() { Environment = { ["AKKAKV_USER"] = user } }, [.. args, "--server", server.Address.ToString()]);

        Assert.Equal((ExitCode.Usage, 0), (run.ExitCode, server.Seen.Count));
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("grant", "orders/*", true)]
    [InlineData("grant", "*", true)]
    [InlineData("grant", "orders/*/items", true)]
    [InlineData("grant", "orders/%", true)]
    [InlineData("grant", "orders/", false)]
    [InlineData("revoke", "orders/*", false)]
    public async Task Wildcard_in_a_new_grant_should_be_sent_with_a_warning(string verb, string prefix, bool isWarned)
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(context => context.Response.WriteAsync("""{"mode":"off","users":[]}"""));

        var run = await CliRun.Of("user", verb, "app", "read", prefix, "--server", server.Address.ToString());

        Assert.Equal((ExitCode.Success, isWarned), (run.ExitCode, run.Error.Contains("do not support wildcards", StringComparison.Ordinal)));
        Assert.Equal(prefix, Uri.UnescapeDataString(server.Seen.Single().Parameter("prefix")!));
    }

    [Fact]
    public void Redis_password_in_the_environment_should_lose_its_line_break() => Assert.Equal(
        "secret ", RedisAddress.Parse("redis://localhost", name => name == RedisAddress.PasswordVariable ? "secret \r\n" : null).Password);

    [Fact]
    public async Task Login_should_use_its_own_header_if_a_proxy_needs_authorization()
    {
        await using var server = await FakeServer.OpenAsync();
        await CliRun.In(
            new() { Environment = { ["AKKAKV_USER"] = "a", ["AKKAKV_PASSWORD"] = "b" } }, "get", "k", "--server", $"http://c:d@{server.Address.Authority}");

        var headers = server.Seen.First().Headers;
        Assert.Equal(("Basic Yzpk", "Basic YTpi"), (headers["Authorization"], headers["X-AkkaKv-Authorization"]));
    }
}
