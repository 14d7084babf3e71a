using System.Collections.Immutable;
using System.Text;
using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>A rule, feed or index that an application or a node's settings require.</summary>
/// <param name="Prefix">The prefix; empty for all keys.</param>
internal abstract record Declaration(string Prefix)
{
    /// <summary>The limits of rules, feeds and indexes together.</summary>
    public const int MaximumCount = 256 + Feed.MaximumCount + FieldIndex.MaximumCount;

    public ImmutableArray<byte> PrefixBytes => [.. Encoding.UTF8.GetBytes(Prefix)];

    /// <summary>A noun phrase that identifies the declaration. A cluster has at most one declaration for each subject.</summary>
    public abstract string Subject { get; }

    /// <summary>The CLI command that stages the declaration, quoted for this platform's shell.</summary>
    public string Command
    {
        get
        {
            // The CLI could mistake such a prefix for an option.
            string[] words = Prefix.StartsWith('-') ? [Verb, .. Options, "--", .. Arguments] : [Verb, .. Arguments, .. Options];
            return $"akkakv cluster {string.Join(' ', words.Select(ShellQuoting.ForThisPlatform))}";
        }
    }

    protected abstract string Verb { get; }

    protected abstract string[] Arguments { get; }

    protected virtual string[] Options => [];

    /// <summary>Returns the first problem of a list as a sentence, or null.</summary>
    public static string? Validate(IReadOnlyCollection<Declaration> declarations)
    {
        if (declarations.Count > MaximumCount) return $"There are more than {MaximumCount} declarations.";
        if (declarations.Select(declaration => declaration.Validate()).OfType<string>().FirstOrDefault() is { } problem) return problem;
        var repeated = declarations.Distinct().GroupBy(declaration => declaration.Subject).FirstOrDefault(group => group.Count() > 1);
        return repeated is null ? null : $"There are different declarations of {repeated.Key}.";
    }

    /// <summary>Returns the problem as a sentence, or null.</summary>
    public virtual string? Validate() =>
        PrefixBytes.Length > KeyLimits.MaximumBytes ? $"A prefix is limited to {KeyLimits.MaximumBytes} bytes." : null;
}

/// <summary>Requires that the keys with a prefix have a conflict policy, unless a longer prefix has another.</summary>
internal sealed record RuleDeclaration(string Prefix, ConflictPolicy Policy) : Declaration(Prefix)
{
    /// <summary>The locks and checkpoints of feed consumers need this rule.</summary>
    public static RuleDeclaration ForConsumers { get; } = new(ConsumerKeys.Prefix, ConflictPolicy.Strong);

    public override string Subject => $"the rule for '{Prefix}'";

    protected override string Verb => "rule";

    protected override string[] Arguments => [Prefix, NameOf(Policy)];

    public static string NameOf(ConflictPolicy policy) => JsonNamingPolicy.KebabCaseLower.ConvertName(policy.ToString());

    public ConflictRule ToRule() => new(PrefixBytes, Policy);

    public override string? Validate() =>
        Policy is >= ConflictPolicy.Siblings and <= ConflictPolicy.Strong ? base.Validate() : "The policy of a rule is invalid.";
}

/// <summary>Requires that the changes to a prefix are kept for at least some time.</summary>
/// <param name="Prefix">The prefix; empty for all keys.</param>
/// <param name="Retention">The minimum retention, in whole seconds.</param>
/// <param name="LimitBytes">The minimum size limit on each member; null for any.</param>
internal sealed record FeedDeclaration(string Prefix, TimeSpan Retention, long? LimitBytes) : Declaration(Prefix)
{
    /// <summary>The CLI accepts sizes of up to six digits.</summary>
    private const long MaximumLimitBytes = 999_999L << 30;

    public override string Subject => $"the feed of '{Prefix}'";

    protected override string Verb => "feed";

    protected override string[] Arguments => [Prefix, RetentionText];

    protected override string[] Options => LimitBytes is { } bytes ? ["--max-size", SizeText(bytes)] : [];

    private string RetentionText => (long)Math.Ceiling(Retention.TotalSeconds) switch
    {
        var seconds when seconds % 3_600 == 0 => $"{seconds / 3_600}h",
        var seconds when seconds % 60 == 0 => $"{seconds / 60}m",
        var seconds => $"{seconds}s",
    };

    public override string? Validate()
    {
        if (Retention < Feed.MinimumRetention || Retention > Feed.MaximumRetention || Retention.Ticks % TimeSpan.TicksPerSecond != 0)
            return "The retention of a feed must be a whole number of seconds, from 1 second to 365 days.";
        return LimitBytes is < Feed.MinimumLimitBytes or > MaximumLimitBytes
            ? "The size limit of a feed must be from 1 MiB to 999,999 GiB."
            : base.Validate();
    }

    /// <summary>Rounds up, so that the command satisfies the declaration.</summary>
    private static string SizeText(long bytes)
    {
        var mebibytes = (bytes + (1 << 20) - 1) >> 20;
        return mebibytes % 1_024 == 0 || mebibytes > 999_999 ? $"{(mebibytes + 1_023) / 1_024}GiB" : $"{mebibytes}MiB";
    }
}

/// <summary>Requires an index with exactly this name, prefix and path.</summary>
internal sealed record IndexDeclaration(string Name, string Prefix, FieldPath Path) : Declaration(Prefix)
{
    public const string NameRequirement = "An index name has 1 to 64 letters, digits, dots, hyphens and underscores, such as by-user.";

    public override string Subject => $"the index {Name}";

    protected override string Verb => "index";

    protected override string[] Arguments => [Name, Prefix, Path.ToString()];

    public override string? Validate() => FieldIndex.IsValidName(Name) ? base.Validate() : NameRequirement;
}
