using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Turns the additions of a <see cref="DeclarationPlan"/> into the edits that the CLI would stage. Pure.</summary>
internal static class DeclarationEdits
{
    public static RingEdit Of(Declaration declaration) => declaration switch
    {
        RuleDeclaration rule => new RuleEdit(rule.PrefixBytes, rule.Policy),
        FeedDeclaration feed => new FeedEdit(feed.PrefixBytes, feed.Retention) { LimitBytes = feed.LimitBytes },
        IndexDeclaration index => new IndexEdit(index.Name, index.PrefixBytes, index.Path),
        _ => throw new ArgumentException($"{declaration.GetType().Name} is not a known declaration.", nameof(declaration)),
    };

    /// <summary>The next ring, with all missing declarations; null if there are none, or if any declaration conflicts.</summary>
    /// <exception cref="RingChangeException">The ring does not allow one of them.</exception>
    public static RingDocument? AddAll(RingDocument ring, IEnumerable<Declaration> wanted) =>
        DeclarationPlan.Of(wanted, ring) is { Additions.Count: > 0, Conflicts.Count: 0 } plan ? Add(ring, plan.Additions) : null;

    /// <summary>The next ring, with the missing declarations that the ring allows; null if there are none.</summary>
    public static RingDocument? AddAllowed(RingDocument ring, IEnumerable<Declaration> wanted)
    {
        List<Declaration> allowed = [];
        foreach (var addition in DeclarationPlan.Of(wanted, ring).Additions)
        {
            if (RefusalOf(ring, [.. allowed, addition]) is null) allowed.Add(addition);
        }

        return allowed.Count > 0 ? Add(ring, allowed) : null;
    }

    /// <summary>Why the ring does not allow these additions; null if it does.</summary>
    public static string? RefusalOf(RingDocument ring, IEnumerable<Declaration> additions)
    {
        try
        {
            _ = additions.Select(Of).Aggregate(ring, Apply);
            return null;
        }
        catch (RingChangeException refusal)
        {
            return refusal.Message;
        }
    }

    /// <summary>Adds the feeds and indexes that a first ring allows. Its rules come from <see cref="ConflictRuleSettings"/>.</summary>
    public static RingDocument AddToFirst(RingDocument ring, IEnumerable<Declaration> wanted) =>
        DeclarationPlan.Of(wanted, ring).Additions.Where(addition => addition is not RuleDeclaration)
            .Aggregate(ring, (before, addition) => RefusalOf(before, [addition]) is null ? Apply(before, Of(addition)) : before);

    private static RingDocument Add(RingDocument ring, IEnumerable<Declaration> additions) =>
        RingChange.Apply(ring, [.. additions.Select(Of)]);

    private static RingDocument Apply(RingDocument ring, RingEdit edit) => edit switch
    {
        RuleEdit rule => RuleChange.Apply(ring, rule),
        FeedEdit feed => feed.ApplyTo(ring),
        _ => ((IndexEdit)edit).ApplyTo(ring),
    };
}
