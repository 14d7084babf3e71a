namespace AkkaKv.Storage;

/// <summary>Creates a point-in-time copy of the store in another directory without blocking commits or reads.</summary>
/// <remarks>
/// A view and its sequence number form a snapshot (<see cref="ReadView"/>). The view pins its tables while they are hard-linked into the
/// target. Its memtables are written as tables up to the sequence number, as in recovery, so no log has to be copied or truncated. CURRENT
/// is written last: an incomplete copy has none, so it can neither be opened nor pass verification.
/// </remarks>
internal sealed class Checkpoint(StoreDirectory source, StorageOptions options, VersionSet versions)
{
    /// <returns>The sequence number of the last row in the copy.</returns>
    public ulong Write(string target)
    {
        var files = source.Files;
        files.CreateDirectory(target);
        if (files.ListFiles(target).Count > 0)
            throw new IOException($"{target} is not empty. A checkpoint requires an empty directory.");

        files.MakePrivate(target, FileNames.IsStoreFile);
        var lease = versions.Lease(out var snapshot);
        try
        {
            Write(target, lease.View, snapshot);
            return snapshot;
        }
        catch (Exception failure) when (failure is IOException or CorruptionException)
        {
            Remove(target);
            throw;
        }
        finally
        {
            lease.Release();
        }
    }

    private void Write(string target, ReadView view, ulong snapshot)
    {
        var tables = new List<(int Level, TableInfo Table)>();
        foreach (var (level, table) in view.Levels.Entries)
        {
            table.Check();
            if (table.Damage is { } damage)
                throw new CorruptionException(damage.File, damage.Offset, damage.What).WithRange(table.Info.SmallestKey, table.Info.EndKey);

            var number = table.Info.Number;
            source.Files.Link(source.PathOf(FileKind.Table, number), Path.Combine(target, FileNames.Of(FileKind.Table, number)));
            tables.Add((level, table.Info));
        }

        // The active memtable may still receive rows, but it already contains every row up to the snapshot.
        foreach (var memtable in view.Immutable.Reverse().Append(view.Open))
        {
            var number = source.NewFileNumber();
            if (Flusher.WriteTable(source.Files, target, number, memtable, view.Levels.Drops, options, snapshot) is { } written)
                tables.Add((0, written));
        }

        var manifestNumber = source.NewFileNumber();
        var state = new ManifestState();
        state.Apply(new VersionEdit
        {
            NextFileNumber = manifestNumber + 1,
            OldestLog = manifestNumber + 1,
            LastSequence = snapshot,
            Added = tables,
            AddedDrops = view.Levels.Drops.All,
        });
        Manifest.Create(source.Files, target, manifestNumber, state).Dispose();
    }

    private void Remove(string target)
    {
        try
        {
            source.Files.DeleteUnneeded(target, source.Files.ListFiles(target));
        }
        catch (IOException)
        {
            // Without CURRENT the leftovers are not a store, and the caller receives the original error.
        }
    }
}
