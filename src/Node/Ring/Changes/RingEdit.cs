using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One change that an operator, or a node itself, requests of the ring. Several edits can be staged and committed together.
/// </summary>
internal abstract record RingEdit
{
    /// <summary>A short description for people.</summary>
    public abstract string Text { get; }

    /// <summary>The same with the names that members have in a ring.</summary>
    public virtual string TextIn(Ring ring) => Text;
}

/// <summary>A node joins and gets its share of the partitions.</summary>
/// <param name="Card">The node.</param>
internal sealed record JoinEdit(MemberCard Card) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Card.Name} joins";
}

/// <summary>A member hands all its data to the others and leaves.</summary>
/// <param name="Name">The member's name.</param>
internal sealed record LeaveEdit(string Name) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Name} leaves";
}

/// <summary>A member is lost with all its data. The others create new copies.</summary>
/// <param name="Name">The member's name.</param>
internal sealed record RemoveEdit(string Name) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Name} is removed as lost";
}

/// <summary>A node takes over all partitions of a member.</summary>
/// <param name="Replica">The replica id of the member that is replaced.</param>
/// <param name="Card">The new node. It may have the same name and address.</param>
/// <param name="IsLost">True if the member is lost with all its data; false if the new node can pull from it.</param>
internal sealed record ReplaceEdit(ReplicaId Replica, MemberCard Card, bool IsLost) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Card.Name} ({new ReplicaId(Card.Replica)}) takes the place of {Replica}{(IsLost ? ", which is lost" : "")}";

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

/// <summary>Changes the data centre and the rack of a member.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="DataCenter">Its data centre.</param>
/// <param name="Rack">Its rack.</param>
internal sealed record PlaceEdit(string Name, string DataCenter, string Rack) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Name} is in rack '{Rack}' of data centre '{DataCenter}'";
}

/// <summary>Changes the number of partitions.</summary>
/// <param name="Partitions">A power of two. The present number cancels joins that have not finished.</param>
internal sealed record PartitionsEdit(int Partitions) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"there are {Partitions} partitions";
}

/// <summary>Changes the number of replicas. W and R change with it, so that reads still see all acknowledged writes.</summary>
/// <param name="Everywhere">
/// N of each data centre that <see cref="ByDataCenter"/> does not name; null to keep their present numbers.
/// </param>
internal sealed record ReplicasEdit(int? Everywhere) : RingEdit
{
    /// <summary>N by the name of the data centre; 0 for one whose nodes all leave or have left.</summary>
    public ImmutableSortedDictionary<string, int> ByDataCenter { get; init; } = ImmutableSortedDictionary<string, int>.Empty;

    /// <inheritdoc/>
    public override string Text => "each key has " + string.Join(", ", ByDataCenter.Select(asked => Copies(asked.Value, $" in {asked.Key}"))
        .Concat(Everywhere is { } replicas ? [Copies(replicas, ByDataCenter.IsEmpty ? "" : " elsewhere")] : []));

    /// <summary>
    /// Parses numbers ("3") and numbers for a data centre ("east=3"). Throws <see cref="FormatException"/> for anything else.
    /// </summary>
    public static ReplicasEdit Parse(IEnumerable<string> asked)
    {
        var edit = new ReplicasEdit(Everywhere: null);
        foreach (var text in asked)
        {
            var at = text.LastIndexOf('=');
            if (!int.TryParse(text.AsSpan(at + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var replicas) || at == 0)
                throw new FormatException($"'{text}' is not a number of copies. Use a number, or a data centre with its number, as in 'east=3'.");
            edit = at < 0 ? edit with { Everywhere = replicas } : edit with { ByDataCenter = edit.ByDataCenter.SetItem(text[..at], replicas) };
        }

        return edit;
    }

    private static string Copies(int count, string where) => string.Create(CultureInfo.InvariantCulture, $"{count} {(count == 1 ? "copy" : "copies")}{where}");
}

/// <summary>Changes how conflicts are resolved for the keys with a prefix. Nothing moves.</summary>
/// <param name="Prefix">The prefix; empty for all keys.</param>
/// <param name="Policy">The new policy; null to remove the rule, so that the next shorter prefix decides.</param>
internal sealed record RuleEdit(ImmutableArray<byte> Prefix, ConflictPolicy? Policy) : RingEdit
{
    /// <summary>The keys that the rule applies to, in words.</summary>
    public string Keys => Prefix.IsEmpty ? "all keys without a rule of their own" : $"keys that begin with '{Encoding.UTF8.GetString(Prefix.AsSpan())}'";

    /// <inheritdoc/>
    public override string Text => Policy is { } policy ? $"{Keys}: {ConflictPolicies.NameOf(policy)}" : $"{Keys}: no rule";
}

/// <summary>Changes the address of a member. Nothing moves.</summary>
/// <param name="Replica">The member's replica id.</param>
/// <param name="Host">The host under which other nodes reach it.</param>
/// <param name="Port">The port under which other nodes reach it.</param>
internal sealed record AddressEdit(ReplicaId Replica, string Host, int Port) : RingEdit
{
    /// <inheritdoc/>
    public override string Text => $"{Replica} is reached at {Host}:{Port}";
}

/// <summary>A change of the ring is impossible. The message says why, and what to do.</summary>
internal sealed class RingChangeException : Exception
{
    /// <summary>Creates the exception with a message.</summary>
    public RingChangeException(string message)
        : base(message)
    {
    }

    /// <summary>True if the edits may be part of retiring a data center, which takes several. They can be staged, but not committed yet.</summary>
    public bool IsIncomplete { get; init; }
}
