using System.Collections.Frozen;

namespace AkkaKv.Node;

/// <summary>The Redis commands that AkkaKv does not have. Their error says so, instead of suggesting a misspelled name.</summary>
internal static class UnsupportedCommands
{
    private const string DataTypes = "It stores strings, hashes, lists, sets, sorted sets and streams.";

    private static readonly FrozenDictionary<string, string> _reasons = new (string Reason, string Names)[]
    {
        ("Use XACK and XDEL.", "xackdel xdelex"),
        ($"AkkaKv has no geospatial indexes. {DataTypes}",
            "geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore"),
        ($"AkkaKv has no HyperLogLogs. {DataTypes}", "pfadd pfcount pfdebug pfmerge pfselftest"),
        ("A hash expires as a whole. Use EXPIRE, or store the field as its own key.",
            "hexpire hexpireat hexpiretime hpersist hpexpire hpexpireat hpexpiretime hpttl httl"),
        ("A database is a key prefix, which cannot be swapped. Use MOVE or RENAME for single keys.", "swapdb"),
        ("AkkaKv has no functions. Use EVAL.", "fcall fcall_ro function"),
        ("AkkaKv has no modules.", "module"),
        ("AkkaKv does not use the RDB format. Use 'akkakv import --redis' or 'akkakv export'.", "dump migrate restore restore-asking"),
        ("AkkaKv replicates and fails over by itself. Use 'akkakv status' to see the nodes.",
            "failover psync replconf replicaof slaveof sync"),
        ("AkkaKv makes each write durable before it replies. Use 'akkakv backup' for a snapshot.", "bgrewriteaof bgsave lastsave save"),
        ("Use the akkakv command and the metrics to manage a node.", "debug latency monitor shutdown"),
    }.SelectMany(group => group.Names.Split(' '), (group, name) => KeyValuePair.Create(name, group.Reason))
        .ToFrozenDictionary(StringComparer.OrdinalIgnoreCase);

    /// <summary>The error for a command; null if Redis does not know it either.</summary>
    public static RespValue? ErrorFor(string name) => _reasons.TryGetValue(name, out var reason)
        ? RespValue.Unsupported($"ERR The command '{name.ToLowerInvariant()}' is not supported. {reason}")
        : null;
}
