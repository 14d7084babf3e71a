using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace AkkaKv.Node;

/// <summary><c>INFO</c>: the fields that client libraries and monitoring tools read. A field that has no meaning here is omitted.</summary>
internal static class InfoCommand
{
    /// <summary>The version whose commands are implemented. Clients choose commands by it.</summary>
    public const string RedisVersion = "8.4.0";

    private static readonly string RunId = RandomNumberGenerator.GetHexString(40, lowercase: true);

    private static readonly (string Name, Func<RedisSession, (string Name, object Value)[]> Fields)[] Sections =
    [
        ("Server", Server),
        ("Clients", session => Clients(session.Services.Server)),
        ("Memory", _ => Memory()),
        ("Persistence", session => [("loading", session.Services.Cluster.Ring is null ? 1 : 0), ("aof_enabled", 1)]),
        ("Stats", session => Stats(session.Services.Server)),
        ("Replication", _ => [("role", "master"), ("connected_slaves", 0)]),
        ("CPU", _ => Cpu()),
        ("Cluster", _ => [("cluster_enabled", 0)]),
        // Counting keys takes a scan of the cluster, and clients send INFO on every connection.
        ("Keyspace", _ => []),
    ];

    public static RespValue Run(RedisSession session, CommandArguments arguments)
    {
        var wanted = Enumerable.Range(1, arguments.Count - 1).Select(arguments.Excerpt).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var wantsAll = wanted.Count == 0 || wanted.Overlaps(["default", "all", "everything"]);
        var text = new StringBuilder();
        foreach (var section in Sections.Where(section => wantsAll || wanted.Contains(section.Name)))
        {
            text.Append(text.Length > 0 ? "\r\n# " : "# ").Append(section.Name).Append("\r\n");
            foreach (var (name, value) in section.Fields(session)) text.Append(CultureInfo.InvariantCulture, $"{name}:{value}\r\n");
        }

        return RespValue.Verbatim(text.ToString());
    }

    private static (string, object)[] Server(RedisSession session)
    {
        var node = session.Services.Node.Context;
        return
        [
            ("redis_version", RedisVersion),
            ("redis_mode", "standalone"),
            ("akkakv_version", SelfReport.Version),
            ("akkakv_node", node.Settings.Name),
            ("arch_bits", 8 * IntPtr.Size),
            ("process_id", Environment.ProcessId),
            ("run_id", RunId[..24] + node.Self.Value.ToString("x16", CultureInfo.InvariantCulture)),
            ("tcp_port", session.Client.Local.Port),
            ("uptime_in_seconds", (long)node.Uptime.TotalSeconds),
            ("uptime_in_days", node.Uptime.Days),
        ];
    }

    private static (string, object)[] Clients(RedisServer server) =>
        [("connected_clients", server.ConnectionCount), ("maxclients", server.Settings.Connections), ("blocked_clients", 0)];

    private static (string, object)[] Memory()
    {
        var used = Environment.WorkingSet;
        return
        [
            ("used_memory", used),
            ("used_memory_human", FormattableString.Invariant($"{used / (1024.0 * 1024):F2}M")),
            ("used_memory_rss", used),
            ("maxmemory", 0),
            ("maxmemory_policy", "noeviction"),
        ];
    }

    private static (string, object)[] Stats(RedisServer server) =>
    [
        ("total_connections_received", server.AcceptedCount),
        ("total_commands_processed", server.CommandCount),
        ("rejected_connections", server.Meters[Rejection.Connections]),
        ("evicted_keys", 0),
        ("client_output_buffer_limit_disconnections", server.Meters[Rejection.Output]),
    ];

    private static (string, object)[] Cpu()
    {
        var usage = Environment.CpuUsage;
        return [("used_cpu_sys", Seconds(usage.PrivilegedTime)), ("used_cpu_user", Seconds(usage.UserTime))];

        static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("F6", CultureInfo.InvariantCulture);
    }
}
