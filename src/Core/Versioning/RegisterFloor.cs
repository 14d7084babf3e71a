namespace AkkaKv.Protocol;

/// <summary>
/// The high-water marks of all strong keys purged from a partition, which an owner keeps in place of their records. They prevent any
/// earlier ballot, write or revision from being reused.
/// </summary>
/// <param name="Round">The highest round promised for any of them or for the partition. A new key accepts no lower ballot.</param>
/// <param name="Stamp">The highest stamp of their writes.</param>
/// <param name="Revision">Their highest revision.</param>
internal readonly record struct RegisterFloor(ulong Round, ulong Stamp, ulong Revision)
{
    /// <summary>The proposer ID of a floor's ballot, which makes it the highest ballot of its round.</summary>
    public const ulong Proposer = ulong.MaxValue;

    /// <summary>The ballot that a key without a record has promised.</summary>
    public Ballot Promised => Round == 0 ? default : new Ballot(Round, Proposer);

    /// <summary>The field-wise maximum of both floors.</summary>
    public RegisterFloor Merge(RegisterFloor other) =>
        new(Math.Max(Round, other.Round), Math.Max(Stamp, other.Stamp), Math.Max(Revision, other.Revision));
}
