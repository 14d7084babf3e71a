using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Access control on the lane port. Each lane stays open throughout its test.</summary>
[Trait("Category", "Slow")]
public sealed class LaneLoginTests
{
    private const string Patient = "akkakv.lanes.silence-limit = 60s\n";

    private static readonly Put Write = new("app/key", "value") { WriteId = new WriteId(Guid.NewGuid(), 1) };

    [Fact]
    public async Task Every_request_should_need_a_right_to_its_keys()
    {
        await using var cluster = await OneNode.StartAsync(Patient);
        await cluster[0].DeclareIndexesAsync(("app", "app/", "$"), ("other", "other/", "$"));
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        using var ann = await RawLane.OpenAsync(cluster[0], RawLane.Hello(TestUsers.Ann));
        using var anonymous = await RawLane.OpenAsync(cluster[0], RawLane.Hello());
        using var mistaken = await RawLane.OpenAsync(cluster[0], RawLane.Hello("ann:wrong password"));

        IProtocolMessage[] requests =
            [.. RequestsFor("other/"), new ClientRingQuery(), new DataCenterQuery("", 0, IsUrgent: false), new Declare([], IsCheckOnly: true)];
        Assert.Equal(
            Enum.GetValues<MessageKind>().Where(kind => MessageRules.Of(kind) == MessageRule.ClientRequest),
            requests.Select(ProtocolCodec.KindOf).Order());
        foreach (var request in requests)
        {
            Assert.True(AccessRules.Covers(request.GetType()));
            Assert.IsType<Unauthorized>(await anonymous.AskAsync(request));
            Assert.IsType<Unauthorized>(await mistaken.AskAsync(request));
        }

        foreach (var request in RequestsFor("other/")) Assert.IsType<Forbidden>(await ann.AskAsync(request));
        foreach (var request in RequestsFor("app/")) Assert.False(await ann.AskAsync(request) is null or Forbidden or Unauthorized);
        Assert.IsType<NotFound>(await ann.AskAsync(new Get("shared/key")));
        Assert.IsType<Forbidden>(await ann.AskAsync(new Put("shared/key", "value")));
        Assert.IsType<Forbidden>(await ann.AskAsync(new MultiGet([new Get("app/key"), new Get("other/key")])));
        Assert.IsType<Forbidden>(await ann.AskAsync(new Transact([TransactionCondition.Exists("other/key")], [new Delete("app/key")])));
        var read = new Transact([], [new Get("shared/key")]);
        Assert.IsNotType<Forbidden>(await ann.AskAsync(read));
        Assert.IsType<Forbidden>(await ann.AskAsync(read with { Reservation = Guid.NewGuid(), ReservesFor = TimeSpan.FromSeconds(1) }));
        await Eventually.HoldsAsync(() => cluster[0].Running.Parts.Traffic.Admission.Count == 0, "no denied request is still counted");
    }

    [Fact]
    public async Task Large_request_without_a_login_should_be_rejected_at_its_first_chunk()
    {
        await using var cluster = await OneNode.StartAsync(Patient);
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        var hello = RawLane.Hello();
        using var anonymous = await RawLane.OpenAsync(cluster[0], hello);

        var chunk = new LaneItem(1, MessageKind.Put, TimeSpan.Zero, new byte[100], TotalBytes: 1_000_000);
        anonymous.Send(new LaneFrame(hello.Session, 1, [chunk], 0, default) { NeedsAck = false });

        var response = Assert.Single(Assert.IsType<LaneFrame>(await anonymous.NextAsync()).Items);
        Assert.IsType<Unauthorized>(ProtocolCodec.Decode(response.Kind, response.Body));
    }

