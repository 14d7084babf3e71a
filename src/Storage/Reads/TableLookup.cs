namespace AkkaKv.Storage;

/// <summary>Finds a key's newest row in a version's tables, searching its sorted runs from newest to oldest.</summary>
internal static class TableLookup
{
    /// <summary>Looks up a key without waiting for the disk.</summary>
    public static MemoryRow GetFromMemory(this StoreVersion version, ReadOnlySpan<byte> key)
    {
        var hash = BloomFilter.Hash(key);
        foreach (var run in version.Runs)
        {
            if (run.Find(key) is not { } table || !version.MayContain(table, key, hash))
                continue;

            var isFound = table.TryGetCached(key, out var row);
            if (isFound is null)
                return new MemoryRow(MemoryLookup.OnDisk, default);
            if (isFound.Value && version.Drops.Apply(key, row) is { Kind: RowKind.Put } put)
                return new MemoryRow(MemoryLookup.Found, put.Value);
            if (isFound.Value)
                break;
        }

        return new MemoryRow(MemoryLookup.Absent, default);
    }

    /// <summary>
    /// Looks up a key. The caller must still apply the version's range drops. A corrupt table causes an error; the search never falls back
    /// to an older table.
    /// </summary>
    public static bool TryGet(this StoreVersion version, ReadOnlySpan<byte> key, out FoundRow row)
    {
        var hash = BloomFilter.Hash(key);
        foreach (var run in version.Runs)
        {
            if (run.Find(key) is { } table && version.MayContain(table, key, hash) && table.TryGet(key, out row))
                return true;
        }

        row = default;
        return false;
    }

    /// <summary>Asks the newest table whose filter matches. A false positive only makes the estimate inaccurate.</summary>
    public static int? EstimateReadBytes(this StoreVersion version, ReadOnlySpan<byte> key)
    {
        var hash = BloomFilter.Hash(key);
        return version.NewestCandidate(key, hash) is { } table ? table.EstimateReadBytes(key, hash) : 0;
    }

    /// <summary>
    /// Only the newest table whose filter matches may confirm a digest. If that table lacks the digest, it may have a newer row.
    /// </summary>
    public static bool Holds(this StoreVersion version, ReadOnlySpan<byte> key, ulong digest) =>
        version.NewestCandidate(key, BloomFilter.Hash(key)) is { } table
        && !version.Drops.Hides(key, table.Info.SmallestSequence)
        && table.HasDigest(digest);

    /// <summary>For a key in the table's range. Also false if a range drop hides it up to the table's largest sequence number.</summary>
    public static bool MayContain(this StoreVersion version, Table table, ReadOnlySpan<byte> key, ulong hash) =>
        table.MayContain(hash) && !version.Drops.Hides(key, table.Info.LargestSequence);

    private static Table? NewestCandidate(this StoreVersion version, ReadOnlySpan<byte> key, ulong hash)
    {
        foreach (var run in version.Runs)
        {
            if (run.Find(key) is { } table && version.MayContain(table, key, hash))
                return table;
        }

        return null;
    }
}
