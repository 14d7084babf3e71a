using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

/// <summary>The requests that the admin commands send, and how they print the responses.</summary>
public sealed class AdminCommandTests
{
    private const string Akka =
        """
        {"self":"akka.tcp://akkakv@127.0.0.1:4054","leader":"akka.tcp://akkakv@127.0.0.1:4053","members":[
          {"address":"akka.tcp://akkakv@127.0.0.1:4053","roles":["akkakv"],"status":"up","isUnreachable":false,"appVersion":"1.0.0"},
          {"address":"akka.tcp://akkakv@127.0.0.1:4054","roles":["akkakv","web"],"status":"joining","isUnreachable":true,"appVersion":"1.0.0"}]}
        """;

    private string _asked = "";
    private string _shown = "";

    [Fact]
    public async Task Ring_should_show_members_and_on_demand_partitions()
    {
        await using var server = await ServerAsync(
            """
            {"node":"n1","clusterId":"6f00","ringEpoch":3,"replicas":2,"members":[
              {"name":"n1","state":"member","dataCenter":"dc1","rack":"r1","weight":1,"partitions":2,"share":0.5,"isReachable":true},
              {"name":"n2","state":"member","dataCenter":"dc1","rack":"r2","weight":1,"partitions":2,"share":0.5,"isReachable":false}],
             "partitions":[{"partition":0,"from":"0000000000000000","owners":["n1","n2"]},{"partition":1,"from":"8000000000000000","owners":["n2","n1"]}]}
            """);

        var run = await CliRun.Of("ring", "--partitions", "--server", server.Address.ToString());

        Assert.Equal("GET /cluster/ring", _asked);
        Assert.Equal(
            """
            Cluster 6f00, ring epoch 3: 2 partitions, 2 replicas of each key
            ╭──────┬─────────────────────┬─────────┬────────┬────────────┬─────────╮
            │ Node │ State               │ DC/rack │ Weight │ Partitions │    Owns │
            ├──────┼─────────────────────┼─────────┼────────┼────────────┼─────────┤
            │ n1   │ member              │ dc1/r1  │      1 │          2 │ 100.0 % │
            │ n2   │ member, unreachable │ dc1/r2  │      1 │          2 │ 100.0 % │
            ╰──────┴─────────────────────┴─────────┴────────┴────────────┴─────────╯
            ╭───────────┬──────────────────┬────────╮
            │ Partition │ From token       │ Owners │
            ├───────────┼──────────────────┼────────┤
            │         0 │ 0000000000000000 │ n1, n2 │
            │         1 │ 8000000000000000 │ n2, n1 │
            ╰───────────┴──────────────────┴────────╯

            """,
            run.Text);
    }

    [Fact]
    public async Task Events_should_be_printed_oldest_first()
    {
        await using var server = await ServerAsync(
            """
            {"node":"n1","events":[{"at":"2026-01-31T12:00:09.000Z","kind":"member-up","text":"n3 is up"},
                                   {"at":"2026-01-31T12:00:00.000Z","kind":"node-started","text":"n1 was started"}]}
            """);

        var run = await CliRun.Of("events", "--server", server.Address.ToString());

        Assert.Equal("GET /cluster/events", _asked);
        Assert.Equal("2026-01-31 12:00:00 UTC  n1 was started\n2026-01-31 12:00:09 UTC  n3 is up\n", run.Text);
    }

    [Fact]
    public async Task Hints_should_be_listed_by_target()
    {
        await using var server = await ServerAsync(
            """
            {"node":"n1","hints":1208,"bytes":3300000,"limitBytes":1073741824,"membersUnheard":0,"targets":[
              {"name":"n2","replicaId":"9f03","hints":1200,"bytes":3200000,"ranges":2,"oldest":"2026-01-31T12:00:00Z","oldestSeconds":90}]}
            """);

        var run = await CliRun.Of("hints", "--server", server.Address.ToString());

        Assert.Equal("GET /cluster/hints", _asked);
        Assert.Equal(
            """
            n1 has pending hints:
            ╭─────┬───────┬─────────┬────────┬────────╮
            │ For │ Hints │   Bytes │ Ranges │ Oldest │
            ├─────┼───────┼─────────┼────────┼────────┤
            │ n2  │ 1,200 │ 3.05 MB │      2 │   90 s │
            ╰─────┴───────┴─────────┴────────┴────────╯

            """,
            run.Text);
    }