    [Fact]
    [Soak("nodes")]
    public async Task Revocation_should_reach_other_nodes_and_logins_should_work_in_a_minority()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: Patient);
        var policy = TestUsers.Policy(AccessMode.Enforced);
        await cluster[0].UseAsync(policy);
        using var ann = await RawLane.OpenAsync(cluster[2], RawLane.Hello(TestUsers.Ann));
        await Eventually.HoldsAsync(async () => await ann.AskAsync(new Get("other/key")) is Forbidden, "n3 enforces the policy");
        Assert.IsType<Written>(await ann.AskAsync(Write with { W = Consistency.All }));

        await cluster[0].UseAsync(policy with { Users = [policy.Users[1]] });
        await Eventually.HoldsAsync(async () => await ann.AskAsync(new Get("app/key")) is Unauthorized, "n3 rejects the removed user");

        await Task.WhenAll(cluster[0].StopAsync(), cluster[1].StopAsync());
        using var root = await RawLane.OpenAsync(cluster[2], RawLane.Hello(TestUsers.Root));
        Assert.IsType<Found>(await root.AskAsync(new Get("app/key") { R = Consistency.One }));
    }

    [Fact]
    public async Task Policy_changes_should_reach_open_lanes()
    {
        await using var cluster = await OneNode.StartAsync(Patient);
        var node = cluster[0];
        using var anonymous = await RawLane.OpenAsync(node, RawLane.Hello());
        var hello = RawLane.Hello();
        using var ann = await RawLane.OpenAsync(node, hello);
        ann.Send(hello with { Credentials = TestUsers.Ann });
        Assert.IsType<NotFound>(await ann.AskAsync(new Get("other/key")));

        var policy = TestUsers.Policy(AccessMode.Permissive);
        await node.UseAsync(policy);
        Assert.IsType<Forbidden>(await ann.AskAsync(new Get("other/key")));
        Assert.IsType<NotFound>(await anonymous.AskAsync(new Get("other/key")));

        await node.UseAsync(policy = policy with { Mode = AccessMode.Enforced });
        Assert.IsType<Unauthorized>(await anonymous.AskAsync(new Get("other/key")));
        Assert.IsType<Written>(await ann.AskAsync(Write));

        await node.UseAsync(policy with { Users = [policy.Users[0] with { Grants = [] }, policy.Users[1]] });
        Assert.IsType<Forbidden>(await ann.AskAsync(Write));

        await node.UseAsync(TestUsers.Policy(AccessMode.Enforced, annsPassword: "another password"));
        Assert.IsType<Unauthorized>(await ann.AskAsync(new Get("app/key")));

        await node.UseAsync(policy);
        Assert.IsType<Found>(await ann.AskAsync(new Get("app/key")));

        // A removed user does not become anonymous, which would grant more rights in permissive mode.
        await node.UseAsync(new AccessPolicy(AccessMode.Permissive, [policy.Users[1]]));
        Assert.IsType<Unauthorized>(await ann.AskAsync(new Get("app/key")));

        await node.UseAsync(AccessPolicy.Empty);
        Assert.IsType<Found>(await ann.AskAsync(new Get("app/key")));
    }

    [Fact]
    public async Task Admin_should_not_be_able_to_send_node_messages_or_take_over_a_session()
    {
        await using var cluster = await OneNode.StartAsync(Patient);
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        var hello = RawLane.Hello(TestUsers.Root);
        using var root = await RawLane.OpenAsync(cluster[0], hello);

        foreach (var kind in Enum.GetValues<MessageKind>().Where(kind => MessageRules.Of(kind) is not (MessageRule.ClientRequest or MessageRule.WatchControl)))
            Assert.Equal(new BadRequest($"A message of kind {kind} is not a request."), await root.AskOnceAsync(kind, []));

        using var second = await RawLane.ConnectAsync(cluster[0], hello with { Credentials = "" });
        Assert.Equal("the session belongs to another connection", Assert.IsType<LaneRefused>(await second.NextAsync()).Reason);
        Assert.IsType<Written>(await root.AskAsync(Write));

        root.Send(new LaneWelcome(hello.Session, hello));
        Assert.Null(await root.AskAsync(Write));
    }

    [Fact]
    public async Task Tls_without_a_certificate_should_serve_only_clients_that_log_in()
    {
        using var authority = new TestAuthority();
        var (certificate, key) = authority.Write("n1");
        await using var cluster = await OneNode.StartAsync($$"""
            {{Patient}}
            akkakv.remote.tls {
              enabled = on, certificate-file = "{{certificate}}", key-file = "{{key}}", authorities-file = "{{authority.File}}"
            }
            """);
        var node = cluster[0];
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.AddRange(PeerTls.ReadAuthorities(authority.File));
        var tls = new SslClientAuthenticationOptions { TargetHost = "localhost", CertificateChainPolicy = trust };
        Assert.Null(await ResponseToAsync(RawLane.Hello(TestUsers.Ann), tls));

        await node.UseAsync(TestUsers.Policy(AccessMode.Permissive));
        using var ann = await RawLane.OpenAsync(node, RawLane.Hello(TestUsers.Ann), tls);
        Assert.IsType<Written>(await ann.AskAsync(Write));
        using var anonymous = await RawLane.OpenAsync(node, RawLane.Hello(), tls);
        Assert.IsType<LaneRefused>(await anonymous.AskAsync(Write));
        using var mistaken = await RawLane.OpenAsync(node, RawLane.Hello("ann:wrong password"), tls);
        Assert.IsType<Unauthorized>(await mistaken.AskAsync(Write));

        var root = RawLane.Hello(TestUsers.Root);
        foreach (var hello in new[] { root with { Replica = new ReplicaId(7) }, root with { OpensStream = true } })
            Assert.Equal("a node must present a node certificate", Assert.IsType<LaneRefused>(await ResponseToAsync(hello, tls)).Reason);
        using var foreign = new TestAuthority();
        var stranger = foreign.Peer("stranger").ToConnect("localhost");
        stranger.RemoteCertificateValidationCallback = authority.Peer("client").ToConnect("localhost").RemoteCertificateValidationCallback;
        Assert.Null(await ResponseToAsync(root, stranger));

        await node.UseAsync(AccessPolicy.Empty);
        Assert.Equal(LaneLogin.UnverifiableReason, Assert.IsType<LaneRefused>(await ann.AskAsync(Write)).Reason);

        // Null if the TLS handshake fails, which the client may notice before or after it has sent the hello.
        async Task<IProtocolMessage?> ResponseToAsync(LaneHello hello, SslClientAuthenticationOptions options)
        {
            try
            {
                using var lane = await RawLane.ConnectAsync(node, hello, options);
                return await lane.NextAsync();
            }
            catch (IOException)
            {
                return null;
            }
        }
    }

    /// <summary>One request of each kind that names keys.</summary>
    private static IProtocolMessage[] RequestsFor(string prefix)
    {
        var key = System.Text.Encoding.UTF8.GetBytes($"{prefix}key");
        return
        [
            new Put(key, "1"u8.ToArray()), new Get(key), new Delete(key), new ListKeys(prefix),
            new Scan { Prefix = key.AsMemory(0, prefix.Length) }, new QueryIndex(prefix.TrimEnd('/')),
            new MultiGet([new Get(key)]), new MultiPut([new Put(key, "1"u8.ToArray())]),
            new Add(key, 1), new Add(key, 1) { TimeToLive = TimeSpan.FromMinutes(1) },
            new Acquire(key, Guid.NewGuid(), TimeSpan.FromSeconds(10)), new Release(key, Guid.NewGuid()), new WatchKeys(key),
            new Transact([], [new Delete(key)]), new UpdateSet(key) { Add = ["member"] },
        ];
    }
}
