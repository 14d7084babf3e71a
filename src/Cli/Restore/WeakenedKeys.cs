using System.Collections.Immutable;
using System.Text;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>The keys that are strong in a backup, but that the cluster's own rules keep ordinary after the restore. Pure.</summary>
internal sealed class WeakenedKeys
{
    private readonly List<Rule> _backup;
    private readonly List<Rule> _cluster;

    /// <param name="backup">The backup's rules.</param>
    /// <param name="cluster">The cluster's rules once the restore has begun; null if the node does not report them.</param>
    /// <param name="prefix">The prefix of the restore.</param>
    public WeakenedKeys(ImmutableArray<ConflictRule> backup, IReadOnlyList<RuleInfo>? cluster, byte[] prefix)
    {
        _backup = LongestFirst(backup.Select(rule => new Rule([.. rule.Prefix], rule.Policy >= ConflictPolicy.Strong)));
        _cluster = cluster is null ? _backup : LongestFirst(cluster.Select(ToRule));
        Prefixes = [.. _cluster.Select(rule => rule.Prefix).Where(own => own.AsSpan().StartsWith(prefix) && Contains(own))];
    }

    /// <summary>The prefixes of the rules that cause this.</summary>
    public IReadOnlyList<byte[]> Prefixes { get; }

    public IEnumerable<string> Warnings => Prefixes.Select(prefix =>
        $"The keys that begin with '{Encoding.UTF8.GetString(prefix)}' are strong in the backup, but ordinary in this cluster. "
        + "Counters, locks and transactions cannot use them until you make the prefix strong.");

    public bool Contains(ReadOnlySpan<byte> key) => IsStrong(_backup, key) && !IsStrong(_cluster, key);

    /// <summary>The error for a backup that has collections among these keys.</summary>
    public CliException Refusal(long collections)
    {
        var prefixes = string.Join(" or ", Prefixes.Select(prefix => $"'{Encoding.UTF8.GetString(prefix)}'"));
        return new CliException(
            ExitCode.Failed,
            $"Redis collections need strong keys, but the backup has {collections:N0} under {prefixes}, where this cluster's keys are "
            + "ordinary. Nothing was restored.",
            "Run `akkakv cluster rule PREFIX strong` and `akkakv cluster commit` first, or restore other keys with --prefix.",
            "RestoreRefused");
    }

    private static Rule ToRule(RuleInfo rule) => new(
        rule.Prefix64 is { } encoded ? Convert.FromBase64String(encoded) : Encoding.UTF8.GetBytes(rule.Prefix ?? ""),
        rule.Policy is "strong" or "becoming-strong");

    private static List<Rule> LongestFirst(IEnumerable<Rule> rules) => [.. rules.OrderByDescending(rule => rule.Prefix.Length)];

    private static bool IsStrong(List<Rule> rules, ReadOnlySpan<byte> key)
    {
        foreach (var rule in rules)
        {
            if (key.StartsWith(rule.Prefix)) return rule.IsStrong;
        }

        return false;
    }

    /// <summary>A rule that is becoming strong counts as strong.</summary>
    private sealed record Rule(byte[] Prefix, bool IsStrong);
}