    [Fact]
    public async Task Explain_should_show_where_the_replicas_differ()
    {
        await using var server = await ServerAsync(
            """
            {"key":"a b","token":"9f02","partition":17,"ringEpoch":1,"conflicts":"siblings","ownersAgree":false,"replicas":[
              {"name":"n1","role":"owner","hintsFor":["n2"],"state":"held","hash":"01","bytes":88,"vector":"[n1,2],[n2,1]","siblings":[
                {"dot":"[n1,2]","kind":"value","bytes":1500,"writtenAt":"2026-01-31T12:00:00.000Z"},
                {"dot":"[n2,1]","kind":"delete","bytes":0,"writtenAt":"2026-01-31T12:00:01.000Z"}]},
              {"name":"n2","role":"owner","state":"nothing"},
              {"name":"n3","role":"fallback","state":"refused","reason":"there is no lane to it"}]}
            """);

        var run = await CliRun.Of("explain", "a b", "--server", server.Address.ToString());

        Assert.Equal("GET /cluster/explain?key=a%20b", _asked);
        Assert.Equal(
            """
            'a b': token 9f02, partition 17 of ring epoch 1
            Some replicas are out of sync or did not respond. Read repair or anti-entropy will fix any differences.
            ╭─────────┬──────────┬──────────┬───────┬───────────────┬───────────────────────────────────────────────╮
            │ Replica │ Role     │ Holds    │ Bytes │ Vector        │ Versions                                      │
            ├─────────┼──────────┼──────────┼───────┼───────────────┼───────────────────────────────────────────────┤
            │ n1      │ owner    │ a record │    88 │ [n1,2],[n2,1] │ [n1,2] value of 1.46 KB, 2026-01-31 12:00:00Z │
            │         │          │          │       │               │ [n2,1] delete, 2026-01-31 12:00:01Z           │
            │ n2      │ owner    │ nothing  │     - │ -             │                                               │
            │ n3      │ fallback │ refused  │     - │ -             │ there is no lane to it                        │
            ╰─────────┴──────────┴──────────┴───────┴───────────────┴───────────────────────────────────────────────╯
            n1 has a hint for n2, which may lack this key.

            """,
            run.Text);
    }

    [Fact]
    public async Task Cluster_show_should_add_the_names_of_the_nodes()
    {
        const string Names = """{"node":"n1","members":[{"name":"n1","address":"akka.tcp://akkakv@127.0.0.1:4053"}]}""";
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync(context.Request.Path == "/cluster/akka" ? Akka : Names);
            return true;
        };

        var run = await CliRun.Of("cluster", "show", "--server", server.Address.ToString());

