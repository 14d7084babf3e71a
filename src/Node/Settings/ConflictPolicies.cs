using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Maps each key to its conflict policy, using a ring's rules. Immutable.</summary>
internal sealed class ConflictPolicies
{
    /// <summary>The number of rules is limited because every request searches them linearly.</summary>
    public const int MaximumRules = 256;

    /// <summary>The policy names used in settings, commands and responses.</summary>
    public static ImmutableArray<(string Name, ConflictPolicy Policy)> Names { get; } =
    [
        ("siblings", ConflictPolicy.Siblings),
        ("last-write-wins", ConflictPolicy.LastWriteWins),
        ("keep-concurrent", ConflictPolicy.KeepConcurrent),
        ("strong", ConflictPolicy.Strong),
    ];

    private readonly ImmutableArray<ConflictRule> _rules;

    /// <summary>The policies after a change that waits for transactions; null if there is none.</summary>
    private readonly ConflictPolicies? _deferred;

    /// <exception cref="InvalidDataException">The ring's rules are invalid.</exception>
    public ConflictPolicies(RingDocument ring)
        : this(ring.ConflictRules)
    {
        // The hidden keys of transactions stay strong after the last strong rule is removed.
        HasStrong |= ring.Features.Contains(NodeFeature.Transactions);
        _deferred = ring.DeferredRules is { } next ? new(ring with { ConflictRules = next.Rules, DeferredRules = null }) : null;
    }

    /// <exception cref="InvalidDataException">Two rules have the same prefix, or a rule has an unknown policy.</exception>
    public ConflictPolicies(ImmutableArray<ConflictRule> rules)
    {
        _rules = [.. rules.OrderByDescending(rule => rule.Prefix.Length)];
        HasBecoming = rules.Any(rule => IsBecoming(rule.Policy));
        HasStrong = rules.Any(rule => rule.Policy == ConflictPolicy.Strong);
        if (rules.Select(rule => Convert.ToHexString(rule.Prefix.AsSpan())).Distinct().Count() < rules.Length)
            throw new InvalidDataException("The ring has two conflict rules for the same prefix.");
        if (rules.FirstOrDefault(rule => !Enum.IsDefined(rule.Policy)) is { } unknown)
            throw new InvalidDataException($"The ring uses conflict policy {(int)unknown.Policy}, which this release does not support.");
    }

    /// <summary>True if some keys are strong.</summary>
    public bool HasStrong { get; }

    /// <summary>True if some keys are being converted to strong keys.</summary>
    public bool HasBecoming { get; }

    /// <summary>The names as text for error messages.</summary>
    public static string Choice => $"{string.Join(", ", Names.SkipLast(1).Select(named => named.Name))} or {Names[^1].Name}";

    /// <summary>Looks up a policy by name. "ordinary" is an alias for "siblings".</summary>
    public static bool TryParse(string name, out ConflictPolicy policy)
    {
        if (name == "ordinary") name = "siblings";
        var known = Names.Where(named => named.Name == name).Select(named => named.Policy).ToList();
        policy = known.FirstOrDefault();
        return known.Count > 0;
    }

    public static string NameOf(ConflictPolicy policy) =>
        IsBecoming(policy) ? "becoming-strong" : Names.First(named => named.Policy == policy).Name;

    /// <summary>True for the transitional policies used while ordinary keys are converted to strong keys.</summary>
    public static bool IsBecoming(ConflictPolicy policy) => policy is ConflictPolicy.BecomingStrong or ConflictPolicy.NearlyStrong;

    /// <summary>True if a key is strong. Skips the rule search if the ring has no strong keys.</summary>
    public bool IsStrong(ReadOnlySpan<byte> key) => HasStrong && Of(key) == ConflictPolicy.Strong;

    /// <summary>True if new transactions may use a key.</summary>
    public bool AllowsTransactions(ReadOnlySpan<byte> key) => IsStrong(key) && _deferred?.IsStrong(key) != false;

    /// <summary>For a key that is known to have been strong, true if this ring is from after that time.</summary>
    public bool HasBecomeOrdinary(ReadOnlySpan<byte> key) => !IsStrong(key) && !IsBecomingStrong(key);

    /// <summary>True if a key is being converted to a strong key.</summary>
    public bool IsBecomingStrong(ReadOnlySpan<byte> key) => HasBecoming && IsBecoming(Of(key));

    /// <summary>The policy of a key: the rule with the longest matching prefix decides.</summary>
    public ConflictPolicy Of(ReadOnlySpan<byte> key)
    {
        if (HasStrong && TransactionKeys.Contains(key)) return ConflictPolicy.Strong;
        foreach (var rule in _rules)
        {
            if (key.StartsWith(rule.Prefix.AsSpan())) return rule.Policy;
        }

        return ConflictPolicy.Siblings;
    }
}
