using System.Globalization;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Where a cluster keeps its Redis databases, and what it accepts there.</summary>
internal sealed record RedisTarget
{
    /// <summary>The number of databases that SELECT accepts.</summary>
    private const int Databases = 16;

    private const int DefaultValueBytes = 1024 * 1024;

    public string PrefixPattern { get; init; } = "redis/{db}/";

    public int ValueBytesLimit { get; init; } = DefaultValueBytes;

    /// <summary>The cluster's consistency rules; null if they cannot be read.</summary>
    public IReadOnlyList<RuleInfo>? Rules { get; init; }

    /// <summary>Reads a node's settings and rules. A user who may only write keys cannot read them, and gets the defaults.</summary>
    /// <exception cref="CliException">No server responded.</exception>
    public static async Task<RedisTarget> ReadAsync(KvClient cluster, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var config = await cluster.SendAsync(KvRequest.Admin("config"), timeout, cancellationToken);
        var rules = await cluster.SendAsync(KvRequest.Admin("rules"), timeout, cancellationToken);
        var settings = config.IsSuccess ? AdminQuery.Read<ConfigResponse>(config).Settings : [];
        var target = new RedisTarget { Rules = rules.IsSuccess ? AdminQuery.Read<RulesResponse>(rules).Rules : null };
        return target with
        {
            PrefixPattern = ValueOf("akkakv.redis.prefix") ?? target.PrefixPattern,
            ValueBytesLimit = Quantity.TryBytes(ValueOf("akkakv.limits.value-bytes") ?? "", out var bytes)
                ? (int)Math.Min(bytes, DefaultValueBytes)
                : DefaultValueBytes,
        };

        string? ValueOf(string key) => settings.FirstOrDefault(setting => setting.Key == key)?.Value;
    }

    public string NameOf(int database) =>
        PrefixPattern.Replace("{db}", database.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal);

    public byte[] PrefixOf(int database) => Encoding.UTF8.GetBytes(NameOf(database));

    /// <summary>Describes what would keep Redis clients from using the imported keys.</summary>
    public IEnumerable<string> WarningsFor(IReadOnlyList<int> databases, CommandText commands)
    {
        foreach (var database in databases.Where(database => database >= Databases))
            yield return $"Redis clients can select only databases 0 to {Databases - 1}. Other clients can read {NameOf(database)}.";
        if (Rules is null)
        {
            yield return "The cluster's settings and rules cannot be read without --token or an administrator's login. "
                + $"The import assumes the default akkakv.redis.prefix. Check that it is strong: {commands.Of("cluster", "rules")}";
            yield break;
        }

        foreach (var group in databases.Where(database => !IsStrong(database)).GroupBy(RulePrefixOf))
        {
            yield return $"The keys under {string.Join(", ", group.Select(NameOf))} are not strong, which most Redis commands require. "
                + $"To make them strong: {commands.Of("cluster", "rule", group.Key, "strong")} && {commands.Of("cluster", "commit")}";
        }
    }

    private bool IsStrong(int database) => RuleOf(database)?.Policy is "strong" or "becoming-strong";

    private RuleInfo? RuleOf(int database) => Rules!
        .Where(rule => rule.Prefix is { } prefix && NameOf(database).StartsWith(prefix, StringComparison.Ordinal))
        .MaxBy(rule => rule.Prefix!.Length);

    /// <summary>The longest prefix applies, so an existing rule for the database itself must be replaced.</summary>
    private string RulePrefixOf(int database) =>
        new[] { RedisRulePrefix.Of(NameOf, database), RuleOf(database)?.Prefix ?? "" }.MaxBy(prefix => prefix.Length)!;
}
