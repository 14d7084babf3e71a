using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A cluster event, as observed by one node.</summary>
/// <param name="At">When the node observed the event.</param>
/// <param name="Kind">A stable, machine-readable identifier.</param>
/// <param name="Text">A human-readable description.</param>
internal sealed record NodeEvent(DateTimeOffset At, string Kind, string Text);

/// <summary>An in-memory list of the most recent events since the node started. Thread-safe.</summary>
internal sealed class NodeEvents
{
    private const int Limit = 100;

    /// <summary>An event replaces an identical one within this window, so that a flapping link does not evict all other events.</summary>
    private static readonly TimeSpan DuplicateWindow = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _time;
    private ImmutableList<NodeEvent> _latest = [];

    /// <param name="node">The node's name. The first event is the node's start, which marks where the history begins.</param>
    /// <param name="time">The clock.</param>
    public NodeEvents(string node, TimeProvider time)
    {
        _time = time;
        Add("node-started", $"{node} started");
    }

    /// <summary>The events, newest first.</summary>
    public ImmutableList<NodeEvent> Latest => Volatile.Read(ref _latest);

    public void Add(string kind, string text)
    {
        var happened = new NodeEvent(_time.GetUtcNow(), kind, text);
        ImmutableInterlocked.Update(ref _latest, latest =>
        {
            var others = latest.RemoveAll(known => known.Text == text && happened.At - known.At < DuplicateWindow);
            return (others.Count < Limit ? others : others.RemoveAt(Limit - 1)).Insert(0, happened);
        });
    }

    /// <summary>Adds an event for each difference between two rings.</summary>
    public void Add(Ring before, Ring ring)
    {
        foreach (var member in ring.Members.Where(member => before.MemberOf(member.ReplicaId) is null))
            Add("member-joined", $"{member.Name} joined the ring");
        foreach (var member in before.Members.Where(member => ring.MemberOf(member.ReplicaId) is null))
            Add("member-left", $"{member.Name} left the ring");
        if (!before.IsMoving && ring.IsMoving) Add("moves-began", "Partition moves started");
        if (before.IsMoving && !ring.IsMoving) Add("moves-ended", "Partition moves finished");
        var (oldCount, newCount) = (before.Document.Partitions.Length, ring.Document.Partitions.Length);
        if (newCount > oldCount) Add("partitions-split", $"The {oldCount} partitions were split into {newCount}");
        if (newCount < oldCount) Add("partitions-merged", $"The {oldCount} partitions were merged into {newCount}");
        if (ring.Document.Version > before.Document.Version)
            Add("upgrade-finalized", $"The upgrade to version {ClusterVersions.NameOf(ring.Document.Version)} was finalized");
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
