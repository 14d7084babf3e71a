using System.Net;
using System.Net.Security;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

/// <summary>One node with TLS on every listener. Its client CA is an intermediate whose root is the one in the file.</summary>
[Trait("Category", "Slow")]
public sealed class ClientCertificateTests : IAsyncDisposable, IAsyncLifetime
{
    private static readonly Put Write = new("app/key", "value");

    private readonly TestAuthority _nodes = new();
    private readonly TestAuthority _clientRoot = new();
    private readonly TestAuthority _clients;
    private readonly TempDirectory _files = new();
    private readonly LogLines _log = new();
    private TestCluster? _cluster;

    public ClientCertificateTests()
    {
        _clients = new TestAuthority(_clientRoot);
        File.Copy(_clientRoot.File, _files["client-ca.crt"]);
        File.Copy(_nodes.File, _files["ca.crt"]);
        var (certificate, key) = _nodes.Write("n1");
        File.WriteAllLines(_files["node.pem"], [File.ReadAllText(certificate), File.ReadAllText(key)]);
    }

    private TestNode Server => _cluster![0];

    private string Settings => $"akkakv.security.certificate-file = \"{_files["node.pem"]}\"\n";

    [Fact]
    public async Task Certificate_should_have_the_rights_of_its_user_until_the_user_is_removed()
    {
        await StartAsync(Enforced.Grant("app", AccessRight.Read, "redis/"));
        var tls = Presenting(_clients.Write("app"));
        using var http = HttpWith(tls);
        using var lane = await RawLane.OpenAsync(Server, RawLane.Hello(), tls);
        using var redis = await RespClient.ConnectAsync(Server.Running.RedisEndPoint!, tls);

        Assert.Equal(HttpStatusCode.NoContent, (await Kv(http).PutAsync("/kv/app/key", "1")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Kv(http).PutAsync("/kv/shared/key", "1")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Kv(http).GetAsync("/cluster/users")).Status);
        Assert.IsType<Written>(await lane.AskAsync(Write));
        Assert.IsType<Forbidden>(await lane.AskAsync(new Put("shared/key", "1")));
        await redis.CallAsync("RESET");
        Assert.Equal("Bulk app", await redis.TextAsync("ACL", "WHOAMI"));
        Assert.StartsWith("Error NOPERM", await redis.TextAsync("SET", "key", "1"), StringComparison.Ordinal);
        Assert.Contains("login caller=user:app source=127.0.0.1 suppressed=0 ok certificate", _log.Lines);

        // A password takes precedence, even a wrong one.
        Assert.Equal("root", (await Kv(http).GetAsync("/whoami", Basic("root"))).Json.GetProperty("user").GetString());
        Assert.Equal(HttpStatusCode.Unauthorized, (await Kv(http).GetAsync("/whoami", Basic("app", "wrong password"))).Status);
        using var mistaken = await RawLane.OpenAsync(Server, RawLane.Hello(), tls);
        Assert.IsType<Written>(await mistaken.AskAsync(Write));
        mistaken.Send(RawLane.Hello("app:wrong password"));
        Assert.IsType<Unauthorized>(await mistaken.AskAsync(Write));

        await Server.UseAsync(Enforced.WithPassword("app", Passwords.Hash("another password", iterations: 1)));
        Assert.Equal("Bulk app", await redis.TextAsync("ACL", "WHOAMI"));

        // Permissive mode must not turn the holder into an anonymous client with access to every key.
        await Server.UseAsync(Enforced.WithoutUser("app").WithMode(AccessMode.Permissive));
        using var lateRedis = await RespClient.ConnectAsync(Server.Running.RedisEndPoint!, tls);
        Assert.Contains("does not exist", (await Kv(http).GetAsync("/kv/app/key")).Message, StringComparison.Ordinal);
        Assert.IsType<Unauthorized>(await lane.AskAsync(Write));
        foreach (var each in new[] { redis, lateRedis })
            Assert.StartsWith("Error NOAUTH", await each.TextAsync("GET", "key"), StringComparison.Ordinal);
        Assert.Contains("login-failed caller=anonymous source=127.0.0.1 suppressed=0 unknown-user certificate \"app\"", _log.Lines);
    }

    [Fact]
    public async Task Reused_name_should_accept_only_certificates_issued_after_the_removal()
    {
        await StartAsync(Enforced);
        var old = Presenting(_clients.Write("app"));
        using var http = HttpWith(old);
        Assert.Equal(HttpStatusCode.OK, (await Kv(http).GetAsync("/whoami")).Status);

        Assert.Equal(HttpStatusCode.OK, (await Kv(http).PostAsync("/cluster/users:remove?name=app", "", Basic("root"))).Status);
        await Server.UseAsync(Server.Running.Parts.Context.Access.Policy!.User("app").Grant("app", AccessRight.Admin, ""));

        Assert.Contains("has been revoked", (await Kv(http).GetAsync("/kv/app/key")).Message, StringComparison.Ordinal);
        using var redis = await RespClient.ConnectAsync(Server.Running.RedisEndPoint!, old);
        Assert.StartsWith("Error NOAUTH", await redis.TextAsync("GET", "key"), StringComparison.Ordinal);
        using var renewed = HttpWith(Presenting(_clients.Write("app", recordsIssuance: true)));
        Assert.Equal(HttpStatusCode.NoContent, (await Kv(renewed).PutAsync("/kv/app/key", "1")).Status);
    }

