namespace AkkaKv.Node.Tests;

/// <summary>A three-node cluster for one test class, in which keys under <c>strong/</c> are strong.</summary>
public sealed class StrongKeyCluster : IAsyncLifetime
{
    private TestCluster _cluster = null!;

    internal TestCluster Nodes => _cluster;

    public async Task InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(3, RedisCluster.LongTimeouts + """akkakv.cluster.consistency.strong = ["strong/"]""");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    internal IAkkaKvClient Connect(bool disablesDirectConnections = false) => AkkaKvCluster.Connect(new AkkaKvOptions
    {
        Endpoints = [_cluster.Http.Address.Authority],
        Timeout = Eventually.Limit,
        DisableDirectConnections = disablesDirectConnections,
    });
}
