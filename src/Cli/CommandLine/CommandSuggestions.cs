namespace AkkaKv.Cli;

/// <summary>The commands and options of redis-cli, etcdctl and riak-admin, mapped to their AkkaKv equivalents.</summary>
internal static class CommandSuggestions
{
    /// <summary>Indexed by command path, with dots between subcommands.</summary>
    private static readonly Dictionary<string, string> Commands = Table(
        ("put KEY VALUE", "set write store mset"),
        ("put KEY VALUE --if-absent", "setnx create"),
        ("add KEY N", "incr incrby decr decrby"),
        ("put KEY VALUE --if-version VERSION", "append txn"),
        ("put KEY VALUE --ttl 60s", "setex psetex expire pexpire"),
        ("get KEY", "mget read cat exists"),
        ("get KEY --json", "ttl pttl"),
        ("delete KEY", "del rm remove unlink"),
        ("list PREFIX", "keys ls scan dbsize"),
        ("export", "backup dump save bgsave snapshot"),
        ("import FILE", "restore load"),
        ("status", "info diag endpoint member members member-status stat"),
        ("ready", "ping health"),
        ("ring", "ring-status slots"),
        ("explain KEY", "where keyslot object"),
        ("node --config FILE", "start run serve server console daemon"),
        ("cluster moves", "transfers handoff"),
        ("cluster show", "cluster.nodes cluster.members cluster.list cluster.info cluster.member"),
        ("cluster join NODE", "cluster.add cluster.meet"),
        ("cluster remove NODE", "cluster.forget cluster.delete cluster.force-remove"),
        ("cluster replace NODE WITH", "cluster.force-replace cluster.failover"),
        ("cluster weight NODE WEIGHT", "cluster.reweight"));

    /// <summary>Indexed by option name, without dashes.</summary>
    private static readonly Dictionary<string, string> Options = Table(
        ("--server", "endpoints endpoint host hostname h url addr address servers u port p"),
        ("--ttl", "ex px expire expires lease"),
        ("--if-absent", "nx"),
        ("--json", "write-out output o"),
        ("--ca", "cacert cafile"),
        ("--version", "v V"));

    /// <param name="path">The parent command, such as <c>cluster</c>; empty at the top level.</param>
    /// <param name="typed">The unknown command.</param>
    public static string? CommandFor(string path, string typed) =>
        Commands.GetValueOrDefault(path.Length == 0 ? typed.ToLowerInvariant() : $"{path}.{typed.ToLowerInvariant()}");

    public static string? OptionFor(string typed) => Options.GetValueOrDefault(typed.TrimStart('-'));

    private static Dictionary<string, string> Table(params (string Ours, string Theirs)[] rows) => rows
        .SelectMany(row => row.Theirs.Split(' ').Select(theirs => (theirs, row.Ours)))
        .ToDictionary(row => row.theirs, row => row.Ours, StringComparer.Ordinal);
}
