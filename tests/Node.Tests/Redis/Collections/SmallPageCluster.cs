namespace AkkaKv.Node.Tests;

/// <summary>Like <see cref="RedisCluster"/>, with pages so small that a dozen elements make a tree of several levels.</summary>
public sealed class SmallPageCluster : IAsyncLifetime
{
    public const string Name = "a cluster with small collection pages";
    public const int PageBytes = 128;

    internal TestCluster Cluster { get; private set; } = null!;

    internal Task<RespClient> ConnectAsync(int node = 0) => Cluster[node].ConnectRedisAsync();

    public async Task InitializeAsync() => Cluster = await TestCluster.StartAsync(
        3, $"{RedisCluster.Hocon}{RedisCluster.LongTimeouts}akkakv.trials.collection-page-bytes = {PageBytes}\n");

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[CollectionDefinition(SmallPageCluster.Name)]
public sealed class SmallPageClusterTests : ICollectionFixture<SmallPageCluster>;