    [Fact]
    public async Task Revocation_should_end_only_the_connections_of_earlier_certificates()
    {
        await StartAsync(Enforced);
        var old = Presenting(_clients.Write("app", since: TimeSpan.FromMinutes(30)));
        var current = Presenting(_clients.Write("app", since: TimeSpan.FromMinutes(10)));
        using var oldLane = await RawLane.OpenAsync(Server, RawLane.Hello(), old);
        using var oldRedis = await RespClient.ConnectAsync(Server.Running.RedisEndPoint!, old);
        using var redis = await RespClient.ConnectAsync(Server.Running.RedisEndPoint!, current);
        Assert.IsType<Written>(await oldLane.AskAsync(Write));
        foreach (var each in new[] { oldRedis, redis }) Assert.Equal("Bulk app", await each.TextAsync("ACL", "WHOAMI"));
        using var admin = HttpWith(Presenting(_clients.Write("root")));
        var between = DateTimeOffset.UtcNow.AddMinutes(-20);

        Assert.Equal(HttpStatusCode.Conflict, await RevokeAsync("name=root"));
        Assert.Equal(HttpStatusCode.BadRequest, await RevokeAsync($"name=app&issuedBefore={between.ToUnixTimeSeconds()}"));
        Assert.Equal(HttpStatusCode.BadRequest, await RevokeAsync($"name=app&issuedBefore={between.AddDays(1).ToUnixTimeMilliseconds()}"));
        Assert.Equal(HttpStatusCode.OK, await RevokeAsync($"name=app&issuedBefore={between.ToUnixTimeMilliseconds()}"));

        Assert.IsType<Unauthorized>(await oldLane.AskAsync(Write));
        Assert.StartsWith("Error NOAUTH", await oldRedis.TextAsync("GET", "key"), StringComparison.Ordinal);
        Assert.Equal("Bulk app", await redis.TextAsync("ACL", "WHOAMI"));
        Assert.Equal(HttpStatusCode.OK, await RevokeAsync("name=app"));
        Assert.StartsWith("Error NOAUTH", await redis.TextAsync("GET", "key"), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, (await Kv(admin).GetAsync("/whoami", Basic("app"))).Status);

        async Task<HttpStatusCode> RevokeAsync(string query) =>
            (await Kv(admin).PostAsync($"/cluster/users:revoke-certificates?{query}", "")).Status;
    }

