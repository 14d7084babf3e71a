using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Stages the declaration of a feed.</summary>
internal static class FeedStaging
{
    private static readonly RuleEdit ConsumerRule = new(RuleDeclaration.ForConsumers.PrefixBytes, RuleDeclaration.ForConsumers.Policy);

    /// <summary>The first feed also stages the rule that the locks and checkpoints of its consumers need.</summary>
    public static void Stage(HttpRequest request, byte[] prefix, NodeParts node, Ring ring)
    {
        var edit = new FeedEdit([.. prefix], RetentionOf(request)) { LimitBytes = NumberOf(request, "maxBytes") };
        var staged = node.RingChanges.Staged;
        staged.Add(ring.Document, edit, node.Peers.Features);
        var policy = ring.Conflicts.Of(ConsumerRule.Prefix.AsSpan());
        var isStaged = staged.All.OfType<RuleEdit>().Any(rule => rule.Prefix.SequenceEqual(ConsumerRule.Prefix));
        var hasRule = isStaged || policy == ConflictPolicy.Strong || ConflictPolicies.IsBecoming(policy);
        if (edit.Retention is not null && ring.Document.Feeds.IsEmpty && !hasRule)
            staged.Add(ring.Document, ConsumerRule, node.Peers.Features);
    }

    private static TimeSpan? RetentionOf(HttpRequest request) => request.Query["retention"] == "none"
        ? null
        : TimeSpan.FromSeconds(Math.Min(
            NumberOf(request, "retention") ?? throw new BadHttpInput("'retention' is missing."), Feed.MaximumRetention.TotalSeconds + 1));

    private static long? NumberOf(HttpRequest request, string name) => request.Query[name].ToString() switch
    {
        "" => null,
        var text when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) => number,
        var text => throw new BadHttpInput($"'{name}' is '{text}'; it must be a non-negative integer."),
    };
}
