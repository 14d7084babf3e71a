namespace AkkaKv.Cli;

/// <summary>
/// Merges the entries of a chain of backups in token order. For each token, the newest backup that has an entry wins. It holds one file per
/// backup in memory.
/// </summary>
/// <typeparam name="T">An entry or a state.</typeparam>
/// <param name="chain">The manifests, newest first.</param>
/// <param name="first">The first token.</param>
/// <param name="last">The last token, inclusive.</param>
/// <param name="load">Reads a segment of a backup.</param>
/// <param name="tokenOf">Returns an entry's token.</param>
internal sealed class ChainCursor<T>(
    IReadOnlyList<BackupManifest> chain, ulong first, ulong last, Func<BackupManifest, BackupSegment, Task<IReadOnlyList<T>>> load,
    Func<T, ulong> tokenOf)
    where T : struct
{
    private readonly Position[] _positions =
    [
        .. chain.Select(manifest => new Position(
            manifest,
            new(manifest.Segments.Where(segment => segment.Last >= first && segment.First <= last)))),
    ];

    /// <summary>Returns the next entry, which may be a removal; null at the end.</summary>
    public async ValueTask<T?> NextAsync()
    {
        Position? winner = null;
        foreach (var position in _positions)
        {
            while (position.IsAtEnd && position.Segments.TryDequeue(out var segment))
            {
                (position.Entries, position.Index) = (await load(position.Manifest, segment), 0);
                while (!position.IsAtEnd && tokenOf(position.Current) < first) position.Index++;
            }

            if (!position.IsAtEnd && (winner is null || tokenOf(position.Current) < tokenOf(winner.Current))) winner = position;
        }

        if (winner?.Current is not { } entry || tokenOf(entry) > last) return null;
        foreach (var position in _positions)
        {
            if (!position.IsAtEnd && tokenOf(position.Current) == tokenOf(entry)) position.Index++;
        }

        return entry;
    }

    private sealed record Position(BackupManifest Manifest, Queue<BackupSegment> Segments)
    {
        public IReadOnlyList<T> Entries { get; set; } = [];

        public int Index { get; set; }

        public bool IsAtEnd => Index == Entries.Count;

        public T Current => Entries[Index];
    }
}
