using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One ring change requested by an operator or a node. Several edits can be staged and committed together.</summary>
internal abstract record RingEdit
{
    /// <summary>A short human-readable description.</summary>
    public abstract string Text { get; }

    /// <summary>
    /// The description with replica IDs resolved to member names. The wording is part of the API, because <c>plan:clear?edit=</c> selects
    /// an edit by this text.
    /// </summary>
    public virtual string TextIn(Ring ring) => Text;
}

/// <summary>A node joins and gets its share of the partitions.</summary>
/// <param name="Card">The node.</param>
internal sealed record JoinEdit(MemberCard Card) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Card.Name} joins";
}

/// <summary>A member transfers all its data to the others and leaves.</summary>
/// <param name="Name">The member's name.</param>
internal sealed record LeaveEdit(string Name) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Name} leaves";
}

/// <summary>A member and its data are permanently lost. The remaining members create new replicas.</summary>
/// <param name="Name">The member's name.</param>
internal sealed record RemoveEdit(string Name) : RingEdit
{
    /// <summary>Selects the member if a successor may have the same name; null for the latest member with that name.</summary>
    public ReplicaId? Replica { get; init; }

    /// <inheritdoc/>
    public override string Text => $"{Name} is removed as lost";
}

/// <summary>A node takes over all partitions of a member.</summary>
/// <param name="Replica">The replica ID of the member that is replaced.</param>
/// <param name="Card">The new node. It may have the same name and address.</param>
/// <param name="IsLost">True if the member's data is lost; false if the new node can stream from it.</param>
internal sealed record ReplaceEdit(ReplicaId Replica, MemberCard Card, bool IsLost) : RingEdit
{
    /// <inheritdoc/>
    public override string Text =>
        $"{Card.Name} ({new ReplicaId(Card.Replica)}) takes the place of {Replica}{(IsLost ? ", which is lost" : "")}";

    /// <inheritdoc/>
    public override string TextIn(Ring ring)
    {
        var before = ring.NameOf(Replica);
        return $"{Card.Name} takes the place of {(before == Card.Name ? "the old one" : before)}{(IsLost ? ", which is lost" : "")}";
    }
}

/// <summary>Changes the weight of a member.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="Weight">The new weight; at least 1.</param>
internal sealed record WeightEdit(string Name, int Weight) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Name} gets the weight {Weight}";
}

/// <summary>Changes the data center and the rack of a member.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="DataCenter">Its data center.</param>
/// <param name="Rack">Its rack.</param>
internal sealed record PlaceEdit(string Name, string DataCenter, string Rack) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Name} is in rack '{Rack}' of data center '{DataCenter}'";
}

/// <summary>Changes and pins the number of partitions, or lets it grow automatically (<see cref="PartitionGrowth"/>).</summary>
/// <param name="Partitions">A power of two, or null for automatic growth. Null and the current count cancel an unfinished merge.</param>
internal sealed record PartitionsEdit(int? Partitions) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => Partitions is null ? "the partition count grows automatically" : $"there are {Partitions} partitions";
}

/// <summary>Moves partitions so that each node shares them with few others (<see cref="CellMode.Regroup"/>).</summary>
internal sealed record RegroupEdit : RingEdit
{
    /// <inheritdoc/>
    public override string Text => "the nodes are regrouped into small cells";
}

/// <summary>Changes the number of replicas. W and R change with it, so that reads still see all acknowledged writes.</summary>
/// <param name="Everywhere">
/// N for each data center that is not in <see cref="ByDataCenter"/>, or null to keep their current counts.
/// </param>
internal sealed record ReplicasEdit(int? Everywhere) : RingEdit
{
    /// <summary>N by data center name; 0 for a data center whose nodes are all leaving or have left.</summary>
    public ImmutableSortedDictionary<string, int> ByDataCenter { get; init; } = ImmutableSortedDictionary<string, int>.Empty;

    /// <inheritdoc/>
    public override string Text =>
        "each key has " + string.Join(", ", ByDataCenter.Select(requested => Copies(requested.Value, $" in {requested.Key}"))
            .Concat(Everywhere is { } replicas ? [Copies(replicas, ByDataCenter.IsEmpty ? "" : " elsewhere")] : []));

    /// <summary>
    /// Parses counts ("3") and per-data-center counts ("east=3"). Throws <see cref="FormatException"/> for anything else.
    /// </summary>
    public static ReplicasEdit Parse(IEnumerable<string> requested)
    {
        var edit = new ReplicasEdit(Everywhere: null);
        foreach (var text in requested)
        {
            var at = text.LastIndexOf('=');
            if (!int.TryParse(text.AsSpan(at + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var replicas) || at == 0)
                throw new FormatException($"'{text}' is not a replica count. Use a number, or a data center and a number, as in 'east=3'.");
            edit = at < 0
                ? edit with { Everywhere = replicas }
                : edit with { ByDataCenter = edit.ByDataCenter.SetItem(text[..at], replicas) };
        }

        return edit;
    }

    private static string Copies(int count, string where) =>
        string.Create(CultureInfo.InvariantCulture, $"{count} {(count == 1 ? "copy" : "copies")}{where}");
}

/// <summary>Changes how conflicts are resolved for the keys with a prefix. Nothing moves.</summary>
/// <param name="Prefix">The prefix; empty for all keys.</param>
/// <param name="Policy">The new policy, or null to remove the rule so that the next shorter prefix applies.</param>
internal sealed record RuleEdit(ImmutableArray<byte> Prefix, ConflictPolicy? Policy) : RingEdit
{
    /// <summary>A description of the keys that the rule applies to.</summary>
    public string Keys =>
        Prefix.IsEmpty ? "all keys without a rule of their own" : $"keys that begin with '{Encoding.UTF8.GetString(Prefix.AsSpan())}'";

    /// <inheritdoc/>
    public override string Text => Policy is { } policy ? $"{Keys}: {ConflictPolicies.NameOf(policy)}" : $"{Keys}: no rule";
}

/// <summary>Changes the address of a member. Nothing moves.</summary>
/// <param name="Replica">The member's replica ID.</param>
/// <param name="Host">The advertised host.</param>
/// <param name="Port">The advertised port.</param>
internal sealed record AddressEdit(ReplicaId Replica, string Host, int Port) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Replica} has address {Host}:{Port}";
}

/// <summary>A ring change was rejected. The message gives the cause and the next step.</summary>
internal sealed class RingChangeException : Exception
{
    /// <summary>Creates the exception with a message.</summary>
    public RingChangeException(string message)
        : base(message)
    {
    }

    /// <summary>
    /// True if the edits may be a partial data center retirement, which takes several edits. They can be staged but not yet committed.
    /// </summary>
    public bool IsIncomplete { get; init; }
}
