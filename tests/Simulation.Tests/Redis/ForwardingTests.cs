using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class ForwardingTests : RedisScenario
{
    private readonly SimRedisServer _origin;
    private readonly SimRedisServer _executor;
    private readonly SimRedisClient _client;
    private ForwardingNetwork _network = (request, deliver) => deliver(request);
    private int _requests;

    public ForwardingTests()
    {
        var owners = Cluster.Simulation.OwnersOf("redis/0/").Select(ServerOf).ToList();
        (_executor, _origin, _client) = (owners[0], owners[1], owners[1].Connect());
        _client.Run("MSET a 1 b 1");
        _origin.Services.Forwarder = new(_origin.Services, new SimRedisPeers(_origin.Node, ServerOf, (request, deliver) =>
        {
            _requests++;
            return _network(request, deliver);
        }));
        _origin.Services.Forwarder.Keys.Add("redis/0/k"u8.ToArray());

        SimRedisServer ServerOf(SimNode node) => Servers.Single(server => server.Node == node);
    }

    [Theory]
    [InlineData("{hangfire}:queue:default", "hangfire")]
    [InlineData("bull:mail:wait", "bull:mail")]
    [InlineData("{}:a", "{}")]
    [InlineData("celery", "")]
    public void Group_should_be_the_hash_tag_or_the_text_before_the_last_colon(string key, string group) =>
        Assert.Equal(group, Encoding.UTF8.GetString(ForwardedKeys.GroupOf(Encoding.UTF8.GetBytes(key))));

    [Fact]
    public void Connections_should_share_a_request()
    {
        var replies = _client.Wait(Task.WhenAll([.. Enumerable.Range(0, 300).Select(_ => _origin.Connect().SendAsync("RPUSH k x"))]));

        Assert.Equal(Enumerable.Range(1, 300).Select(length => $"Integer {length}"), replies);
        Assert.Equal(2, _requests);
    }

    [Fact]
    public void Reads_other_keys_and_keys_without_a_recent_conflict_should_stay_local()
    {
        Assert.Equal("Integer 0; Integer 1", _client.Run("LLEN k; RPUSH other x"));
        Sleep(10_001);
        Assert.Equal(("Integer 1", 0), (_client.Run("RPUSH k x"), _requests));
    }

    [Fact]
    public void Lost_response_should_be_read_from_the_receipt()
    {
        _client.Run("RPUSH k first second");
        _network = async (request, deliver) =>
        {
            await deliver(request);
            _executor.Node.Crash();
            _origin.Node.Believe(_executor.Node, isReachable: false);
            return SimRedisPeers.Lost;
        };

        Assert.Equal(("Bulk first; Integer 1", 2), (_client.Run("LPOP k; LLEN k"), _requests));
    }

    [Fact]
    public void Key_should_be_unusable_until_an_uncertain_request_is_settled()
    {
        Func<Task<ReplicaReply>>? deliverLate = null;
        _network = (request, deliver) =>
        {
            deliverLate = () => deliver(request);
            return new TaskCompletionSource<ReplicaReply>().Task;
        };
        Cluster.Simulation.InterceptStep = (_, _, _) => Task.FromResult<ClientReply>(new NotReady("it is cut off"));

        Assert.StartsWith("Error UNCERTAIN", _client.Run("RPUSH k late"), StringComparison.Ordinal);
        var rejected = _client.SendAsync("LLEN k");
        Assert.False(rejected.IsCompleted, "An immediate error would let a retrying client spin.");
        Assert.Equal(RedisFailures.Unsettled.ToString(), _client.Wait(rejected));
        Assert.Equal("Bulk 1", _client.Run("GET a"));

        Cluster.Simulation.InterceptStep = (_, request, send) => send(request);
        Sleep(1_000);
        Assert.Equal("Integer 0", _client.Run("LLEN k"));
        _client.Wait(deliverLate!());
        Assert.Equal("Integer 0", _client.Run("LLEN k"));
    }

    [Fact]
    public void Denied_command_should_change_nothing_and_be_reported_by_its_own_node()
    {
        _client.Delegated = new([.. "redis/0/k"u8], AccessRight.Write);
        _client.Rights = key => key == "redis/0/k" ? AccessRight.Write : AccessRight.Read;

        var replies = _client.Run("RPUSH k 1; RPUSH k 2; LMOVE k secret LEFT LEFT; RPUSH k 3; EXISTS secret");

        Assert.Equal("Integer 1; Integer 2; Error NOPERM denied; Integer 3; Integer 0", replies);
    }

    [Fact]
    public void Pop_with_a_large_reply_should_take_effect_once()
    {
        var element = new string('x', ForwardedSize.BytesLimit);
        Assert.Equal(("Integer 2", 0), (_client.Run($"RPUSH k {element} last"), _requests));
        Assert.Equal(($"Bulk {element}; Bulk last", 2), (_client.Run("LPOP k; LPOP k"), _requests));
    }

    [Fact]
    public void Blocking_pop_should_be_forwarded_only_while_its_client_is_connected()
    {
        Other.Run("RPUSH k first second");
        Assert.Equal(("Array [Bulk k, Bulk first]", 1), (_client.Run("BLPOP k 0"), _requests));

        _client.HasClientLeft = true;

        Assert.Equal((RedisFailures.ClientLeft.ToString(), 1), (_client.Run("BLPOP k 0"), _requests));
        Assert.Equal("Integer 1", Other.Run("LLEN k"));
    }

    [Fact]
    public void Delayed_blocking_pop_should_take_no_element_for_a_client_that_has_left()
    {
        Other.Run("RPUSH k job");
        _network = async (request, deliver) =>
        {
            _client.HasClientLeft = true;
            await _origin.DelayAsync(210);
            return await deliver(request);
        };

        Assert.Equal((RedisFailures.ClientLeft.ToString(), 1), (_client.Run("BLPOP k 0"), _requests));
        Assert.Equal("Integer 1", Other.Run("LLEN k"));
    }

    [Fact]
    public void Executor_with_other_settings_should_be_skipped()
    {
        _executor.ValueBytesLimit = 1;
        Assert.Equal(("Integer 1; Integer 2", 1), (_client.Run("RPUSH k first; RPUSH k second"), _requests));
    }
}
