using System.Diagnostics;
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
        ("Commandstats", session => CommandStats(session.Services.Server)),
        ("Keyspace", Keyspace),
    ];

    public static async ValueTask<RespValue> RunAsync(RedisSession session, CommandArguments arguments)
    {
        var wanted = Enumerable.Range(1, arguments.Count - 1).Select(arguments.Excerpt).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var (wantsDefault, wantsAll) = (wanted.Count == 0 || wanted.Contains("default"), wanted.Overlaps(["all", "everything"]));
        // Clients send a plain INFO on every connection, so that shows the last counts.
        if (wantsAll || wanted.Contains("keyspace")) await session.Services.DatabaseSizes.RefreshAsync(session).ConfigureAwait(false);
        if (wantsDefault) wanted.UnionWith(Sections.Select(section => section.Name).Where(name => name != "Commandstats"));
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
            ("os", Environment.OSVersion),
            ("arch_bits", 8 * IntPtr.Size),
            ("process_id", Environment.ProcessId),
            ("run_id", RunId[..24] + node.Self.Value.ToString("x16", CultureInfo.InvariantCulture)),
            ("tcp_port", session.Client.Local.Port),
            ("uptime_in_seconds", (long)node.Uptime.TotalSeconds),
            ("uptime_in_days", node.Uptime.Days),
        ];
    }

    private static (string, object)[] Clients(RedisServer server) =>
    [
        ("connected_clients", server.ConnectionCount), ("maxclients", server.Settings.Connections),
        ("blocked_clients", server.Services.Waiters.Count),
    ];

    private static (string, object)[] Memory()
    {
        using var process = Process.GetCurrentProcess();
        var (used, peak) = (process.WorkingSet64, Math.Max(process.WorkingSet64, process.PeakWorkingSet64));
        return
        [
            ("used_memory", used),
            ("used_memory_human", Mebibytes(used)),
            ("used_memory_rss", used),
            ("used_memory_peak", peak),
            ("used_memory_peak_human", Mebibytes(peak)),
            ("total_system_memory", GC.GetGCMemoryInfo().TotalAvailableMemoryBytes),
            ("maxmemory", 0),
            ("maxmemory_policy", "noeviction"),
        ];

        static string Mebibytes(long bytes) => FormattableString.Invariant($"{bytes / (1024.0 * 1024):F2}M");
    }

    private static (string, object)[] Stats(RedisServer server) =>
    [
        ("total_connections_received", server.AcceptedCount),
        ("total_commands_processed", server.CommandCount),
        ("rejected_connections", server.Meters[Rejection.Connections]),
        ("total_net_input_bytes", server.Groups.Sum(group => group.Statistics.InputBytes)),
        ("total_net_output_bytes", server.Groups.Sum(group => group.Statistics.OutputBytes)),
        ("keyspace_hits", server.Services.Keys.Lookups.Hits),
        ("keyspace_misses", server.Services.Keys.Lookups.Misses),
        ("evicted_keys", 0),
        ("client_output_buffer_limit_disconnections", server.Meters[Rejection.Output]),
    ];

    private static (string, object)[] CommandStats(RedisServer server)
    {
        var lines = new List<(string, object)>();
        foreach (var command in CommandTable.All)
        {
            var all = server.Groups.Select(group => group.Statistics[command]).ToList();
            var (calls, rejected, failed) = (all.Sum(one => one.Calls), all.Sum(one => one.RejectedCalls), all.Sum(one => one.FailedCalls));
            if (calls + rejected == 0) continue;
            var time = all.Sum(one => one.Duration.TotalMicroseconds);
            var average = time / Math.Max(1, calls);
            lines.Add(($"cmdstat_{command.Name}", FormattableString.Invariant(
                $"calls={calls},usec={time:F0},usec_per_call={average:F2},rejected_calls={rejected},failed_calls={failed}")));
        }

        return [.. lines];
    }

    private static (string, object)[] Keyspace(RedisSession session) =>
    [
        .. session.Services.DatabaseSizes.Latest(session).Select(entry =>
            ($"db{entry.Database}", $"keys={entry.Size.Keys},expires={entry.Size.Expiring},avg_ttl={entry.Size.AverageTimeToLive}")),
    ];

    private static (string, object)[] Cpu()
    {
        var usage = Environment.CpuUsage;
        return [("used_cpu_sys", Seconds(usage.PrivilegedTime)), ("used_cpu_user", Seconds(usage.UserTime))];

        static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("F6", CultureInfo.InvariantCulture);
    }
}