    [Fact]
    public async Task Certificate_of_an_admin_should_not_act_as_a_node()
    {
        await StartAsync(Enforced);
        var (certificate, key) = _clients.Write("root");
        var tls = Presenting((certificate, key));

        foreach (var hello in new[] { RawLane.Hello() with { Replica = new ReplicaId(7) }, RawLane.Hello() with { OpensStream = true } })
        {
            using var lane = await RawLane.ConnectAsync(Server, hello, tls);
            Assert.Equal("a node must present a node certificate", Assert.IsType<LaneRefused>(await lane.NextAsync()).Reason);
        }

        // The joining node trusts the cluster, so only the cluster can be the end that rejects the connection.
        var (system, rejected) = (Server.Running.ActorSystem, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new RejectionListener(rejected))), typeof(Warning));
        await using var joining = new TestNode("n2", _files["n2"], AkkaKv.Testing.LoopbackPorts.Reserve(), [Server.Port], $$"""
            akkakv.remote.tls { enabled = on, certificate-file = "{{certificate}}", key-file = "{{key}}", authorities-file = "{{_nodes.File}}" }
            """);
        await joining.StartAsync();
        await Eventually.CompletesAsync(rejected.Task, "the Akka port rejects the certificate");
        Assert.Single(Akka.Cluster.Cluster.Get(system).State.Members);
    }

    [Fact]
    public async Task Only_a_current_certificate_from_the_client_ca_should_log_in()
    {
        await StartAsync(Enforced.WithMode(AccessMode.Permissive));
        using var foreign = new TestAuthority();

        Assert.Equal("anonymous", await WhoAmIAsync(_nodes.Write("root")));
        Assert.Equal("anonymous", await WhoAmIAsync(foreign.Write("root")));
        Assert.Equal("anonymous", await WhoAmIAsync(_clients.Write("root", onlyFor: "1.3.6.1.5.5.7.3.1")));
        Assert.Equal("anonymous", await WhoAmIAsync(_clients.Write("root, CN=app")));
        Assert.Contains("has expired", await WhoAmIAsync(_clients.Write("root", until: TimeSpan.FromMinutes(-1))), StringComparison.Ordinal);
        Assert.Equal("user", await WhoAmIAsync(_clients.Write("root")));

        // A node certificate keeps its meaning on a lane: it is trusted, but is not the user that it names.
        using var lane = await RawLane.OpenAsync(Server, RawLane.Hello(), Presenting(_nodes.Write("app")));
        Assert.IsType<Written>(await lane.AskAsync(new Put("other/key", "1")));

        Assert.Null(Reload("client-ca.crt", foreign));
        Assert.Equal(("user", "anonymous"), (await WhoAmIAsync(foreign.Write("root")), await WhoAmIAsync(_clients.Write("root"))));
        Assert.Contains("also trusted for nodes", Reload("ca.crt", _nodes, foreign), StringComparison.Ordinal);
        Assert.Null(Reload("ca.crt", _nodes));
        Assert.Contains("also trusted for nodes", Reload("client-ca.crt", _nodes), StringComparison.Ordinal);

        await Server.UseAsync(AccessPolicy.Empty);
        Assert.Equal("anonymous", await WhoAmIAsync(foreign.Write("root")));
    }

    [Fact]
    public void Client_ca_that_is_trusted_for_nodes_should_be_a_settings_error()
    {
        using var below = new TestAuthority(_nodes);
        foreach (var file in new[] { _nodes.File, below.OwnFile })
        {
            var error = Assert.Throws<SettingsException>(() => NodeSettings.FromHocon(
                $"{Settings}akkakv.node.name = n1\nakkakv.security.client-authorities-file = \"{file}\""));
            Assert.Contains("is also trusted for nodes", error.Message, StringComparison.Ordinal);
        }
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null) await _cluster.DisposeAsync();
        _cluster = null;
    }

    async Task IAsyncLifetime.DisposeAsync()
    {
        await DisposeAsync();
        foreach (var each in new IDisposable[] { _clients, _clientRoot, _nodes, _files }) each.Dispose();
    }

    private static HttpClient HttpWith(SslClientAuthenticationOptions tls) =>
        new(new SocketsHttpHandler { SslOptions = tls, UseProxy = false }) { Timeout = Eventually.Limit };

    private KvHttp Kv(HttpClient http) => new(http, Server.Running.HttpAddress);

    [Fact]
    public async Task Connection_string_should_log_in_and_trust_only_its_ca_file()
    {
        await StartAsync(Enforced.WithPassword("app", Passwords.Hash("pass;word", iterations: 1)));
        var login = $"https://localhost:{Server.Running.HttpAddress.Port};User=app;Password=\"pass;word\"";
        await using var trusting = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [$"{login};CaFile={_nodes.File}"], Timeout = Eventually.Limit });
        await using var distrusting = AkkaKvCluster.Connect($"{login};CaFile={_clientRoot.File}");

        Assert.IsType<Written>(await trusting.SendAsync(Write));
        Assert.IsType<Forbidden>(await trusting.SendAsync(new Put("shared/key", "1")));
        var failure = Assert.IsType<NotReady>(await distrusting.SendAsync(Write with { Timeout = TimeSpan.FromMilliseconds(500) }));
        Assert.DoesNotContain("pass;word", failure.ToString(), StringComparison.Ordinal);
    }

    private async Task StartAsync(AccessPolicy policy)
    {
        _cluster = new TestCluster(1, OneNode.Hocon + Settings + """
            akkakv { redis.port = 0, request.timeout = 30s, lanes.silence-limit = 60s, security.reload-interval = 1h, log-level = warning }
            """);
        await Server.StartAndServeAsync();
        await Server.UseAsync(policy);
        Server.Running.Parts.Context.Access.Audit.Logger = _log;
    }

    private SslClientAuthenticationOptions Presenting((string Certificate, string Key) files)
    {
        var own = PeerTls.ReadCertificate(files.Certificate, files.Key);
        var tls = TrustAnchors.ForClient(PeerTls.ReadAuthorities(_nodes.File));
        tls.TargetHost = "localhost";
        tls.ClientCertificateContext = SslStreamCertificateContext.Create(own, PeerTls.IntermediatesOf(own), offline: true);
        return tls;
    }

    /// <summary>The kind of caller, or the message of a failed login.</summary>
    private async Task<string?> WhoAmIAsync((string Certificate, string Key) files)
    {
        using var http = HttpWith(Presenting(files));
        var response = await Kv(http).GetAsync("/whoami");
        return response.Status == HttpStatusCode.OK ? response.Json.GetProperty("kind").GetString() : response.Message;
    }

    /// <summary>Replaces a CA file, and returns why the node rejects it, or null.</summary>
    private string? Reload(string file, params TestAuthority[] authorities)
    {
        File.WriteAllLines(_files[file], authorities.Select(authority => File.ReadAllText(authority.File)));
        var certificates = Server.Running.Parts.Certificates;
        foreach (var reloader in certificates.Reloaders.Concat(certificates.Reloaders)) reloader.Check();
        return certificates.States.Select(state => state.ReloadError).SingleOrDefault(error => error is not null);
    }

    private sealed class RejectionListener : ReceiveActor
    {
        public RejectionListener(TaskCompletionSource rejected) => Receive<Warning>(warning =>
        {
            if (warning.ToString().Contains("(CN=root, issued by", StringComparison.Ordinal)) rejected.TrySetResult();
        });
    }
}
