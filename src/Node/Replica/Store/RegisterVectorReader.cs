using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The result of looking for a row.</summary>
/// <param name="Lookup">Whether the row exists, or that only the disk can tell.</param>
/// <param name="Record">The encoded record. It may be valid only until the next lookup.</param>
/// <param name="IsStable">True if the row cannot change before the caller has responded.</param>
internal readonly record struct RowLookup(MemoryLookup Lookup, ReadOnlyMemory<byte> Record, bool IsStable);

/// <summary>Answers a <see cref="RegisterVectorQuery"/> from a node's rows. It keeps no state, so any thread may use it.</summary>
/// <remarks>
/// Stores commit on other threads, so the rows of one pass can be from different instants. An atomic query therefore reads the rows that
/// could have changed a second time. Those that are unchanged were all in that state between the two passes.
/// </remarks>
/// <param name="lookUp">Finds a row.</param>
/// <param name="purges">The node's purge numbers.</param>
internal sealed class RegisterVectorReader(Func<RowId, RowLookup> lookUp, PurgeTable purges)
{
    /// <summary>
    /// Each lookup loads a whole row, even for its ballot, so a query ends after rows of this size. One large value does not end it.
    /// </summary>
    private const int LookupBytes = RegisterVectorQuery.MaximumRecordBytes * 3 / 2;

    /// <summary>This many small rows fit in the CPU's first-level cache.</summary>
    private const int PrefetchedRows = 32;

    /// <summary>Is told about each group of keys before their lookups.</summary>
    public Action<ReadOnlySpan<Token>>? Prefetch { get; init; }

    /// <summary>Returns null if a row is only on disk.</summary>
    /// <exception cref="InvalidDataException">A row is not a valid record.</exception>
    public RegisterVector? TryRead(RegisterVectorQuery query)
    {
        var entries = new RegisterEntry[query.Keys.Length];
        Span<bool> isStable = stackalloc bool[entries.Length];
        Span<Token> tokens = stackalloc Token[entries.Length];
        for (var index = 0; index < tokens.Length; index++) tokens[index] = Token.Of(query.Keys[index].Span);

        var remainingBytes = RegisterVectorQuery.RecordBytesFor(entries.Length);
        var needsDisk = false;
        var loadedBytes = 0;
        for (var index = 0; index < entries.Length; index++)
        {
            if (loadedBytes > LookupBytes)
            {
                if (query.WantsRecords) entries.AsSpan(index).Fill(new RegisterEntry { OmittedBytes = (uint)(loadedBytes / index) });
                break;
            }

            if (index % PrefetchedRows == 0) Prefetch?.Invoke(tokens[index..Math.Min(index + PrefetchedRows, tokens.Length)]);

            // Continue after a miss: each one starts a disk read, so the reads overlap.
            var entry = ReadEntry(new RowId(tokens[index], query.Keys[index]), out var row);
            needsDisk |= row.Lookup == MemoryLookup.OnDisk;
            loadedBytes += row.Record.Length;
            isStable[index] = row.IsStable;
            entries[index] = query.WantsRecords ? WithRecord(entry, row.Record, ref remainingBytes) : entry;
        }

        if (needsDisk) return null;
        if (query.IsAtomic) ForgetChanged(query, entries, isStable);
        return new RegisterVector(ImmutableCollectionsMarshal.AsImmutableArray(entries));
    }

    private static RegisterEntry WithRecord(RegisterEntry entry, ReadOnlyMemory<byte> record, ref int remainingBytes)
    {
        if (entry.Accepted == default) return entry;
        if (record.Length > remainingBytes) return new RegisterEntry { OmittedBytes = (uint)record.Length };
        remainingBytes -= record.Length;
        return entry with { Record = record.ToArray() };
    }

    private void ForgetChanged(RegisterVectorQuery query, RegisterEntry[] entries, ReadOnlySpan<bool> isStable)
    {
        for (var index = 0; index < entries.Length; index++)
        {
            if (isStable[index] || !entries[index].IsKnown()) continue;
            if (!entries[index].IsUnchangedIn(ReadEntry(RowId.Of(query.Keys[index]), out _))) entries[index] = default;
        }
    }

    private RegisterEntry ReadEntry(RowId id, out RowLookup row)
    {
        var purgesBefore = purges.Current;
        row = lookUp(id);
        if (row.Lookup == MemoryLookup.Found) return new RegisterEntry { Accepted = RegisterCodec.BallotsOf(row.Record).Accepted };
        if (row.Lookup == MemoryLookup.OnDisk) return default;

        // During a purge, a key can be missing twice although it had a value in between.
        var before = purgesBefore.ValueOf(id.Token);
        var after = purges.Current.ValueOf(id.Token);
        if (before.IsOpen || after.Number != before.Number) return default;
        return new RegisterEntry { IsMissing = true, PurgeNumber = after.Number, FloorRevision = after.Floor.Revision };
    }
}
