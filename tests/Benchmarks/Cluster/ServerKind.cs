using AkkaKv.Testing;

namespace AkkaKv.Benchmarks;

/// <summary>One product's servers. Several systems may be different clients of the same servers.</summary>
/// <param name="Name">The product.</param>
/// <param name="Programs">The programs that must be on PATH.</param>
/// <param name="StartAsync">Starts the servers in a folder and returns when they are ready.</param>
internal sealed record ServerKind(
    string Name, IReadOnlyList<string> Programs, Func<string, ClusterOptions, CancellationToken, Task<ServerGroup>> StartAsync)
{
    /// <summary>Makes every key strong, because the benchmark's keys all start with a digit.</summary>
    public const string StrongKeys = """cluster.consistency.strong = ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]""";

    public static ServerKind AkkaKv { get; } = Nodes("AkkaKv", "");

    public static ServerKind AkkaKvWithTwoLoops { get; } = Nodes("AkkaKv with two loops", "loops = 2");

    public static ServerKind AkkaKvWithTls { get; } = Nodes("AkkaKv with TLS", "", usesTls: true);

    public static ServerKind AkkaKvWithUsers { get; } = Nodes("AkkaKv with users", "", hasUsers: true);

    public static ServerKind AkkaKvStrong { get; } = Nodes("AkkaKv strong", StrongKeys);

    public static ServerKind Release { get; } = Nodes("AkkaKv release", "", isRelease: true);

    public static ServerKind ReleaseWithTls { get; } = Nodes("AkkaKv release with TLS", "", isRelease: true, usesTls: true);

    public static ServerKind ReleaseStrong { get; } = Nodes("AkkaKv release strong", StrongKeys, isRelease: true);

    public static ServerKind Etcd { get; } = Peer("etcd", [EtcdServers.Program], EtcdServers.StartAsync);

    public static ServerKind Valkey { get; } = Peer("Valkey", [ValkeyServers.Program], ValkeyServers.StartAsync);

    public static ServerKind Redis { get; } = Peer("Redis Cluster", [RedisServers.Server, RedisServers.Cli], RedisServers.StartAsync);

    /// <summary>Whether the servers run the build that --release names.</summary>
    public bool IsRelease { get; private init; }

    /// <summary>Whether the servers are compiled ahead of time, and so have no JIT to warm up.</summary>
    public bool IsNative => this == Etcd || this == Valkey || this == Redis;

    public IEnumerable<string> MissingPrograms => Programs.Where(program => ExternalPrograms.Find(program) is null);

    private static ServerKind Nodes(string name, string settings, bool isRelease = false, bool usesTls = false, bool hasUsers = false)
    {
        return new ServerKind(name, [], StartAsync) { IsRelease = isRelease };

        async Task<ServerGroup> StartAsync(string folder, ClusterOptions options, CancellationToken stop) => await AkkaKvServers.StartAsync(
            new NodeLaunch(isRelease ? options.ReleaseProgram : options.Program, settings) { UsesTls = usesTls, HasUsers = hasUsers },
            folder, stop);
    }

    private static ServerKind Peer(
        string name, IReadOnlyList<string> programs, Func<string, CancellationToken, Task<ServerGroup>> startAsync) =>
        new(name, programs, (folder, _, stop) => startAsync(folder, stop));
}
