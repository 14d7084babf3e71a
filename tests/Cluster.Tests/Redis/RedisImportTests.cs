using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using AkkaKv.Cli;
using AkkaKv.Node.Tests;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary><c>akkakv import --redis</c> from Valkey into a node.</summary>
public sealed class RedisImportTests(RedisImportTests.Target target) : IClassFixture<RedisImportTests.Target>
{
    private const string HashType = "application/vnd.akkakv.hash+json";
    private const string Password = "p@ss:w/rd";
    private const string ReadOnlyRights = "+@read +@connection +@transaction +info +select";

    private InProcessCluster Cluster => target.Cluster;

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_copy_strings_and_hashes_of_all_databases_with_their_expiry()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await valkey.Database(1).StringSetAsync(new byte[] { 0xff, 0, (byte)'\n' }, new byte[] { 0, 0xfe });
        await valkey.Database(1).StringSetAsync(Array.Empty<byte>(), "");
        await valkey.Database(2).HashSetAsync("user", [new("name", "Zoë"), new("photo", new byte[] { 0xff })]);
        await valkey.CallAsync("EXPIRE user 1000", 2);
        await valkey.CallAsync("SET far v PXAT 9223372036854775807", 2);
        await valkey.CallAsync("CONFIG RESETSTAT");
        var changes = await InfoAsync(valkey, "rdb_changes_since_last_save");

        var run = await Cluster.RunAsync("import", "--redis", valkey.Url);

        Assert.Equal(
            (ExitCode.Success, """
            Copying database 1 (2 keys) to redis/1/
            Copying database 2 (2 keys) to redis/2/
            Keys that expire in more than 100 years are imported without an expiry.

            """),
            (run.ExitCode, run.Error));
        Assert.StartsWith("4 records acknowledged, 0 failed", run.Text, StringComparison.Ordinal);
        var binary = await GetAsync([.. "redis/1/"u8, 0xff, 0, (byte)'\n']);
        Assert.Equal(("00FE", "", null), (Convert.ToHexString(binary.Value.Span), binary.ContentType, binary.TimeToLive));
        Assert.True((await GetAsync([.. "redis/1/"u8])).Value.IsEmpty);
        var hash = await GetAsync([.. "redis/2/user"u8]);
        Assert.Equal(("""{"name":"Zoë","photo":{"base64":"/w=="}}""", HashType), (Encoding.UTF8.GetString(hash.Value.Span), hash.ContentType));
        Assert.InRange(hash.TimeToLive!.Value.TotalSeconds, 700, 1060);
        Assert.Null((await GetAsync([.. "redis/2/far"u8])).TimeToLive);
        Assert.Equal(changes, await InfoAsync(valkey, "rdb_changes_since_last_save"));
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_report_every_skipped_key_without_fetching_large_values()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        var source = valkey.Database(3);
        foreach (var number in Enumerable.Range(0, 30)) await source.StringSetAsync($"text{number}", new byte[70_000]);
        await source.StringSetAsync("text\n\u001b", new byte[70_001]);
        await source.StringSetAsync("large", new byte[5_000_000]);
        await source.StringSetAsync("largest-allowed", new byte[Target.ValueBytes]);
        await source.StringSetAsync(new string('k', 1017), "v");
        await source.StringSetAsync(new string('k', 1016), "v");
        await source.HashSetAsync("large-hash", "field", new byte[5_000_000]);
        await source.ListRightPushAsync("large-element", new byte[Target.ValueBytes + 1]);
        await source.HashSetAsync("escaped-hash", "field", new string('"', Target.ValueBytes / 2));
        await valkey.CallAsync("HSETEX expiring-field EX 1000 FIELDS 1 f v", 3);
        await valkey.CallAsync("SET other-database v", 4);

        var json = await Cluster.RunAsync("import", "--redis", valkey.Url + "/3", "--json");
        var text = await Cluster.RunAsync("import", "--redis", valkey.Url + "/3");

