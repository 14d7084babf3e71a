using System.Buffers.Text;
using System.Net;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

/// <summary>Access control over HTTP, on one node.</summary>
[Trait("Category", "Slow")]
public sealed class AccessGateTests : IAsyncLifetime, IAsyncDisposable
{
    private static readonly (string, string) AdminToken = ("X-AkkaKv-Token", "the-admin-token-of-a-test");
    private static readonly (string, string) ViewerToken = ("X-AkkaKv-Token", "the-viewer-token-of-a-test");
    private static readonly (string, string) App = Basic("app");
    private static readonly (string, string) Root = Basic("root");

    private TestCluster _cluster = null!;

    private KvHttp Http => _cluster.Http;

    private NodeParts Parts => _cluster[0].Running.Parts;

    public async Task InitializeAsync()
    {
        _cluster = new TestCluster(1, OneNode.Hocon + $$"""
            akkakv.http { admin-token = {{AdminToken.Item2}}, viewer-token = {{ViewerToken.Item2}} }
            akkakv.cluster.consistency.strong = ["app/strong/", "shared/strong/"]
            akkakv.request.timeout = 30s
            akkakv.http.trusted-proxies = ["127.0.0.1"]
            akkakv.security.allow-anonymous = on
            """);
        await _cluster[0].StartAndServeAsync();
        await ChangeAsync(_ => Enforced);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    [Fact]
    public async Task Every_key_route_should_apply_the_users_rights()
    {
        foreach (var (prefix, canRead, canWrite) in new[] { ("app/", true, true), ("shared/", true, false), ("other/", false, false) })
        {
            KvResponse[] reads =
            [
                await Http.GetAsync($"/kv/{prefix}a", App), await Http.HeadAsync($"/kv/{prefix}a", App),
                await Http.GetAsync($"/kv?key={prefix}a", App), await Http.GetAsync($"/kv?prefix={prefix}", App),
                await Http.GetAsync($"/kv?order=key&prefix={prefix}", App),
            ];
            KvResponse[] writes =
            [
                await Http.PutAsync($"/kv/{prefix}a", "1", App), await Http.PutAsync($"/kv/{prefix}b", new byte[200_000], App),
                await Http.PutAsync($"/kv/{prefix}a", "1", App, ("If-None-Match", "*")), await Http.DeleteAsync($"/kv/{prefix}a", App),
                await Http.PostAsync($"/kv:add?key={prefix}strong/n", "", App),
                await Http.PostAsync($"/kv:acquire?key={prefix}strong/l&ttl=5", "", App),
                await Http.PostAsync($"/kv:release?key={prefix}strong/l&holder={Guid.NewGuid():N}", "", App),
            ];
            Assert.All(reads, response => Assert.Equal(canRead, response.Status is HttpStatusCode.OK or HttpStatusCode.NotFound));
            Assert.All(writes, response => Assert.Equal(!canWrite, response.Status == HttpStatusCode.Forbidden));
        }

        // The server normalizes this path to /kv/app/a, but the key is taken from the raw target.
        Assert.Equal(HttpStatusCode.Forbidden, (await Http.PutAsync("/kv/other/../app/a", "1", App)).Status);
        var multi = await Http.PostAsync("/kv:put", """{"writes":[{"key":"other/m","value":"1"},{"key":"app/m","value":"1"}]}""", App);
        Assert.Equal([403, 204], multi.Json.GetProperty("replies").EnumerateArray().Select(reply => reply.GetProperty("status").GetInt32()));
        Assert.Equal(
            [typeof(Forbidden), typeof(Written), typeof(Forbidden), typeof(ClientRing)],
            await BatchAsync(new Put("other/b", "1"), new Put("app/c", "1"), new Scan(), new ClientRingQuery()));

        var stored = (await Http.GetAsync("/kv?values=false", Root)).Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.NotEmpty(stored);
        Assert.All(stored, row => Assert.StartsWith("app/", JsonElement.Parse(row).GetProperty("key").GetString(), StringComparison.Ordinal));
    }

    [Fact]
    public async Task Revocation_should_reach_an_open_connection_and_a_waiting_lock_request()
    {
        Assert.Equal(HttpStatusCode.OK, (await Http.PostAsync("/kv:acquire?key=app/strong/l&ttl=600", "", Root)).Status);
        var waiter = Http.PostAsync("/kv:acquire?key=app/strong/l&ttl=5&wait=600", "", App);
        await Eventually.HoldsAsync(
            async () => (await BatchRepliesAsync(new Acquire("app/strong/l", Guid.NewGuid(), TimeSpan.FromSeconds(5))))
                is [LeaseHeld { WaitersAhead: > 0 }],
            "the request waits for the lock");

        Assert.Equal(HttpStatusCode.OK, (await Http.PostAsync("/cluster/users:revoke?name=app&prefix=app/", "", Root)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await waiter).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Http.GetAsync("/kv/app/a", App)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/shared/a", App)).Status);

        await ChangeAsync(policy => policy.WithPassword("app", Passwords.Hash("next password", iterations: 1)));
        Assert.Equal(HttpStatusCode.Unauthorized, (await Http.GetAsync("/kv/shared/a", App)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/shared/a", Basic("app", "next password"))).Status);
        // The connection's login must not carry over to a request without one.
        Assert.Equal(HttpStatusCode.Unauthorized, (await Http.GetAsync("/kv/shared/a")).Status);
    }

    [Fact]
    public async Task Failed_logins_should_be_limited_without_affecting_a_connected_user()
    {
        using var own = new HttpClient(new SocketsHttpHandler { MaxConnectionsPerServer = 1 });
        var connected = new KvHttp(own, Http.Address);
        Assert.Equal(HttpStatusCode.NotFound, (await connected.GetAsync("/kv/app/a", App)).Status);

        var (guess, response) = (0, await Http.GetAsync("/kv/app/a", Basic("app", "first guess")));
        Assert.StartsWith("Basic ", response.Header("WWW-Authenticate"), StringComparison.Ordinal);
        while (response.Status == HttpStatusCode.Unauthorized && guess < 1_000) response = await Http.GetAsync("/kv/app/a", Basic("app", $"{guess++}"));

        Assert.Equal((HttpStatusCode.TooManyRequests, "2"), (response.Status, response.Header("Retry-After")));
        Assert.Equal(HttpStatusCode.NotFound, (await connected.GetAsync("/kv/app/a", App)).Status);
    }

    [Fact]
    public async Task Modes_should_decide_what_happens_to_anonymous_requests_and_foreign_credentials()
    {
        var proxy = Basic("proxy user", "password");
        Assert.Equal("Bearer", (await Http.GetAsync("/kv/a", ("X-Requested-With", "console"))).Header("WWW-Authenticate"));
        Assert.Equal("app", (await Http.GetAsync("/whoami", proxy, ("X-AkkaKv-Authorization", App.Item2))).Json.GetProperty("user").GetString());
        Assert.Equal("""{"mode":"enforced","kind":"anonymous","cluster":"none","grants":[]}""", (await Http.GetAsync("/whoami")).Text);

        Assert.Equal(HttpStatusCode.OK, (await Http.PostAsync("/cluster/access:mode?mode=permissive", "", proxy, AdminToken)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/a")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Http.GetAsync("/kv/a", App)).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await Http.GetAsync("/kv/a", proxy)).Status);
        var access = (await Http.GetAsync("/cluster/access", Root)).Json;
        Assert.Equal((1, "127.0.0.1"), (access.GetProperty("anonymousRequests").GetInt32(), access.GetProperty("lastAnonymousFrom").GetString()));

        Assert.Equal(HttpStatusCode.OK, (await Http.PostAsync("/cluster/access:mode?mode=off", "", Root)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/a", proxy)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await Http.GetAsync("/kv/a", App)).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await Http.GetAsync("/cluster/status", Root)).Status);
    }

    [Fact]
    public async Task Diagnostics_should_show_only_keys_that_the_caller_may_read()
    {
        await ChangeAsync(policy => policy.User("lead").Grant("lead", AccessRight.Admin, "app/"));
        var lead = Basic("lead");
        Assert.Equal(HttpStatusCode.NoContent, (await Http.PutAsync("/kv/other/a", "1", AdminToken)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Http.GetAsync("/kv/other/a", ViewerToken)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Http.GetAsync("/cluster/explain?key=other/a", ViewerToken)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Http.GetAsync("/cluster/explain?key=other/a", lead)).Status);
        Assert.Equal(HttpStatusCode.OK, (await Http.GetAsync("/cluster/explain?key=app/a", lead)).Status);
        Assert.Equal("viewer", (await Http.GetAsync("/cluster/status", lead)).Json.GetProperty("access").GetString());

        HotKeyInfo[] hot = [new() { Key = "app/hot" }, new() { Key = "other/hot" }, new() { Key64 = "/w==" }];
        var report = JsonElement.Parse(ApiJson.Serialize(new MemberStatistics { Load = new LoadInfo { HotKeys = hot } }));
        var status = new ClusterStatus { Load = new LoadInfo { HotKeys = hot }, Members = [new() { Figures = new() { Received = report } }] };
        HotKeyFilter.Apply(status, Parts.Context.Access, new Caller(Parts.Context.Access.Policy!.Require("lead")));
        var filtered = ApiJson.Deserialize<ClusterStatus>(ApiJson.Serialize(status));
        Assert.All([filtered.Load!, filtered.Members[0].Figures!.Load!], load => Assert.Equal([hot[0]], load.HotKeys));
    }

    [Fact]
    public async Task Listing_cursors_should_not_reveal_other_keys()
    {
        // A page ends after it has skipped 4 MiB, so these rows must be in the same partition.
        var ring = Parts.Context.Ring!;
        var others = Enumerable.Range(0, int.MaxValue).Select(number => Encoding.UTF8.GetBytes($"other/{number}"))
            .Where(key => ring.PartitionOf(Token.Of(key)) == 0).Take(7);
        foreach (var key in others) await Http.PutAsync(KvHttp.InQuery(key), new byte[1024 * 1024], Root);

        var scan = new Scan { Prefix = "app/"u8.ToArray() };
        var page = (ScanPage)(await BatchRepliesAsync(scan with { Cursor = ListingCursor.Of(scan, RowKey.First(default)) }))[0];
        Assert.True(ListingCursor.TryRead(scan, page.Cursor, out var position));
        Assert.Equal((0, RowKey.TokenBytes + 1), (ring.PartitionOf(RowKey.TokenOf(position.Span)), position.Length));
        var outside = ListingCursor.Of(new ListKeys("app/"), "other/"u8.ToArray());
        var forged = await Http.GetAsync($"/kv?order=key&prefix=app/&cursor=k.{Base64Url.EncodeToString(outside.Span)}", App);
        Assert.Equal(HttpStatusCode.BadRequest, forged.Status);
    }

    [Fact]
    public async Task Client_behind_a_trusted_proxy_should_have_its_own_login_limit_and_audit_source()
    {
        var log = new LogLines();
        Parts.Context.Access.Audit.Logger = log;
        var (guesser, neighbor) = (("X-Forwarded-For", "192.0.2.1"), ("X-Forwarded-For", "192.0.2.1, 192.0.2.2"));

        var guess = 0;
        while ((await Http.GetAsync("/kv/app/a", Basic("app", $"guess {guess}"), guesser)).Status != HttpStatusCode.TooManyRequests)
            Assert.True(++guess < 1_000, "The guesses were not limited.");
        foreach (var key in new[] { "app/a", "app/b" }) await Http.DeleteAsync($"/kv/{key}", App, neighbor);

        Assert.Contains("login-failed caller=user:app source=192.0.2.1 suppressed=0 rate-limited", log.Lines);
        Assert.Equal(
            ["login caller=user:app source=192.0.2.2 suppressed=0 ok", "delete caller=user:app source=192.0.2.2 suppressed=0 key \"app/a\""],
            log.Lines.Where(line => line.Contains("192.0.2.2", StringComparison.Ordinal)).Take(2));
    }

    [Fact]
    public async Task Deletion_by_prefix_should_be_audited_once_for_each_prefix_in_every_mode()
    {
        var log = new LogLines();
        Parts.Context.Access.Audit.Logger = log;
        var proxy = ("X-Forwarded-For", "192.0.2.7");

        await Http.DeleteAsync("/kv/app/single", App, proxy);
        foreach (var key in new[] { "app/a/1", "app/a/2", "app/b/1" })
            Assert.Equal(HttpStatusCode.NoContent, (await Http.DeleteAsync($"/kv/{key}", App, proxy, Length("6"))).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await Http.DeleteAsync("/kv/shared/1", App, Length("7"))).Status);
        foreach (var invalid in new[] { "6", "-1", "app/" })
            Assert.Equal(HttpStatusCode.BadRequest, (await Http.DeleteAsync("/kv/app/1", App, Length(invalid))).Status);
        await ChangeAsync(policy => policy.WithMode(AccessMode.Off));
        await Http.DeleteAsync("/kv/other", Length("0"));

        Assert.Equal(
            [
                "delete caller=user:app source=192.0.2.7 suppressed=0 prefix \"app/a/\"",
                "delete caller=user:app source=192.0.2.7 suppressed=0 prefix \"app/b/\"",
                "delete caller=anonymous source=127.0.0.1 suppressed=0 prefix \"\"",
            ],
            log.Lines.Where(line => line.Contains(" prefix ", StringComparison.Ordinal)));

        static (string, string) Length(string bytes) => ("X-AkkaKv-Prefix-Length", bytes);
    }

    [Fact]
    public async Task Basic_password_should_be_accepted_in_latin_1_and_with_combining_accents()
    {
        await ChangeAsync(policy => policy.WithPassword("app", Passwords.Hash("d\u00E9j\u00E0 vu 42", iterations: 1)));
        var latin1 = ("Authorization", "Basic " + Convert.ToBase64String(Encoding.Latin1.GetBytes("app:d\u00E9j\u00E0 vu 42")));

        Assert.Equal(HttpStatusCode.OK, (await Http.GetAsync("/whoami", latin1)).Status);
        Assert.Equal(HttpStatusCode.OK, (await Http.GetAsync("/whoami", Basic("app", "de\u0301ja\u0300 vu 42"))).Status);
    }

    [Fact]
    public async Task Admin_actions_should_be_audited_and_no_output_should_contain_a_secret()
    {
        var log = new LogLines();
        Parts.Context.Access.Audit.Logger = log;
        List<KvResponse> responses =
        [
            await Http.PostAsync("/cluster/users:add?name=new", """{"password":"hunter2 hunter2"}""", Root),
            await Http.PostAsync("/cluster/users:add?name=new&password=hunter2", "", Root),
            await Http.PostAsync("/cluster/users:add?name=new", """{"password":hunter2}""", Root),
            await Http.PostAsync("/cluster/users:grant?name=new&right=read", "", Root),
            await Http.PostAsync("/cluster/users:grant?name=new&right=read&prefix=", "", Root),
            await Http.PostAsync("/cluster/users:grant?name=new&right=read&prefix=a&all=true", "", Root),
            await Http.PostAsync("/cluster/users:revoke?name=root&prefix=", "", Root),
            await Http.PostAsync("/cluster/users:remove?name=root", "", Root),
            await Http.PostAsync("/cluster/users:revoke?name=app&right=write&prefix=shared/", "", Root),
            await Http.PutAsync("/kv?key=a&value=hunter2"),
        ];
        Assert.Equal([200, 400, 400, 400, 400, 400, 400, 409, 409, 401], responses.Select(response => (int)response.Status));
        foreach (var route in new[] { "users", "access", "ring", "ring?form=short", "plan?ring=true", "status?figures=now", "events", "config" })
            responses.Add(await Http.GetAsync($"/cluster/{route}", Root));

        Assert.Contains("policy caller=user:root source=127.0.0.1 suppressed=0 add new epoch=3", log.Lines);
        Assert.Contains("denied caller=anonymous source=127.0.0.1 suppressed=0 PUT \"/kv\"", log.Lines);
        await Eventually.HoldsAsync(
            () => log.Lines.Contains("admin caller=user:root source=127.0.0.1 suppressed=0 POST \"/cluster/users:remove?name=root\" status=409"),
            "the refused change is audited");
        var user = Parts.Context.Access.Policy!.Require("new");
        var output = string.Join('\n', responses.Select(response => response.Text).Concat(log.Lines).Append(user.ToString()));
        Assert.All(
            ["hunter2", Convert.ToBase64String(user.Password.Hash.AsSpan()), Convert.ToHexString(user.Password.Hash.AsSpan())],
            secret => Assert.DoesNotContain(secret, output, StringComparison.OrdinalIgnoreCase));
    }

    private Task<RingDocument> ChangeAsync(Func<AccessPolicy, AccessPolicy> edit) => Parts.RingChanges.ChangeAccessAsync(edit);

    private async Task<IEnumerable<Type>> BatchAsync(params IProtocolMessage[] messages) =>
        (await BatchRepliesAsync(messages)).Select(reply => reply.GetType());

    private async Task<IProtocolMessage[]> BatchRepliesAsync(params IProtocolMessage[] messages)
    {
        var body = BatchFormat.Encode([.. messages.Select((message, at) =>
            new LaneItem((ulong)at, ProtocolCodec.KindOf(message), Eventually.Limit, ProtocolCodec.Encode(message)))]);
        using var client = new HttpClient { DefaultRequestHeaders = { { App.Item1, App.Item2 } } };
        using var content = new ReadOnlyMemoryContent(body) { Headers = { ContentType = new(BatchFormat.ContentType) } };
        using var response = await client.PostAsync(new Uri(Http.Address, BatchFormat.Path), content);
        var replies = BatchFormat.Decode(await response.Content.ReadAsByteArrayAsync());
        return [.. replies.OrderBy(item => item.Number).Select(item => ProtocolCodec.Decode(item.Kind, item.Body))];
    }
}