        Assert.Equal(
            """
            akka.tcp://akkakv@127.0.0.1:4053 | [akkakv] | up |  | 1.0.0 | n1
            akka.tcp://akkakv@127.0.0.1:4054 | [akkakv, web] | joining | unreachable | 1.0.0
            Count: 2 nodes

            """,
            run.Text);
    }

    [Theory]
    [InlineData("""{"replicas":[{"name":"n1","dataCenter":"[east]"}]}""", "explain", "k")]
    [InlineData("""{"targets":[{"name":"n1","dataCenter":"[east]"}]}""", "hints")]
    [InlineData("""{"members":[{"name":"n1","dataCenter":"[east]","state":"done","run":1}]}""", "compact", "show")]
    [InlineData("""{"progress":{"toHandOff":1,"members":[{"name":"n1","dataCenter":"[east]"}]}}""", "cluster", "moves")]
    [InlineData("""{"members":[{"name":"n1","dataCenter":"[east]"},{"name":"n2","dataCenter":"west"}]}""", "top")]
    public async Task Data_center_should_follow_the_name_of_a_node(string response, params string[] args)
    {
        await using var server = await ServerAsync(response);

        var run = await CliRun.Of([.. args, "--server", server.Address.ToString()]);

        Assert.Matches(@"│ n1 +│ \[east\] │", run.Text);
    }

    [Theory]
    [InlineData("""{"ringEpoch":1,"edits":[],"waiting":[],"members":[{"name":"n1"}]}""", "Nothing is staged.\n", "")]
    [InlineData("""{"ringEpoch":1,"edits":[],"waiting":["n4"]}""", "Nothing is staged.\n", "n4 is waiting to join. Run `akkakv cluster join n4 -s PORT` to add it.\n")]
    [InlineData("""{"ringEpoch":1,"edits":["n1 leaves"]}""", "Staged changes:\n  n1 leaves\n", "Run `akkakv cluster commit -s PORT` to apply these changes, or `akkakv cluster clear -s PORT` to discard them.\n")]
    public async Task Plan_should_say_what_comes_next(string response, string shown, string remarks)
    {
        await using var server = await ServerAsync(response);
        var port = $"{server.Address.Port}";

        var run = await CliRun.Of("cluster", "plan", "-s", port);

        Assert.Equal((shown, remarks.Replace("PORT", port, StringComparison.Ordinal)), (run.Text, run.Error));
    }

    [Theory]
    [InlineData("status", "akka.tcp://akkakv@127.0.0.1:4054 | [akkakv, web] | joining | unreachable | 1.0.0\n")]
    [InlineData("leader", "akka.tcp://akkakv@127.0.0.1:4053\n")]
    public async Task Cluster_should_print_the_lines_of_pbm(string verb, string expected)
    {
        await using var server = await ServerAsync(Akka);

        var run = await CliRun.Of("cluster", verb, "--server", server.Address.ToString());

        Assert.Equal(("GET /cluster/akka", expected), (_asked, run.Text));
    }

    [Fact]
    public async Task Cluster_status_should_refer_a_person_to_the_health_report()
    {
        await using var server = await ServerAsync(Akka);
        string[] args = ["cluster", "status", "-s", server.Address.Authority];

        var onTerminal = await CliRun.In(new CliRun.Setting { OutputIsTerminal = true }, args);

        Assert.Contains($"run `akkakv status -s {server.Address.Authority}`", onTerminal.Error, StringComparison.Ordinal);
        Assert.Equal("", (await CliRun.Of(args)).Error);
    }

    [Theory]
    [InlineData("POST /cluster/akka:down?address=akka.tcp%3A%2F%2Fa%40b%3A1", "down", "akka.tcp://a@b:1")]
    [InlineData("POST /cluster/akka:down-unreachable", "down-unreachable")]
    public async Task Cluster_should_send_the_requested_command(string expected, params string[] args)
    {
        await using var server = await ServerAsync("""{"addresses":["akka.tcp://a@b:1"]}""");

        var run = await CliRun.Of(["cluster", .. args, "--server", server.Address.ToString()]);

        Assert.Equal((expected, args[0] + " akka.tcp://a@b:1\n"), (_asked, run.Text));
    }

    [Fact]
    public async Task Tail_should_print_what_happens_until_the_server_ends()
    {
        await using var server = await ServerAsync(
            """
            {"event":"up","address":"akka.tcp://akkakv@127.0.0.1:4053","roles":["akkakv"],"status":"up","isUnreachable":false,"appVersion":"1.0.0"}
            {"event":"leader","address":"akka.tcp://akkakv@127.0.0.1:4053"}

            """);

        var run = await CliRun.Of("cluster", "tail", "--server", server.Address.ToString());

        Assert.Equal(
            "up: akka.tcp://akkakv@127.0.0.1:4053 | [akkakv] | up |  | 1.0.0\nleader: akka.tcp://akkakv@127.0.0.1:4053\n",
            run.Text);
    }

    [Fact]
    public async Task Token_should_be_sent_to_admin_endpoints_and_to_no_others()
    {
        await using var server = await ServerAsync(Akka);
        var setting = new CliRun.Setting { Environment = new() { ["AKKAKV_ADMIN_TOKEN"] = "a-token-of-a-test" } };

        await CliRun.In(setting, "cluster", "leader", "--server", server.Address.ToString());
        Assert.Equal("Bearer a-token-of-a-test", _shown);
        await CliRun.In(setting, "cluster", "leader", "--token", "another-token-1234", "--server", server.Address.ToString());
        Assert.Equal("Bearer another-token-1234", _shown);
        await CliRun.In(setting, "get", "a", "--server", server.Address.ToString());
        Assert.Equal("", _shown);
    }

    [Theory]
    [InlineData("POST /cluster/finalize")]
    [InlineData("POST /cluster/finalize?without=n2&without=n%263", "--without", "n2", "--without", "n&3")]
    public async Task Finalize_should_name_the_members_that_are_lost(string request, params string[] options)
    {
        await using var server = await ServerAsync("""{"finalized":true,"version":"99.0.0","finalizedVersion":"99.0.0"}""");

        var run = await CliRun.Of(["cluster", "finalize", .. options, "--server", server.Address.ToString()]);

        Assert.Equal((ExitCode.Success, request), (run.ExitCode, _asked));
    }

    [Fact]
    public async Task Finalize_should_fail_if_a_node_of_the_previous_release_reports_success()
    {
        await using var server = await ServerAsync("""{"finalized":true,"version":"0.5.0","finalizedVersion":"0.5.0"}""");

        var run = await CliRun.Of("cluster", "finalize", "--server", server.Address.ToString());

        Assert.Equal((ExitCode.Failed, ""), (run.ExitCode, run.Text));
        Assert.Contains("runs an earlier release", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Token_file_should_yield_to_a_token_and_not_be_needed_for_readiness()
    {
        using var folder = new TemporaryFolder();
        await using var server = await ServerAsync(Akka);
        string[] leader = ["cluster", "leader", "--server", server.Address.ToString()];
        var setting = new CliRun.Setting { Environment = new() { ["AKKAKV_ADMIN_TOKEN"] = "", ["AKKAKV_ADMIN_TOKEN_FILE"] = folder["token"] } };

        Assert.Contains("does not exist", (await CliRun.In(setting, leader)).Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Success, (await CliRun.In(setting, "ready", "--server", server.Address.ToString())).ExitCode);
        folder.Write("token", "the-token-in-a-file\r\n");
        await CliRun.In(setting, leader);
        Assert.Equal("Bearer the-token-in-a-file", _shown);
        setting.Environment["AKKAKV_ADMIN_TOKEN"] = "a-token-of-a-test";
        await CliRun.In(setting, leader);
        Assert.Equal("Bearer a-token-of-a-test", _shown);
        await CliRun.In(setting, [.. leader, "--token-file", folder["token"]]);
        Assert.Equal("Bearer the-token-in-a-file", _shown);
        Assert.Equal(ExitCode.Usage, (await CliRun.In(setting, [.. leader, "--token-file", folder["token"], "--token", "x"])).ExitCode);
    }

    [Theory]
    [InlineData("status")]
    [InlineData("ring")]
    [InlineData("config")]
    [InlineData("cluster", "tail")]
    public async Task Missing_token_error_should_explain_how_to_pass_one(params string[] args)
    {
        await using var server = await ServerAsync("""{"error":"Unauthorized","message":"This takes the admin token.","needsToken":true}""", 401);

        var run = await CliRun.Of([.. args, "--server", server.Address.ToString()]);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Equal("akkakv: This takes the admin token.\n        Pass the token with --token-file, --token or AKKAKV_ADMIN_TOKEN.\n", run.Error.ReplaceLineEndings("\n"));
    }

    [Theory]
    [InlineData("""{"error":"Forbidden","message":"Access is denied.","needsToken":true}""", true)]
    [InlineData("""{"error":"Forbidden","message":"The user 'token' lacks the admin right.","needsToken":false}""", false)]
    public async Task Token_advice_should_follow_the_field_and_not_the_message(string body, bool hasAdvice)
    {
        await using var server = await ServerAsync(body, 403);

        var run = await CliRun.Of("ring", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Equal(hasAdvice, run.Error.Contains("--token", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Config_of_a_file_should_show_what_is_set_and_where()
    {
        using var folder = new TemporaryFolder();
        var file = folder.Write("node.conf", "akkakv.node.name = n1\nakkakv.http.admin-token = sixteen-characters");
        var setting = new CliRun.Setting { Environment = new() { ["AKKAKV__HTTP__PORT"] = "9000", ["PATH"] = "/" } };

        var run = await CliRun.In(setting, "config", "akkakv.http", "--config", file, "--set", "akkakv.http.host=localhost", "--json");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        var settings = run.Json.GetProperty("settings").EnumerateArray()
            .Select(each => (each.GetProperty("key").GetString(), each.GetProperty("value").GetString(), each.GetProperty("from").GetString()));
        Assert.Equal(
            [("akkakv.http.admin-token", "(set)", file), ("akkakv.http.host", "localhost", "--set"), ("akkakv.http.port", "9000", "AKKAKV__HTTP__PORT")],
            settings);

        run = await CliRun.In(setting, "config", "akkakv.http", "--config", file);
        Assert.StartsWith("Settings of n1\n", run.Text, StringComparison.Ordinal);
        Assert.Contains($"akkakv.http.admin-token = (set)  ({file}:2)\n", run.Text, StringComparison.Ordinal);
        Assert.Contains("akkakv.http.port = 9000          (AKKAKV__HTTP__PORT; default 8080)\n", run.Text, StringComparison.Ordinal);
        Assert.Matches("[0-9]+ other settings use their defaults; --all shows them", run.Text);
    }

    [Fact]
    public async Task Config_of_a_file_that_is_wrong_should_name_the_key()
    {
        using var folder = new TemporaryFolder();
        var file = folder.Write("node.conf", "akkakv.node.name = n1");

        var run = await CliRun.In(new CliRun.Setting { Environment = new() { ["AKKAKV__HTTP__PROT"] = "1" } }, "config", "--config", file);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("akkakv.http.prot is not a known setting; did you mean akkakv.http.port? (AKKAKV__HTTP__PROT)", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Config_of_a_file_with_several_errors_should_have_a_line_for_each()
    {
        using var folder = new TemporaryFolder();
        var file = folder.Write("node.conf", "akkakv.node.name = \"n 1\"\nakkakv.http.port = 70000");

        var run = await CliRun.Of("config", "--config", file);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Equal(
            $"akkakv: akkakv.node.name is 'n 1'; it must be 1 to 63 letters, digits, '-' or '_' ({file}:1).\n"
            + $"        akkakv.http.port is '70000'; it must be an integer from 0 to 65535 ({file}:2).\n",
            run.Error.ReplaceLineEndings("\n"));
    }

    [Theory]
    [InlineData("::1")]
    [InlineData("[::1]")]
    [InlineData("::")]
    public async Task Override_should_be_taken_as_a_shell_passes_it(string host)
    {
        using var folder = new TemporaryFolder();
        var file = folder.Write("node.conf", "akkakv.node.name = n1");

        var run = await CliRun.Of("config", "--config", file, "--set", $"akkakv.http.host={host}", "--set", "akkakv.security.allow-plaintext=on");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Contains($"akkakv.http.host = {host} ", run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Warnings_should_go_to_standard_error()
    {
        using var folder = new TemporaryFolder();
        var file = folder.Write("node.conf", "akkakv.node.name = n1\nhttp.port = 9000");

        var run = await CliRun.Of("config", "--config", file);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal($"Warning: http.port has no effect; did you mean akkakv.http.port? ({file}:2)\n", run.Error.ReplaceLineEndings("\n"));
        Assert.Equal(1, (await CliRun.Of("config", "--config", file, "--json")).Json.GetProperty("warnings").GetArrayLength());
    }

    [Fact]
    public async Task Override_without_a_file_should_be_rejected()
    {
        var run = await CliRun.Of("config", "--set", "akkakv.http.port=1");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("--config", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Config_of_a_node_should_show_its_settings()
    {
        await using var server = await ServerAsync(
            """{"node":"n1","settings":[{"key":"akkakv.http.port","value":"9000","from":"node.conf","default":"8080"},{"key":"akkakv.log-level","value":"error","from":"reference"}]}""");

        var run = await CliRun.Of("config", "--server", server.Address.ToString());

        Assert.Equal("GET /cluster/config", _asked);
        Assert.Equal(
            """
            Settings of n1
            akkakv.http.port = 9000  (node.conf; default 8080)
            1 other settings use their defaults; --all shows them

            """,
            run.Text);
    }

    private async Task<FakeServer> ServerAsync(string body, int status = 200)
    {
        var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            _asked = $"{context.Request.Method} {context.Request.Path}{context.Request.QueryString}";
            _shown = context.Request.Headers.Authorization.ToString();
            context.Response.StatusCode = status;
            await context.Response.WriteAsync(body);
            return true;
        };
        return server;
    }
}
