using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class ForwardingTests(RedisCluster cluster)
{
    private const string Key = "forwarded:list";

    [Fact]
    public async Task Forwarded_scripts_and_transactions_should_reply_and_publish_like_local_ones()
    {
        var nodes = Enumerable.Range(0, 3).Select(index => cluster.Cluster[index].Running.Parts).ToList();
        var owner = nodes[0].Context.Ring!.OwnersOf(Token.Of("redis/0/forwarded"u8))[0].ReplicaId;
        var (link, origin) = (nodes.Single(node => node.Context.Self == owner).Redis, nodes.FindIndex(node => node.Context.Self != owner));
        var (execute, calls) = (link.Executor!, 0);
        link.Executor = async request =>
        {
            var reply = await execute(request);
            Interlocked.Add(ref calls, (reply as ForwardedReplies)?.Body.Pipelines.Sum(pipeline => pipeline.Calls.Count) ?? 0);
            return reply;
        };
        using RespClient client = await cluster.ConnectAsync(origin), subscriber = await cluster.ConnectAsync();
        await subscriber.CallAsync("SUBSCRIBE", Key);
        var script = "local n = redis.call('RPUSH', KEYS[1], 'x') redis.call('PUBLISH', KEYS[1], n) return {n, {}, {'text'}}";
        var (hash, length) = (ReplyText.Escape((await client.CallAsync("SCRIPT", "LOAD", script)).Bytes), 0);

        // The executor lacks the script at first.
        await RepeatUntilForwardedAsync(async () =>
            Assert.Equal($"Array [Integer {length}, Array [], Array [Bulk text]]", await client.TextAsync("EVALSHA", hash, 1, Key)));
        await RepeatUntilForwardedAsync(async () =>
        {
            await client.SendRawAsync($"MULTI\r\nPUBLISH {Key} {length}\r\nRPUSH {Key} x\r\nEXEC\r\n");
            Assert.Equal($"Array [Integer 1, Integer {length}]", (await client.ReadAsync(4))[^1].ToString());
        });
        link.Executor = execute;

        async Task RepeatUntilForwardedAsync(Func<Task> push)
        {
            for (calls = 0; calls == 0;)
            {
                Assert.True(++length < 10, "No command was forwarded.");
                await nodes[origin].Transactions.CallAsync(ReportConflict, default);
                await push();
                Assert.Equal($"{length}", ReplyText.Escape((await subscriber.ReadAsync()).Items[2].Bytes));
            }
        }
    }

    [Fact]
    public void Numbers_of_the_reply_kinds_should_not_change() => Assert.Equal(
        "Null NullArray Status Error Integer Bulk Array Map Pairs NestedMap Set Push Verbatim Double Boolean Sequence",
        string.Join(' ', Enumerable.Range(0, 16).Select(number => (RespKind)number)));

    [Theory]
    [InlineData("root")]
    [InlineData("app")]
    [InlineData("unknown")]
    [Soak("redis")]
    public async Task Delegated_rights_should_equal_those_on_the_node_of_the_client(string user)
    {
        var access = new AccessControl(NodeMeters.Unobserved, TimeProvider.System);
        access.Use(TestPolicy.Enforced);
        var (caller, _) = await access.LogInAsync(user, TestPolicy.PasswordOf(user), null);
        byte[][] keys = [[.. "app/a"u8], [.. "shared/a"u8], [.. "other"u8]];

        foreach (var mode in Enum.GetValues<AccessMode>())
        {
            access.Use(TestPolicy.Enforced.WithMode(mode));
            var delegated = new DelegatedConnection([.. access.DelegateRights(caller, null).Select(AccessPolicyCodec.ToWire)], () => false);
            foreach (var right in Enum.GetValues<AccessRight>())
                Assert.All(keys, key => Assert.Equal(access.CheckKey(caller, key, right, null) is null, delegated.CheckKey(key, right) is null));
        }
    }

    private static Task<bool> ReportConflict(TransactionEngine engine)
    {
        engine.Contended.Add(Encoding.UTF8.GetBytes($"redis/0/{Key}"));
        return Task.FromResult(true);
    }
}