        Assert.Equal((ExitCode.Failed, ExitCode.Failed), (json.ExitCode, text.ExitCode));
        Assert.Equal((3, 36), (json.Json.GetProperty("acknowledged").GetInt32(), json.Json.GetProperty("failed").GetInt32()));
        var reasons = json.Error.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonElement.Parse(line))
            .ToDictionary(line => line.GetProperty("key").GetString()!, line => line.GetProperty("reason").GetString()!);
        Assert.Equal(36, reasons.Count);
        Assert.Equal(30, reasons.Values.Count(reason => reason == "the value has 70,000 bytes; the limit for a value is 65,536 bytes"));
        Assert.Equal("the value has 70,001 bytes; the limit for a value is 65,536 bytes", reasons["text\n\u001b"]);
        Assert.Equal("the value has 5,000,000 bytes; the limit for a value is 65,536 bytes", reasons["large"]);
        Assert.Equal("the key has 1,017 bytes; the limit is 1,016", reasons[new string('k', 1017)]);
        Assert.StartsWith("the hash uses ", reasons["large-hash"], StringComparison.Ordinal);
        Assert.StartsWith("element exceeds maximum allowed size", reasons["large-element"], StringComparison.Ordinal);
        Assert.EndsWith("hash.summary+json", (await GetAsync([.. "redis/3/escaped-hash"u8])).ContentType, StringComparison.Ordinal);
        Assert.StartsWith("the hash has fields with their own expiry", reasons["expiring-field"], StringComparison.Ordinal);
        Assert.Equal(36, text.Error.Split('\n').Count(line => line.StartsWith("Skipped ", StringComparison.Ordinal)));
        Assert.Contains("Skipped 'text7' in database 3: the value has 70,000 bytes; the limit for a value is 65,536 bytes\n", text.Error, StringComparison.Ordinal);
        Assert.DoesNotContain('\u001b', text.Error);
        Assert.InRange(await InfoAsync(valkey, "total_net_output_bytes"), Target.ValueBytes, 1_000_000);
        await Cluster.SendAsync<NotFound>(new Get("redis/4/other-database"));
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_name_the_command_that_makes_the_keys_strong()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await valkey.CallAsync("SET k v", 15);

        var run = await Cluster.RunAsync("import", "--redis", valkey.Url);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Matches("redis/15/ are not strong.*akkakv cluster rule redis/15/ strong .*&& akkakv cluster commit", run.Error);
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_report_the_keys_that_the_cluster_rejects()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await valkey.CallAsync("MSET allowed v forbidden v");
        await using var cluster = await InProcessCluster.StartAsync(1);
        using var folder = new TempDirectory();
        await File.WriteAllTextAsync(folder["password"], "correct horse battery");
        string[][] commands =
        [
            ["add", "root", "--password-file", folder["password"]], ["grant", "root", "admin", "--all"],
            ["add", "app", "--password-file", folder["password"]], ["grant", "app", "write", "redis/0/allowed"], ["mode", "enforced"],
        ];
        foreach (var command in commands) await cluster.JsonAsync(["user", .. command]);
        (cluster.Environment["AKKAKV_USER"], cluster.Environment["AKKAKV_PASSWORD_FILE"]) = ("app", folder["password"]);

        var run = await cluster.RunAsync("import", "--redis", valkey.Url);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("Warning: The cluster's settings and rules cannot be read", run.Error, StringComparison.Ordinal);
        Assert.Contains("Skipped 'forbidden' in database 0: The user 'app' does not have", run.Error, StringComparison.Ordinal);
        Assert.StartsWith("1 record acknowledged, 1 failed", run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Warning_should_name_one_rule_for_all_databases()
    {
        var warnings = new RedisTarget { PrefixPattern = "cache:{db}:", Rules = [] }.WarningsFor([0, 1, 16], new CommandText("akkakv", null));

        Assert.Collection(
            warnings,
            first => Assert.StartsWith("Redis clients can select only databases 0 to 15.", first, StringComparison.Ordinal),
            second => Assert.EndsWith("akkakv cluster rule cache: strong && akkakv cluster commit", second, StringComparison.Ordinal));
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_log_in_over_tls_with_read_only_rights()
    {
        using var authority = new TestAuthority();
        var (server, client, port) = (authority.Write("server"), authority.Write("client"), LoopbackPorts.Reserve());
        await using var valkey = await ValkeyServer.StartAsync(
            "--tls-port", $"{port}", "--tls-cert-file", server.Certificate, "--tls-key-file", server.Key, "--tls-ca-cert-file", authority.File);
        await valkey.CallAsync("HSET visible f v", 5);
        await valkey.CallAsync("SET hidden v", 5);
        await valkey.CallAsync($"ACL SETUSER reader on >{Password} ~visible {ReadOnlyRights}");
        await valkey.CallAsync("ACL SETUSER default resetpass >another");
        var url = $"rediss://reader:{Uri.EscapeDataString(Password)}@127.0.0.1:{port}";
        string[] certificate = ["--redis-cert", client.Certificate, "--redis-key", client.Key];

        var run = await Cluster.RunAsync(["import", "--redis", url, "--redis-ca", authority.File, .. certificate]);
        var untrusted = await Cluster.RunAsync(["import", "--redis", url, .. certificate]);
        var wrong = await Cluster.RunAsync("import", "--redis", $"redis://reader:hunter2@127.0.0.1:{valkey.Port}");
        var anonymous = await Cluster.RunAsync("import", "--redis", valkey.Url);

        Assert.EndsWith("Skipped 'hidden' in database 5: the Redis user has no permission to read it\n", run.Error, StringComparison.Ordinal);
        Assert.Equal(HashType, (await GetAsync([.. "redis/5/visible"u8])).ContentType);
        Assert.Contains("certificate", untrusted.Error, StringComparison.Ordinal);
        Assert.Contains("WRONGPASS", wrong.Error, StringComparison.Ordinal);
        Assert.Contains("NOAUTH", anonymous.Error, StringComparison.Ordinal);
        Assert.All([untrusted, wrong, anonymous], failed => Assert.Equal((ExitCode.Failed, ""), (failed.ExitCode, failed.Text)));
        Assert.All([run, untrusted, wrong], each => Assert.DoesNotMatch("hunter2|p@ss|p%40ss", each.Error));
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_read_from_a_replica()
    {
        await using var primary = await ValkeyServer.StartAsync("--repl-diskless-sync-delay", "0");
        await primary.CallAsync("HSET k f v", 6);
        await using var replica = await ValkeyServer.StartAsync("--replicaof", "127.0.0.1", $"{primary.Port}");

        await Eventually.HoldsAsync(
            TimeSpan.FromSeconds(60),
            async () => (await Cluster.RunAsync("import", "--redis", replica.Url)).ExitCode == ExitCode.Success,
            "the replica is in sync and is imported");

        Assert.Equal(HashType, (await GetAsync([.. "redis/6/k"u8])).ContentType);
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_say_that_the_server_lists_no_keys()
    {
        await using var valkey = await ValkeyServer.StartAsync();

        var run = await Cluster.RunAsync("import", "--redis", valkey.Url);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Matches("^The server lists no database with keys.*\nCopying database 0 to redis/0/\n$", run.Error);
    }

    [Fact]
    public async Task Import_should_fail_if_the_server_closes_the_connection()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var import = Cluster.RunAsync("import", "--redis", $"redis://:hunter2@{listener.LocalEndpoint}");

        // The client reconnects, so the port stays open. Otherwise another test's server could take it.
        for (var accept = listener.AcceptSocketAsync(); await Task.WhenAny(accept, import) == accept; accept = listener.AcceptSocketAsync())
            (await accept).Dispose();
        var run = await import;

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.StartsWith("akkakv: Cannot connect to Redis at 127.0.0.1:", run.Error, StringComparison.Ordinal);
        Assert.DoesNotMatch("hunter2|abortConnect", run.Error);
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_refuse_a_source_in_cluster_mode()
    {
        await using var valkey = await ValkeyServer.StartAsync("--cluster-enabled", "yes", "--cluster-port", $"{LoopbackPorts.Reserve()}");

        var run = await Cluster.RunAsync("import", "--redis", valkey.Url);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("is in cluster mode", run.Error, StringComparison.Ordinal);
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_fail_for_a_database_that_the_source_lacks()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await valkey.CallAsync("SET k v");

        var run = await Cluster.RunAsync("import", "--redis", valkey.Url + "/16");

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("Cannot scan database 16", run.Error, StringComparison.Ordinal);
        await Cluster.SendAsync<NotFound>(new Get("redis/16/k"));
    }

    [ProgramFact(ValkeyProcess.Program)]
    [Soak("redis")]
    public async Task Import_should_fail_if_the_user_may_not_select_a_database()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await valkey.CallAsync("SET k v");
        await valkey.CallAsync("SET k v", 7);
        await valkey.CallAsync("ACL SETUSER default -select");

        var run = await Cluster.RunAsync("import", "--redis", valkey.Url + "/7");

        Assert.Contains("NOPERM", run.Error, StringComparison.Ordinal);
        await Cluster.SendAsync<NotFound>(new Get("redis/7/k"));
    }

    [Theory]
    [InlineData("FILE cannot be combined with --redis.", "dump.json")]
    [InlineData("--key cannot be combined with --redis.", "--key", "id")]
    [InlineData("--as-object cannot be combined with --redis.", "--as-object")]
    [InlineData("a scan cannot be resumed", "--resume")]
    [InlineData("--redis-ca requires a rediss:// URL.", "--redis-ca", "ca.pem")]
    public async Task Import_should_reject_options_that_do_not_apply(string error, params string[] options)
    {
        var run = await Cluster.RunAsync(["import", "--redis", $"redis://127.0.0.1:{LoopbackPorts.Reserve()}", .. options]);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
    }

    private static async Task<long> InfoAsync(ValkeyServer valkey, string name) => (long)(RedisValue)((string)(await valkey.CallAsync("INFO"))!)
        .Split("\r\n").Single(line => line.StartsWith(name + ":", StringComparison.Ordinal))[(name.Length + 1)..];

    private async Task<VersionedValue> GetAsync(byte[] key) => (await Cluster.SendAsync<Found>(new Get(key))).Versions.Single();

    /// <summary>One node. Each test uses its own databases.</summary>
    public sealed class Target : IAsyncLifetime
    {
        public const int ValueBytes = 64 * 1024;

        internal InProcessCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await InProcessCluster.StartAsync(1, """
            limits.value-bytes = 64KiB
            request.timeout = 30s
            cluster.consistency.strong = ["redis/"]
            cluster.conflicts.last-write-wins = ["redis/15/"]
            """);

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
