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

    /// <summary>Upper bounds on the rounds, stamps and revisions that an ordinary record's key has had.</summary>
    public static RegisterFloor FloorOf(Record record)
    {
        var round = RegisterCodec.RoundOf(record);
        return new RegisterFloor(round, record.Siblings.Max(RegisterWriters.LatestStampBefore), round * RevisionsPerRound);
    }

    /// <summary>The register that the next round starts from, given the records of some replicas.</summary>
    /// <returns>
    /// The register and the ballot that it was accepted with; no ballot if it is derived from ordinary records or floors.
    /// </returns>
    public static (Register Register, Ballot Accepted) NewestOf(IReadOnlyList<RegisterRecord> records)
    {
        var newest = records.MaxBy(record => record.Accepted)!;
        var ordinary = records.Where(record => !record.HasAccepted).Select(record => record.Register.Before).OfType<Record>().ToList();
        if (newest.HasAccepted)
        {
            if (!ordinary.Exists(record => Supersedes(record, newest))) return (newest.Register, newest.Accepted);
            ordinary.Add(RegisterCodec.OrdinaryOf(newest));
        }

        var floor = records.Aggregate(default(RegisterFloor), (merged, record) => merged.Merge(record.Floor));
        return (ordinary.Count == 0 ? Register.After(floor) : From(ordinary.Aggregate(Record.Merge), floor), default);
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
            : register.Inheriting(record.Without([VersionActor.Agreement]));
    }
}
