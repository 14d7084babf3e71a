namespace AkkaKv.Benchmarks;

/// <summary>A column of the report: a client and the servers that it connects to.</summary>
/// <param name="Name">The name in the report and on the command line.</param>
/// <param name="Servers">The servers.</param>
/// <param name="ConnectAsync">Connects a client to the running servers.</param>
/// <param name="Description">A description for the JSON file.</param>
internal sealed record ClusterSystem(
    string Name, ServerKind Servers, Func<ServerGroup, ClusterOptions, Task<IClusterDriver>> ConnectAsync, string Description)
{
    private const string HttpDescription =
        "HTTP/1.1 keep-alive, one connection per request in flight (at most 512), spread over the three nodes";

    public static IReadOnlyList<ClusterSystem> All { get; } =
    [
        new("AkkaKv", ServerKind.AkkaKv, ConnectAkkaKvAsync, "AkkaKvClient"),
        new("AkkaKv HTTP", ServerKind.AkkaKv, ConnectHttpAsync, HttpDescription),
        Variant("AkkaKv release", ServerKind.Release, ConnectAkkaKvAsync, "AkkaKvClient of this build; nodes of the release"),
        Variant("AkkaKv release HTTP", ServerKind.Release, ConnectHttpAsync, $"{HttpDescription} of the release"),
        Variant("AkkaKv TLS", ServerKind.AkkaKvWithTls, ConnectAkkaKvAsync, "AkkaKvClient; mutual TLS between nodes and with the client"),
        Variant("AkkaKv release TLS", ServerKind.ReleaseWithTls, ConnectAkkaKvAsync, "AkkaKvClient of this build; the release with mutual TLS"),
        Variant("AkkaKv users", ServerKind.AkkaKvWithUsers, ConnectAkkaKvAsync,
            "AkkaKvClient; access control is enforced, and the client logs in as a user with ten grants"),
        Variant("AkkaKv users HTTP", ServerKind.AkkaKvWithUsers, ConnectHttpAsync, $"{HttpDescription}, with Basic authentication"),
        Variant("AkkaKv two loops", ServerKind.AkkaKvWithTwoLoops, ConnectAkkaKvAsync, "AkkaKvClient; akkakv.loops = 2"),
        new("AkkaKv strong", ServerKind.AkkaKvStrong, ConnectAkkaKvAsync,
            "AkkaKvClient; every key is strong, so reads and writes are linearizable"),
        Variant("AkkaKv release strong", ServerKind.ReleaseStrong, ConnectAkkaKvAsync,
            "AkkaKvClient of this build; nodes of the release; every key is strong"),
        new("etcd", ServerKind.Etcd, ConnectEtcdAsync, "gRPC, one HTTP/2 channel to each of the three nodes"),
        new("Valkey", ServerKind.Valkey,
            (servers, options) => PooledValkeyDriver.ConnectAsync((ValkeyServers)servers, options.Concurrencies),
            "SET and WAITAOF 1 1 in one round trip, one connection per write in flight; reads through one StackExchange.Redis multiplexer"),
        new("Valkey batched", ServerKind.Valkey, (servers, _) => BatchedValkeyDriver.ConnectAsync((ValkeyServers)servers),
            "queued SET commands share one WAITAOF 1 1, on a few connections; reads through one StackExchange.Redis multiplexer"),
        new("Redis", ServerKind.Redis, (servers, _) => PipelinedRedisDriver.ConnectAsync(((RedisServers)servers).Addresses),
            "StackExchange.Redis, one multiplexer: one connection to each master, requests pipelined"),
        new("Redis plain", ServerKind.Redis, (servers, _) => PlainRedisDriver.ConnectAsync((RedisServers)servers),
            "StackExchange.Redis, 64 connections to each master, one request at a time on each"),
    ];

    /// <summary>True for the variants that run only if --systems names them.</summary>
    public bool IsOnlyByName { get; private init; }

    /// <summary>Whether the client fails over to another server, which the fault suite requires.</summary>
    public bool SupportsFaults => ConnectAsync == ConnectAkkaKvAsync || ConnectAsync == ConnectEtcdAsync;

    private static ClusterSystem Variant(
        string name, ServerKind servers, Func<ServerGroup, ClusterOptions, Task<IClusterDriver>> connectAsync, string description) =>
        new(name, servers, connectAsync, description) { IsOnlyByName = true };

    private static Task<IClusterDriver> ConnectHttpAsync(ServerGroup servers, ClusterOptions options) =>
        HttpDriver.ConnectAsync((AkkaKvServers)servers, options.Concurrencies);

    private static Task<IClusterDriver> ConnectEtcdAsync(ServerGroup servers, ClusterOptions options) => Task.FromResult<IClusterDriver>(
        options.IsFaults ? new FailoverEtcdDriver((EtcdServers)servers) : new EtcdDriver((EtcdServers)servers, IClusterDriver.Timeout));

    private static Task<IClusterDriver> ConnectAkkaKvAsync(ServerGroup servers, ClusterOptions options) =>
        Task.FromResult<IClusterDriver>(new AkkaKvDriver((AkkaKvServers)servers, options.Clients));
}
