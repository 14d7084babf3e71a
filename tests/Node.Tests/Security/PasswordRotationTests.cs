using System.Net;
using AkkaKv.Protocol;
using static AkkaKv.Node.Tests.TestPolicy;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class PasswordRotationTests
{
    private const string Next = "the next password";
    private const string Rotate = "/cluster/users:password?name=app&keepOld=true";

    private static readonly string Old = PasswordOf("app");
    private static readonly Get Read = new("app/key");

    [Fact]
    public async Task Both_passwords_should_work_on_every_protocol_until_the_old_one_is_dropped()
    {
        await using var cluster = await OneNode.StartAsync("akkakv { redis.port = 0, request.timeout = 30s, lanes.silence-limit = 60s }");
        var (node, log) = (cluster[0], new LogLines());
        await node.UseAsync(Enforced);
        node.Running.Parts.Context.Access.Audit.Logger = log;
        using var earlyRedis = await node.LogInAsync("app");
        using var earlyLane = await RawLane.OpenAsync(node, RawLane.Hello($"app:{Old}"));
        Assert.IsType<NotFound>(await earlyLane.AskAsync(Read));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(Next));

        // A repeated request must not push out the old password.
        for (var attempt = 0; attempt < 2; attempt++) Assert.True(HasOldPassword(await PostAsync(Rotate, Next)));
        Assert.Equal(HttpStatusCode.Conflict, (await PostAsync(Rotate, "a third password")).Status);
        await node.Running.Parts.Context.Access.LogInAsync("app", Old, IPAddress.Loopback);
        Assert.Contains("login caller=user:app source=127.0.0.1 suppressed=0 ok old-password", log.Lines);

        using var redis = await node.ConnectRedisAsync();
        foreach (var password in new[] { Old, Next })
        {
            Assert.Equal(HttpStatusCode.OK, await StatusAsync(password));
            Assert.Equal("Status OK", await redis.TextAsync("AUTH", "app", password));
        }

        using var lane = await RawLane.OpenAsync(node, RawLane.Hello($"app:{Next}"));
        foreach (var each in new[] { earlyLane, lane }) Assert.IsType<NotFound>(await each.AskAsync(Read));
        Assert.Equal("Status PONG", await earlyRedis.TextAsync("PING"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(Old));

        Assert.False(HasOldPassword(await node.Http.PostAsync("/cluster/users:drop-old-password?name=app", "", Basic("root"))));
        Assert.Equal((HttpStatusCode.Unauthorized, HttpStatusCode.OK), (await StatusAsync(Old), await StatusAsync(Next)));
        Assert.IsType<Unauthorized>(await earlyLane.AskAsync(Read));
        Assert.IsType<NotFound>(await lane.AskAsync(Read));
        Assert.StartsWith("Error NOAUTH", await earlyRedis.TextAsync("PING"), StringComparison.Ordinal);
        Assert.Equal("Status PONG", await redis.TextAsync("PING"));

        async Task<HttpStatusCode> StatusAsync(string password) => (await node.Http.GetAsync("/whoami", Basic("app", password))).Status;

        Task<KvResponse> PostAsync(string target, string password) =>
            node.Http.PostAsync(target, $$"""{"password":"{{password}}"}""", Basic("root"));

        static bool HasOldPassword(KvResponse response) => response.Json.GetProperty("users")[0].GetProperty("hasOldPassword").GetBoolean();
    }
}
