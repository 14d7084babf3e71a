using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Compares wanted declarations with those of a cluster. Pure.</summary>
/// <remarks>
/// A plan only adds rules, feeds and indexes, and raises the limits of feeds. Replacing anything is left to an operator. Plans for
/// different declarations therefore converge in any order, as they must while two versions of an application or of the settings run.
/// </remarks>
internal sealed class DeclarationPlan
{
    private readonly List<Declaration> _additions = [];
    private readonly List<UnmetDeclaration> _conflicts = [];

    /// <param name="wanted">Valid declarations.</param>
    /// <param name="rules">The committed rules, including those that are not yet in effect.</param>
    /// <param name="feeds">The feeds.</param>
    /// <param name="indexes">The indexes.</param>
    public DeclarationPlan(
        IEnumerable<Declaration> wanted, ImmutableArray<ConflictRule> rules, ImmutableArray<Feed> feeds, ImmutableArray<FieldIndex> indexes)
    {
        Wanted = WithImplied([.. wanted.Distinct()]);
        foreach (var rule in Wanted.OfType<RuleDeclaration>().OrderBy(rule => rule.Prefix.Length)) Compare(rule, rules);
        // A longer prefix must have its rule before a shorter one changes, or its keys would change too.
        _additions.Reverse();
        foreach (var feed in Wanted.OfType<FeedDeclaration>()) Compare(feed, feeds);
        foreach (var index in Wanted.OfType<IndexDeclaration>()) Compare(index, indexes);
    }

    /// <summary>The wanted declarations, and those that they imply.</summary>
    public ImmutableArray<Declaration> Wanted { get; }

    /// <summary>What to commit, in this order.</summary>
    public IReadOnlyList<Declaration> Additions => _additions;

    /// <summary>The declarations that would replace something.</summary>
    public IReadOnlyList<UnmetDeclaration> Conflicts => _conflicts;

    public bool IsSatisfied => _additions.Count == 0 && _conflicts.Count == 0;

    public static DeclarationPlan Of(IEnumerable<Declaration> wanted, RingDocument ring) =>
        new(wanted, ring.DeferredRules?.Rules ?? ring.ConflictRules, ring.Feeds, ring.Indexes);

    /// <summary>The policy that the keys with a prefix have once the rules are in effect.</summary>
    public static ConflictPolicy PolicyOf(ImmutableArray<ConflictRule> rules, ReadOnlySpan<byte> prefix)
    {
        ConflictRule? longest = null;
        foreach (var rule in rules)
        {
            if (prefix.StartsWith(rule.Prefix.AsSpan()) && (longest is null || rule.Prefix.Length > longest.Prefix.Length)) longest = rule;
        }

        return longest?.Policy > ConflictPolicy.Strong ? ConflictPolicy.Strong : longest?.Policy ?? ConflictPolicy.Siblings;
    }

    /// <summary>The additions and the conflicts.</summary>
    /// <param name="state">The state of the additions.</param>
    /// <param name="reason">Why they are not committed; empty if nobody has tried.</param>
    public ImmutableArray<UnmetDeclaration> Unmet(DeclarationState state = DeclarationState.Missing, string reason = "") =>
        [.. _additions.Select(addition => new UnmetDeclaration(addition, state, reason)), .. _conflicts];

    private static ImmutableArray<Declaration> WithImplied(ImmutableArray<Declaration> wanted) =>
        wanted.Any(declaration => declaration is FeedDeclaration)
        && wanted.All(declaration => declaration.Subject != RuleDeclaration.ForConsumers.Subject)
            ? wanted.Add(RuleDeclaration.ForConsumers)
            : wanted;

    /// <summary>Must be called for shorter prefixes first, because their additions change what a longer one inherits.</summary>
    private void Compare(RuleDeclaration rule, ImmutableArray<ConflictRule> rules)
    {
        var prefix = rule.PrefixBytes;
        var current = PolicyOf(rules, prefix.AsSpan());
        var hasOwnRule = rules.Any(other => other.Prefix.SequenceEqual(prefix));
        if (current != rule.Policy && (hasOwnRule || current == ConflictPolicy.Strong))
        {
            _conflicts.Add(new(rule, DeclarationState.Conflicting, $"The keys have the policy {RuleDeclaration.NameOf(current)}."));
            return;
        }

        var added = _additions.Cast<RuleDeclaration>().Select(other => new ConflictRule(other.PrefixBytes, other.Policy));
        if (current != rule.Policy || PolicyOf(rules.AddRange(added), prefix.AsSpan()) != rule.Policy) _additions.Add(rule);
    }

    private void Compare(FeedDeclaration wanted, ImmutableArray<Feed> feeds)
    {
        var prefix = wanted.PrefixBytes;
        var covering = feeds.Where(feed => feed.Covers(prefix.AsSpan()));
        if (covering.Any(feed => feed.Retention >= wanted.Retention && feed.LimitBytes >= (wanted.LimitBytes ?? 0))) return;
        var current = feeds.FirstOrDefault(feed => feed.Prefix.SequenceEqual(prefix));
        _additions.Add(wanted with
        {
            Retention = current?.Retention > wanted.Retention ? current.Retention : wanted.Retention,
            LimitBytes = current?.LimitBytes >= wanted.LimitBytes ? null : wanted.LimitBytes,
        });
    }

    private void Compare(IndexDeclaration wanted, ImmutableArray<FieldIndex> indexes)
    {
        const string Reason = "It has another prefix or path. Replacing it requires a rebuild, so prefer a new name.";
        if (indexes.FirstOrDefault(index => index.Name == wanted.Name) is not { } current) _additions.Add(wanted);
        else if (!current.Prefix.SequenceEqual(wanted.PrefixBytes) || !current.Path.Equals(wanted.Path))
            _conflicts.Add(new(wanted, DeclarationState.Conflicting, Reason));
    }
}
