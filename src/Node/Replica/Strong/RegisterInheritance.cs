using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Derives a register from the ordinary record of a key that becomes strong, for the first time or again. Pure.</summary>
/// <remarks>
/// An ordinary write drops the register but keeps its round in the version vector. Invariant: a register's revision is at most its round
/// times <see cref="RevisionsPerRound"/>. A key that becomes strong again continues from that bound, so revisions and fencing tokens never
/// decrease.
/// </remarks>
internal static class RegisterInheritance
{
    /// <summary>An upper bound on the revisions that one round adds. Stored data depends on it, so it must never be lowered.</summary>
    public const ulong RevisionsPerRound = 1024;

    /// <summary>The lowest round that bounds a revision. A write that follows the revision needs a higher round.</summary>
    public static ulong RoundBounding(ulong revision) => (revision + RevisionsPerRound - 1) / RevisionsPerRound;

    /// <summary>Upper bounds on the rounds, stamps and revisions that an ordinary record's key has had.</summary>
    public static RegisterFloor FloorOf(Record record)
    {
        var round = RegisterCodec.RoundOf(record);
        var stamp = Math.Max(record.Siblings.Max(RegisterWriters.LatestStampBefore), ClockLeads.HighestStampIn(record));
        return new RegisterFloor(round, stamp, round * RevisionsPerRound);
    }

    /// <summary>The register that the next round starts from, given the records of some replicas.</summary>
    /// <returns>
    /// The register and the ballot that it was accepted with; no ballot if it is derived from ordinary records or floors.
    /// </returns>
    public static (Register Register, Ballot Accepted) NewestOf(ReadOnlySpan<RegisterRecord> records)
    {
        var newest = records[0];
        foreach (var record in records)
        {
            if (record.Accepted > newest.Accepted) newest = record;
        }

        var (ordinary, isSuperseded) = (default(Record), false);
        foreach (var record in records)
        {
            if (record.HasAccepted || record.Register.Before is not { } before) continue;
            ordinary = ordinary is null ? before : Record.Merge(ordinary, before);
            isSuperseded |= newest.HasAccepted && Supersedes(before, newest);
        }

        if (newest.HasAccepted)
        {
            if (!isSuperseded) return (newest.Register, newest.Accepted);
            ordinary = Record.Merge(ordinary!, RegisterCodec.OrdinaryOf(newest));
        }

        var floor = default(RegisterFloor);
        foreach (var record in records) floor = floor.Merge(record.Floor);
        return (ordinary is null ? Register.After(floor) : From(ordinary, floor), default);
    }

    /// <summary>
    /// True if an ordinary record was written after a register, which is then a leftover from an earlier period as a strong key.
    /// </summary>
    public static bool Supersedes(Record ordinary, RegisterRecord accepted) =>
        ordinary.Vector.CounterOf(VersionActor.Agreement) >= RegisterCodec.CounterOf(accepted.Accepted)
        && !RegisterCodec.OrdinaryOf(accepted).Vector.Descends(ordinary.Vector);

    private static Register From(Record record, RegisterFloor floor)
    {
        floor = floor.Merge(FloorOf(record));
        // The floor's own revision may have belonged to another value.
        var register = Register.After(floor.Revision == 0 ? floor : floor with { Revision = floor.Revision + 1 });
        return record.Siblings is [var only] && only.Dot.Actor == VersionActor.Agreement
            ? register.Holding(only)
            : register.Inheriting(record.WithoutAgreement());
    }
}
