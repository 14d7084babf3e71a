using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>The rules, feeds and indexes of an in-memory cluster. They take effect immediately. Thread-safe.</summary>
/// <param name="firstRules">The rules of the new cluster, which take precedence over the <see cref="DefaultRules"/>.</param>
internal sealed class MemoryDeclarations(IEnumerable<RuleDeclaration> firstRules)
{
    private readonly Lock _gate = new();
    private ImmutableArray<ConflictRule> _rules = DefaultRules.AddTo([.. firstRules.Select(rule => rule.ToRule())]);
    private ImmutableArray<Feed> _feeds = [];

    /// <summary>False until the first declaration. Until then, locks and counters work on every key.</summary>
    public bool AreEnforced { get; private set; }

    public ImmutableArray<FieldIndex> Indexes { get; private set; } = [];

    public ConflictPolicy PolicyOf(ReadOnlyMemory<byte> key) => DeclarationPlan.PolicyOf(_rules, key.Span);

    public ClientReply Handle(Declare request, bool hasMajority)
    {
        lock (_gate)
        {
            AreEnforced = true;
            var plan = new DeclarationPlan(request.Declarations, _rules, _feeds, Indexes);
            if (plan.IsSatisfied || request.IsCheckOnly || plan.Conflicts.Count > 0) return new Declared(plan.Unmet());
            if (!hasMajority) return new Declared(plan.Unmet(reason: "This side of the partition has no majority."));
            foreach (var addition in plan.Additions) Add(addition);
            return new Declared([]);
        }
    }

    private void Add(Declaration declaration)
    {
        var prefix = declaration.PrefixBytes;
        switch (declaration)
        {
            case RuleDeclaration rule:
                _rules = _rules.Add(rule.ToRule());
                break;
            case FeedDeclaration feed:
                var current = _feeds.FirstOrDefault(other => other.Prefix.SequenceEqual(prefix));
                var limit = feed.LimitBytes ?? current?.LimitBytes ?? Feed.DefaultLimitBytes;
                _feeds = _feeds.RemoveAll(other => ReferenceEquals(other, current)).Add(new Feed(0, prefix, feed.Retention, limit));
                break;
            case IndexDeclaration index:
                Indexes = Indexes.Add(new FieldIndex(Indexes.Length + 1, index.Name, prefix, index.Path));
                break;
        }
    }
}
