using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary><c>CONFIG GET</c>: the Redis settings that clients ask for, with the values that describe how a node behaves.</summary>
internal static class ConfigCommand
{
    /// <summary>Bounds the time that one command spends on matching.</summary>
    private const long MatchSteps = 1_000_000;

    private static readonly Subcommands _subcommands = new(
        "CONFIG", new Subcommand("get", -3, "<pattern> ...", "Returns the settings whose names match a pattern.", Get))
    {
        Unsupported = ["resetstat", "rewrite", "set"],
        Advice = "A node reads its settings only at startup, and most Redis settings have no equivalent. Run `akkakv config` to list them.",
    };

    private static readonly RespValue _noNotifications = RespValue.Unsupported(
        "ERR The command 'config|set' is not supported. AkkaKv has no keyspace notifications. Use `akkakv watch` or a client's watch.");

    public static RespValue Run(RedisSession session, CommandArguments arguments) =>
        SetsNotifications(arguments) ? _noNotifications : _subcommands.Run(session, arguments);

    private static bool SetsNotifications(CommandArguments arguments)
    {
        if (!arguments.Is(1, "SET"u8)) return false;
        for (var name = 2; name < arguments.Count; name += 2)
        {
            if (arguments.Is(name, "NOTIFY-KEYSPACE-EVENTS"u8)) return true;
        }

        return false;
    }

    private static RespValue Get(RedisSession session, CommandArguments arguments)
    {
        var (found, steps) = (new List<RespValue>(), MatchSteps);
        foreach (var (name, value) in SettingsOf(session))
        {
            var text = Encoding.ASCII.GetBytes(name);
            var index = 2;
            while (index < arguments.Count && --steps >= 0 && !Glob.IsMatch(arguments[index].Span, text, ref steps, true)) index++;
            if (steps < 0) return RespValue.Error("ERR The patterns are too complex.");
            if (index < arguments.Count)
                found.AddRange(RespValue.Bulk(text), RespValue.Bulk(Convert.ToString(value, CultureInfo.InvariantCulture)!));
        }

        return RespValue.Map([.. found]);
    }

    private static (string Name, object Value)[] SettingsOf(RedisSession session) =>
    [
        ("appendfsync", "always"),
        ("appendonly", "yes"),
        ("client-query-buffer-limit", session.Services.Server.Settings.CommandBytes),
        ("cluster-enabled", "no"),
        ("databases", session.Services.Prefixes.Count),
        ("maxclients", session.Services.Server.Settings.Connections),
        ("maxmemory", 0),
        ("maxmemory-policy", "noeviction"),
        ("notify-keyspace-events", ""),
        ("port", session.Client.Local.Port),
        ("proto-max-bulk-len", session.Services.Cluster.ValueBytesLimit),
        ("replica-read-only", "yes"),
        ("save", ""),
        ("slave-read-only", "yes"),
        ("tcp-keepalive", RedisListener.KeepAliveSeconds),
        ("timeout", 0),
    ];
}
