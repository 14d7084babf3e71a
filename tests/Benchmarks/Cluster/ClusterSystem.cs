namespace AkkaKv.Benchmarks;

/// <summary>One product's servers, started once per round. Several systems may be different clients of the same servers.</summary>
/// <param name="Name">The product.</param>
/// <param name="Programs">The programs that must be on PATH.</param>
/// <param name="StartAsync">Starts the servers in a folder and returns when they are ready.</param>
internal sealed record ServerKind(
    string Name, IReadOnlyList<string> Programs, Func<string, CancellationToken, Task<ServerGroup>> StartAsync)
{
    public static ServerKind AkkaKv { get; } = new("AkkaKv", [], AkkaKvServers.With(""));

    /// <summary>Maintains no Merkle trees. Compare with <see cref="AkkaKv"/> to see their cost.</summary>
    public static ServerKind AkkaKvWithoutRepair { get; } = new("AkkaKv without repair", [], AkkaKvServers.With("repair.enabled = off"));

    /// <summary>Runs anti-entropy 120 times as often as the default.</summary>
    public static ServerKind AkkaKvWithFastRepair { get; } = new("AkkaKv with fast repair", [], AkkaKvServers.With("repair.interval = 5s"));

    public static ServerKind AkkaKvWithTwoLoops { get; } = new("AkkaKv with two loops", [], AkkaKvServers.With("loops = 2"));

    /// <summary>Every key is strong, because the benchmark's keys all start with a digit.</summary>
    public static ServerKind AkkaKvStrong { get; } = new(
        "AkkaKv strong", [], AkkaKvServers.With("""cluster.consistency.strong = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]"""));

    public static ServerKind Etcd { get; } = new("etcd", [EtcdServers.Program], EtcdServers.StartAsync);

    public static ServerKind Redis { get; } = new("Redis Cluster", [RedisServers.Server, RedisServers.Cli], RedisServers.StartAsync);

    public static ServerKind Garnet { get; } = new("Garnet", [GarnetServers.Program], GarnetServers.StartAsync);

    public static ServerKind DistributedData { get; } = new("Akka.DistributedData", [], DistributedDataServers.StartAsync);

    public IEnumerable<string> MissingPrograms => Programs.Where(program => !IsOnPath(program));

    private static bool IsOnPath(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Any(folder => File.Exists(Path.Combine(folder, program)));
}

/// <summary>A column of the report: a client and the servers that it connects to.</summary>
/// <param name="Name">The name in the report and on the command line.</param>
/// <param name="Servers">The servers.</param>
/// <param name="ConnectAsync">Connects a client to the running servers.</param>
/// <param name="Description">A description for the JSON file.</param>
internal sealed record ClusterSystem(
    string Name, ServerKind Servers, Func<ServerGroup, ClusterOptions, Task<IClusterDriver>> ConnectAsync, string Description)
{
    /// <summary>True for the AkkaKv variants that run only if --systems names them.</summary>
    public bool IsOnlyByName =>
        Servers == ServerKind.AkkaKvWithoutRepair || Servers == ServerKind.AkkaKvWithFastRepair || Servers == ServerKind.AkkaKvWithTwoLoops;

    public static IReadOnlyList<ClusterSystem> All { get; } =
    [
        new("AkkaKv", ServerKind.AkkaKv, ConnectAkkaKvAsync, "AkkaKvClient"),
        new("AkkaKv HTTP", ServerKind.AkkaKv,
            (servers, options) => Task.FromResult<IClusterDriver>(new HttpDriver((AkkaKvServers)servers, options.Concurrencies)),
            "HttpClient, HTTP/1.1 keep-alive, one connection per request in flight (at most 512), spread over the three nodes"),
        new("AkkaKv no repair", ServerKind.AkkaKvWithoutRepair, ConnectAkkaKvAsync, "AkkaKvClient; akkakv.repair.enabled = off"),
        new("AkkaKv fast repair", ServerKind.AkkaKvWithFastRepair, ConnectAkkaKvAsync, "AkkaKvClient; akkakv.repair.interval = 5s"),
        new("AkkaKv two loops", ServerKind.AkkaKvWithTwoLoops, ConnectAkkaKvAsync, "AkkaKvClient; akkakv.loops = 2"),
        new("AkkaKv strong", ServerKind.AkkaKvStrong, ConnectAkkaKvAsync,
            "AkkaKvClient; every key is strong, so reads and writes are linearizable"),
        new("etcd", ServerKind.Etcd,
            (servers, _) => Task.FromResult<IClusterDriver>(new EtcdDriver((EtcdServers)servers)),
            "gRPC, one HTTP/2 channel to each of the three nodes"),
        new("Redis", ServerKind.Redis, (servers, _) => PipelinedRedisDriver.ConnectAsync(((RedisServers)servers).Addresses),
            "StackExchange.Redis, one multiplexer: one connection to each master, requests pipelined"),
        new("Redis plain", ServerKind.Redis, (servers, _) => PlainRedisDriver.ConnectAsync((RedisServers)servers),
            "StackExchange.Redis, 64 connections to each master, one request at a time on each"),
        new("Garnet", ServerKind.Garnet, (servers, _) => PipelinedRedisDriver.ConnectAsync(((GarnetServers)servers).Addresses),
            "StackExchange.Redis, one connection, requests pipelined; one unreplicated node whose log is not synced"),
        new("Akka.DistributedData", ServerKind.DistributedData, (servers, _) => DistributedDataDriver.ConnectAsync((DistributedDataServers)servers),
            "Akka.Remote to an actor of each node; LWWDictionary under 5,000 top-level keys, WriteMajority and ReadMajority (R=1: ReadLocal), "
            + "in memory only, because its durable store does not load with these package versions"),
    ];

    /// <summary>Nodes of another build with default settings, driven by the same client as the AkkaKv column.</summary>
    public static ClusterSystem Release(string program)
    {
        const string Column = "AkkaKv release";
        var servers = new ServerKind(Column, [], AkkaKvServers.With("", program));
        return new ClusterSystem(Column, servers, ConnectAkkaKvAsync, $"AkkaKvClient of this build; nodes run {program}");
    }

    private static Task<IClusterDriver> ConnectAkkaKvAsync(ServerGroup servers, ClusterOptions options) =>
        Task.FromResult<IClusterDriver>(new AkkaKvDriver((AkkaKvServers)servers, options.Clients));
}
