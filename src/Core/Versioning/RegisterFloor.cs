namespace AkkaKv.Protocol;

/// <summary>
/// What an owner remembers of all strong keys that were purged from a partition, in place of their records. No ballot, write or revision from before
/// may come again.
/// </summary>
/// <param name="Round">The highest round that was promised for any of them. A key without a record takes higher rounds only.</param>
/// <param name="Stamp">The highest stamp of their writes.</param>
/// <param name="Revision">Their highest revision.</param>
internal readonly record struct RegisterFloor(ulong Round, ulong Stamp, ulong Revision)
{
    /// <summary>The ballot that a key without a record has promised.</summary>
    public Ballot Promised => Round == 0 ? default : new Ballot(Round, ulong.MaxValue);

    /// <summary>The floor that stands for both.</summary>
    public RegisterFloor Merge(RegisterFloor other) =>
        new(Math.Max(Round, other.Round), Math.Max(Stamp, other.Stamp), Math.Max(Revision, other.Revision));
}
