namespace AkkaKv.Simulation.Tests;

/// <summary>A value that a client has received from a read or an update. Times are virtual microseconds.</summary>
internal sealed record MergeableView
{
    /// <summary>Empty if the key was not found.</summary>
    public required string Json { get; init; }

    public required ReadOnlyMemory<byte> Context { get; init; }

    public required long BeganAt { get; init; }

    public required long ReceivedAt { get; init; }

    /// <summary>The update that returned it; null for a read.</summary>
    public MergeableChange? Update { get; init; }

    /// <summary>True if it comes from a majority of the owners.</summary>
    public bool HasQuorum { get; init; }

    /// <summary>True if it comes from all owners of an idle and healthy cluster.</summary>
    public bool IsComplete { get; init; }

    /// <summary>A counter's value.</summary>
    public long Number { get; init; }

    /// <summary>A map's fields with the numbers of the changes that put them, or a set's members with 0.</summary>
    public IReadOnlyDictionary<string, int> Names { get; init; } = new Dictionary<string, int>();

    /// <summary>True if the consistency levels guarantee that it reflects a change.</summary>
    public bool MustReflect(MergeableChange change) =>
        change == Update || (change.IsAcknowledged && change.EndedAt <= BeganAt && (IsComplete || (HasQuorum && change.HasQuorum)));

    public override string ToString() =>
        FormattableString.Invariant($"'{(Number == 0 ? Json : $"0x{Number:x}")}' at {ReceivedAt / 1000.0:0.000} ms");
}
