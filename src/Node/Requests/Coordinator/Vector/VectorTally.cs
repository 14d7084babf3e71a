using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the keys on which the responses to a <see cref="VectorPlan"/> agree. Pure.</summary>
internal static class VectorTally
{
    /// <summary>For each key, the register that its whole majority has shown in every look; null if there is none.</summary>
    public static Register?[] ChosenRegisters(IReadOnlyList<VectorPart> parts, int keyCount)
    {
        var registers = new Register?[keyCount];
        Span<Ballot> ballots = stackalloc Ballot[keyCount];
        for (var index = 0; index < parts.Count; index++)
        {
            if (parts[index].SuppliesRecords) Decode(parts[index], registers, ballots);
        }

        for (var index = 0; index < parts.Count; index++) DropDisagreements(parts[index], registers, ballots);
        return registers;
    }

    /// <summary>The total size of the records that did not fit in the responses.</summary>
    public static long OmittedBytes(IReadOnlyList<VectorPart> parts)
    {
        var bytes = 0L;
        for (var index = 0; index < parts.Count; index++)
        {
            if (!parts[index].SuppliesRecords) continue;
            foreach (ref readonly var entry in parts[index].FirstLook!.Entries.AsSpan()) bytes += entry.OmittedBytes;
        }

        return bytes;
    }

    private static void Decode(VectorPart part, Register?[] registers, Span<Ballot> ballots)
    {
        var entries = part.FirstLook!.Entries.AsSpan();
        for (var position = 0; position < entries.Length; position++)
        {
            var index = part.Indexes[position];
            ballots[index] = entries[position].Accepted;
            registers[index] = RegisterOf(entries[position]);
        }
    }

    private static Register? RegisterOf(in RegisterEntry entry)
    {
        if (entry.IsMissing) return new Register { Revision = entry.FloorRevision };
        try
        {
            return entry.IsKnown() ? RegisterCodec.Decode(entry.Record).Register : null;
        }
        catch (InvalidDataException)
        {
            // The key's own read uses another replica.
            return null;
        }
    }

    private static void DropDisagreements(VectorPart part, Register?[] registers, ReadOnlySpan<Ballot> ballots)
    {
        var first = part.FirstLook!.Entries.AsSpan();
        var last = (part.SecondLook ?? part.FirstLook).Entries.AsSpan();
        for (var position = 0; position < first.Length; position++)
        {
            var index = part.Indexes[position];
            ref readonly var entry = ref first[position];
            if (entry.Accepted != ballots[index] || !entry.IsUnchangedIn(last[position]))
                registers[index] = null;
            // The revision of a key without a record is the highest floor of its majority.
            else if (entry.IsMissing && registers[index]?.Revision < entry.FloorRevision)
                registers[index] = new Register { Revision = entry.FloorRevision };
        }
    }
}
