namespace AkkaKv.Node.Tests;

/// <summary>Sends requests to a running cluster and validates each request and response against the document that the node serves.</summary>
[Trait("Category", "Slow")]
public sealed class OpenApiResponseTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly TestCluster _cluster = new(hocon: "akkakv.trials.cut-links = on");
    private readonly HashSet<string> _checkedRoutes = [];
    private OpenApiChecker _api = null!;

    public async Task InitializeAsync()
    {
        await _cluster[0].StartAsync();
        _api = new OpenApiChecker((await _cluster.Http.GetAsync("/openapi.json")).Text);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    [Fact]
    public async Task Responses_should_match_the_document()
    {
        foreach (var target in new[] { "/health/ready", "/cluster/status", "/cluster/ring", "/cluster/repair", "/lanes", "/kv/a" })
            await CheckAsync(503, $"GET {target}");
        await Task.WhenAll(_cluster[1].StartAsync(), _cluster[2].StartAsync());
        await _cluster.ConnectedAsync();

        await CheckKeysAsync();
        await CheckStrongKeysAsync();
        await CheckBackupAsync();
        await CheckRepairAsync();
        await CheckRestoreAsync();
        await CheckPlansAsync();
        await CheckUsersAsync();
        await CheckDegradedClusterAsync();

        // These are binary or endless, or would disrupt the cluster. The JSON ones share their contracts with checked routes.
        string[] skipped =
        [
            "GET /cluster/akka/events", "POST /cluster/akka:down", "POST /cluster/akka:join", "POST /cluster/akka:leave", "POST /kv:batch",
        ];
        Assert.Equal(skipped, _api.Routes.Except(_checkedRoutes).Order(StringComparer.Ordinal));
    }

    private async Task CheckKeysAsync()
    {
        var first = await CheckAsync(204, "PUT /kv/cart?w=all", "a", ("Content-Type", "text/plain"));
        await CheckAsync(200, "GET /kv/cart");
        await CheckAsync(304, "GET /kv/cart", null, ("If-None-Match", first.ETag));
        await CheckAsync(200, "GET /kv/cart", null, ("Accept", "application/octet-stream"));
        await CheckAsync(204, "PUT /kv/cart?w=all&ttl=600", "b", ("X-AkkaKv-Context", first.Context));
        await CheckAsync(204, "DELETE /kv/cart?w=all", null, ("X-AkkaKv-Context", first.Context));
        await CheckAsync(300, "GET /kv/cart");
        await CheckAsync(200, "GET /cluster/explain?key=cart");
        foreach (var verb in new[] { "compare", "merge" })
            await CheckAsync(200, $"POST /cluster/salvage:{verb}", SalvageEndpointsTests.BodyOf("salvaged", force: true));
        await CheckAsync(204, "PUT /kv?key=%FF&value=%FE&ttl=600");
        await CheckAsync(200, "GET /kv?key=%FF");
        await CheckAsync(200, "GET /cluster/explain?key=%FF");
        await CheckAsync(204, "DELETE /kv?key=absent");
        await CheckAsync(404, "GET /kv/absent");
        await CheckAsync(400, "GET /kv/cart?r=many");
        await CheckAsync(412, "PUT /kv/cart", "c", ("If-None-Match", "*"));
        await CheckAsync(415, "PUT /kv/cart", "c", ("Content-Encoding", "gzip"));
        await CheckAsync(200, "POST /kv:put", """
            {"writes":[{"key":"a","value":"1","contentType":"text/plain","ttl":60.5},{"key64":"/g==","delete":true},
                       {"key":"cart","value":"c","ifNoneMatch":"*"}]}
            """);
        await CheckAsync(200, "POST /kv:get", """{"keys":["a","cart","absent",{"key64":"/w=="}]}""");
        await CheckAsync(200, "POST /kv:update?key=visits&ttl=600", """{"counter":{"add":-5}}""");
        await CheckAsync(200, "POST /kv:update?key=tags", """{"set":{"add":["a"],"remove":["b"]}}""");
        await CheckAsync(409, "POST /kv:update?key=a", """{"map":{"put":{"apple":3},"remove":["pear"]}}""");
        await CheckAsync(200, "GET /cluster/explain?key=visits");
        await CheckAsync(200, "GET /kv");
        await CheckAsync(200, "GET /kv?json=true");
        await CheckAsync(200, "POST /kv:get?json=true", """{"keys":["a","cart","tags"]}""");
        await CheckAsync(200, "GET /kv?values=false");
    }

    private async Task CheckStrongKeysAsync()
    {
        await CheckAsync(200, "POST /cluster/plan:rule?prefix=strong/&policy=strong");
        await CheckAsync(200, "POST /cluster/plan:feed?prefix=product/&retention=3600");
        await CheckAsync(200, "POST /cluster/plan:index?name=by-user&prefix=session/&path=$.user");
        await CheckAsync(200, "POST /cluster/plan:rule?prefix=%FF&policy=last-write-wins");
        await CheckAsync(200, "POST /cluster/commit");
        foreach (var node in _cluster.Nodes)
        {
            await Eventually.HoldsAsync(
                async () => (await TestCluster.StatusAsync(node)).GetProperty("conflicts").GetProperty("strong").GetArrayLength() == 4,
                $"the default rules, the new one and that of the feed are in effect on {node.Name}");
        }

        await CheckAsync(200, "POST /kv:add?key=strong/count&by=2");
        await CheckAsync(200, "POST /kv:txn", """{"then":[{"op":"put","key":"strong/t","value":"1","ttl":60},{"op":"get","key":"strong/t"}]}""");
        await CheckAsync(412, "POST /kv:txn", """{"if":[{"key":"strong/count","exists":false}],"then":[]}""");
        var part = ("Content-Type", CollectionType.List.ContentType(CollectionForm.Part));
        await CheckAsync(204, "PUT /kv:elements?key=strong/list&ttl=600", """{"offset":0,"elements":[["a"]]}""", part);
        await CheckAsync(400, "PUT /kv:elements?key=strong/list", "{}", part);
        await CheckAsync(200, "GET /kv:elements?key=strong/list");
        await CheckAsync(200, "POST /kv:elements?key=strong/list");
        await CheckAsync(200, $"POST /cluster/restore:digest?key64={Uri.EscapeDataString(Convert.ToBase64String("strong/list"u8))}&position=0");
        await CheckAsync(404, "GET /kv:elements?key=strong/absent");
        await CheckAsync(409, "GET /kv:elements?key=strong/count");
        await CheckAsync(412, "GET /kv:elements?key=strong/list&cursor=1.1.0");
        await CheckAsync(200, "GET /cluster/explain?key=strong/count");
        var lease = await CheckAsync(200, "POST /kv:acquire?key=strong/lock&ttl=60&wait=1");
        await CheckAsync(423, "POST /kv:acquire?key=strong/lock&ttl=60");
        await CheckAsync(204, $"POST /kv:release?key=strong/lock&holder={lease.Json.GetProperty("holder")}");
    }

    private async Task CheckBackupAsync()
    {
        await CheckAsync(200, "POST /cluster/backup:metadata?snapshot=0");
        var snapshot = (await CheckAsync(200, "POST /cluster/backup:begin")).Json.GetProperty("snapshot").GetString();
        await CheckAsync(200, $"POST /cluster/backup:renew?snapshot={snapshot}");
        await CheckAsync(409, $"POST /cluster/backup:metadata?cluster={Guid.Empty}");
        await CheckAsync(200, $"POST /cluster/backup:export?first=0&last=1&snapshot={snapshot}");
        await CheckAsync(200, $"POST /cluster/backup:changes?first=0&last=1&snapshot={snapshot}");
        await CheckAsync(200, $"POST /cluster/backup:hashes?first=0&last={ulong.MaxValue}&nodes=16&snapshot={snapshot}");
        await CheckAsync(200, $"POST /cluster/backup:partial?first=0&last=1&backup=a&snapshot={snapshot}");
        await CheckAsync(400, $"POST /cluster/backup:partial?first=0&last=1&backup=a/b&snapshot={snapshot}");
        await CheckAsync(400, $"POST /cluster/backup:hashes?first=0&last=1&nodes=0&snapshot={snapshot}");
        await CheckAsync(200, $"POST /cluster/backup:end?snapshot={snapshot}");
        Assert.True((await CheckAsync(200, "POST /cluster/backup:hold?id=1")).Json.GetProperty("held").GetBoolean());
        Assert.False((await CheckAsync(200, "POST /cluster/backup:release?id=1")).Json.GetProperty("held").GetBoolean());
        Assert.False((await CheckAsync(200, "POST /cluster/backup:hold?id=1&renew=true")).Json.GetProperty("held").GetBoolean());
        await CheckAsync(200, "POST /cluster/backup:record", """
            {"id":"1","startedAt":"2020-01-02T03:04:05.000Z","completedAt":"2020-01-02T03:04:06.000Z","ageSeconds":0,"keys":1,"bytes":2,
             "isIncremental":false}
            """);
    }

    private async Task CheckRepairAsync()
    {
        await Eventually.HoldsAsync(
            async () => (int)(await CheckAsync(null, "POST /cluster/repair:start?partition=0")).Status == 200, "the repair job starts");
        await Eventually.HoldsAsync(
            async () => (await CheckAsync(null, "GET /cluster/repair?partition=0")).Text.Contains("endedAt", StringComparison.Ordinal),
            "a repair round ends");
        await CheckAsync(200, "POST /cluster/repair:pause?partition=0");
        await CheckAsync(200, "POST /cluster/repair:resume?partition=0");
        await CheckAsync(200, "POST /cluster/compact");
        await Eventually.HoldsAsync(
            async () => !(await CheckAsync(200, "GET /cluster/compact")).Json.GetProperty("isRunning").GetBoolean(), "the compaction ends");
    }

    private async Task CheckRestoreAsync()
    {
        var body = TestRestores.BodyOf(TestRestores.Request(prefix: "restored/"));
        await CheckAsync(409, "POST /cluster/restore:check", TestRestores.BodyOf(TestRestores.Request()));
        await CheckAsync(200, "POST /cluster/restore:check", body);
        var id = (await CheckAsync(200, "POST /cluster/restore:begin", body)).Json.GetProperty("id").GetInt64();
        await CheckAsync(200, $"POST /cluster/restore:chunk?id={id}");
        await CheckAsync(200, $"POST /cluster/restore:checkpoint?id={id}&position=ff");
        Assert.Equal(1, (await CheckAsync(200, "POST /cluster/restore:check", body)).Json.GetProperty("parts").GetArrayLength());
        await CheckAsync(200, "POST /cluster/restore:confirm");
        await CheckAsync(200, $"POST /cluster/restore:finish?id={id}", body);
        await CheckAsync(200, "POST /cluster/restore:compare");
        var shared = body.Insert(1, """ "worker":{"number":1,"count":2,"session":"a","joinsOnly":false}, """);
        id = (await CheckAsync(200, "POST /cluster/restore:begin", shared)).Json.GetProperty("id").GetInt64();
        const string Progress = """{"number":1,"session":"a","sequence":1,"stage":4,"first":"0","position":"ff","hasJournals":false}""";
        await CheckAsync(200, $"POST /cluster/restore:report?id={id}", Progress);
        await CheckAsync(409, $"POST /cluster/restore:report?id={id}", Progress.Replace("\"a\"", "\"b\"", StringComparison.Ordinal));
        await CheckAsync(400, $"POST /cluster/restore:report?id={id}", Progress.Replace("ff", "zz", StringComparison.Ordinal));
        await CheckAsync(409, $"POST /cluster/restore:finish?id={id}", body);
        await CheckAsync(200, "POST /cluster/restore:abort");
    }

    private async Task CheckPlansAsync()
    {
        await CheckAsync(409, "POST /cluster/commit");
        await CheckAsync(409, "POST /cluster/recover");
        await CheckAsync(200, "GET /cluster/affected-keys");
        await CheckAsync(400, "GET /cluster/affected-keys?cursor=*");
        await CheckAsync(409, "POST /cluster/plan:join?node=n9");
        await CheckAsync(409, "POST /cluster/plan:replace?node=n2&with=n9");
        await CheckAsync(200, "POST /cluster/plan:replicas?count=2&ring=true");
        await CheckAsync(200, "POST /cluster/plan:weight?node=n1&weight=2&ring=true");
        foreach (var edit in new[] { "move?node=n1&rack=r2", "partitions?count=128", "leave?node=n2", "remove?node=n3", "regroup" })
            await CheckAsync(null, $"POST /cluster/plan:{edit}");
        foreach (var command in new[] { "plan:clear", "moves:pause", "moves:resume", "moves:cancel", "links:cut?node=n3", "links:restore" })
            await CheckAsync(200, $"POST /cluster/{command}");
        await CheckAsync(200, "POST /cluster/finalize");
        await CheckAsync(200, "POST /cluster/replacement:suspend");
        await CheckAsync(200, "POST /cluster/replacement:resume");
        await CheckAsync(200, "POST /cluster/autoscale:limit?least=3&most=6");
        await CheckAsync(200, "POST /cluster/autoscale:reset");
        await CheckAsync(202, "POST /cluster/akka:down-unreachable");
    }

    private async Task CheckUsersAsync()
    {
        await CheckAsync(200, "POST /cluster/users:add?name=app", """{"password":"first password"}""");
        await CheckAsync(400, "POST /cluster/users:password?name=app", """{"password":"short"}""");
        await CheckAsync(200, "POST /cluster/users:drop-old-password?name=app");
        await CheckAsync(200, "POST /cluster/users:revoke-certificates?name=app");
        await CheckAsync(409, "POST /cluster/users:init?name=root&requireCertificate=true", """{"password":"first password"}""");
        await CheckAsync(200, "POST /cluster/users:grant?name=app&right=read&prefix=%FF");
        await CheckAsync(200, "POST /cluster/users:limit?name=app&requests=100");
        await CheckAsync(400, "POST /cluster/users:limit?name=app&bytes=-1");
        await CheckAsync(404, "POST /cluster/clients:disconnect?id=n2/0");
        await CheckAsync(200, "POST /cluster/access:mode?mode=permissive");
        await CheckAsync(401, "GET /kv/a", null, ("Authorization", "Basic ?"));
        await CheckAsync(200, "POST /cluster/users:revoke?name=app&right=read&prefix=%FF");
        await CheckAsync(409, "POST /cluster/users:remove?name=nobody");
    }

    private async Task CheckDegradedClusterAsync()
    {
        await _cluster[2].StopAsync();
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(_cluster[0]) == 2, "n1 sees that n3 is down");
        for (var key = 0; key < 32; key++) await _cluster.Http.PutAsync($"/kv/missed-{key}", "x");
        await Eventually.HoldsAsync(
            async () => (await CheckAsync(200, "GET /cluster/hints")).Json.GetProperty("targets").GetArrayLength() > 0, "n1 has hints");

        await CheckAsync(503, "PUT /kv/a?w=all", "x");
        await CheckAsync(200, "GET /cluster/explain?key=missed-0");
        await CheckAsync(200, "GET /cluster/status?figures=history");
        await CheckAsync(200, "GET /cluster/ring?form=short");
        await CheckAsync(200, "GET /console/index.html");
        await CheckAsync(421, "GET /cluster/plan", null, ("X-AkkaKv-Node", "n2"));
        foreach (var route in _api.Routes.Where(route => route.StartsWith("GET", StringComparison.Ordinal) && !route.Contains('{')))
        {
            if (route != "GET /cluster/akka/events") await CheckAsync(null, route);
        }
    }

    /// <summary>Sends a request such as <c>GET /kv/a?r=1</c>. A null status accepts any documented response.</summary>
    private async Task<KvResponse> CheckAsync(int? status, string request, string? body = null, params (string, string)[] headers)
    {
        var (method, target) = (request.Split(' ')[0], request.Split(' ')[1]);
        var response = await (method switch
        {
            "GET" => _cluster.Http.GetAsync(target, headers),
            "PUT" => _cluster.Http.PutAsync(target, body ?? "", headers),
            "DELETE" => _cluster.Http.DeleteAsync(target, headers),
            _ => _cluster.Http.PostAsync(target, body ?? "", headers),
        });
        var route = target.StartsWith("/kv/", StringComparison.Ordinal) ? $"{method} /kv/{{key}}"
            : target.StartsWith("/console/", StringComparison.Ordinal) ? "GET /console/{file}"
            : request.Split('?')[0];
        _checkedRoutes.Add(route);

        var errors = _api.ResponseErrors(route, response).ToList();
        if (method == "POST" && body is not null) errors.AddRange(_api.RequestErrors(route, body));
        if (status is not null && status != (int)response.Status) errors.Add($"expected status {status}: {response.Text}");
        var documented = _api.Operation(route)["parameters"]?.AsArray().Select(parameter => (string?)parameter!["name"]) ?? [];
        var sent = target.Split('?', '&').Skip(1).Select(pair => pair.Split('=')[0]);
        errors.AddRange(sent.Except(documented).Select(name => $"the parameter {name} is not documented"));
        Assert.True(errors.Count == 0, $"{request} returned {(int)response.Status}:\n{string.Join('\n', errors)}");
        return response;
    }
}
