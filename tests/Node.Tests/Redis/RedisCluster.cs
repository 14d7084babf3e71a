namespace AkkaKv.Node.Tests;

/// <summary>A three-node cluster with the Redis listener on and strong databases. Each test uses its own keys.</summary>
public sealed class RedisCluster : IAsyncLifetime
{
    public const string Name = "a cluster with Redis listeners";

    /// <summary>The settings, for tests that start their own nodes. A node's first connection is not on the first loop.</summary>
    public const string Hocon = """
        akkakv.loops = 2
        akkakv.redis { port = 0, publish-wait = 5s, scripts.time-limit = 1m }
        akkakv.cluster.consistency.strong = ["redis/"]

        """;

    /// <summary>Keeps a pause of the test process from failing a request or closing a lane.</summary>
    public const string LongTimeouts = "akkakv { request.timeout = 30s, lanes.silence-limit = 60s, liveness.suspect-after = 60s }\n";

    private TestCluster? _cluster;

    internal TestCluster Cluster => _cluster!;

    internal Task<RespClient> ConnectAsync(int node = 0) => Cluster[node].ConnectRedisAsync();

    public async Task InitializeAsync() => _cluster = await TestCluster.StartAsync(3, Hocon + LongTimeouts);

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[CollectionDefinition(RedisCluster.Name)]
public sealed class RedisClusterTests : ICollectionFixture<RedisCluster>;

internal static class RedisNodes
{
    public static Task<RespClient> ConnectRedisAsync(this TestNode node) => RespClient.ConnectAsync(node.Running.RedisEndPoint!);
}
