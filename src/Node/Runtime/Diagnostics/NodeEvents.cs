using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Something that has happened in the cluster, as a node saw it.</summary>
/// <param name="At">When.</param>
/// <param name="Kind">What it is, for programs: a name that never changes.</param>
/// <param name="Text">What it is, for people.</param>
internal sealed record NodeEvent(DateTimeOffset At, string Kind, string Text);

/// <summary>The latest events that a node has seen since it started, in memory. Any thread.</summary>
internal sealed class NodeEvents
{
    private const int Limit = 100;

    /// <summary>What repeats within this time stands once, as it happened last. So an unstable link does not push everything else out.</summary>
    private static readonly TimeSpan Repetition = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _time;
    private ImmutableList<NodeEvent> _latest = [];

    /// <param name="node">The name of the node, whose start is the first event: of what was before, the list knows nothing.</param>
    /// <param name="time">The clock.</param>
    public NodeEvents(string node, TimeProvider time)
    {
        _time = time;
        Add("node-started", $"{node} started");
    }

    /// <summary>The events, the latest first.</summary>
    public ImmutableList<NodeEvent> Latest => Volatile.Read(ref _latest);

    public void Add(string kind, string text)
    {
        var happened = new NodeEvent(_time.GetUtcNow(), kind, text);
        ImmutableInterlocked.Update(ref _latest, latest =>
        {
            var others = latest.RemoveAll(known => known.Text == text && happened.At - known.At < Repetition);
            return (others.Count < Limit ? others : others.RemoveAt(Limit - 1)).Insert(0, happened);
        });
    }

    /// <summary>Adds what a new ring changes.</summary>
    public void Add(Ring before, Ring ring)
    {
        foreach (var member in ring.Members.Where(member => before.MemberOf(member.ReplicaId) is null))
            Add("member-joined", $"{member.Name} joined the ring");
        foreach (var member in before.Members.Where(member => ring.MemberOf(member.ReplicaId) is null))
            Add("member-left", $"{member.Name} left the ring");
        if (!before.IsMoving && ring.IsMoving) Add("moves-began", "Partition moves started");
        if (before.IsMoving && !ring.IsMoving) Add("moves-ended", "Partition moves finished");
        AddRuleChanges(before.Document.ConflictRules, ring.Document.ConflictRules);
    }

    private void AddRuleChanges(ImmutableArray<ConflictRule> before, ImmutableArray<ConflictRule> after)
    {
        foreach (var rule in before.Where(rule => PolicyIn(after, rule) is null))
            Add("rule-removed", $"Rule removed for {KeysOf(rule)}");
        foreach (var rule in after.Where(rule => PolicyIn(before, rule) != ConflictPolicies.NameOf(rule.Policy)))
        {
            if (ConflictPolicies.IsBecoming(rule.Policy)) Add("rule-pending", $"Rule pending for {KeysOf(rule)}: strong");
            else Add("rule-active", $"Rule in effect for {KeysOf(rule)}: {ConflictPolicies.NameOf(rule.Policy)}");
        }

        static string KeysOf(ConflictRule rule) => new RuleEdit(rule.Prefix, rule.Policy).Keys;

        static string? PolicyIn(ImmutableArray<ConflictRule> rules, ConflictRule rule) => rules
            .Where(other => other.Prefix.AsSpan().SequenceEqual(rule.Prefix.AsSpan()))
            .Select(other => ConflictPolicies.NameOf(other.Policy))
            .FirstOrDefault();
    }
}
