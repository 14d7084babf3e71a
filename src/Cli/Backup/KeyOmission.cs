using System.Buffers;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Removes keys from a backup that has been downloaded but not committed, so that no release restores them.</summary>
/// <remarks>The keys' states lose their hashes, so the next backup reads them again.</remarks>
/// <param name="repository">The target.</param>
/// <param name="chain">The backup and its ancestors.</param>
internal sealed class KeyOmission(BackupRepository repository, BackupChain chain)
{
    /// <summary>Writes new files for the segments that have the keys, and returns all segments.</summary>
    public async Task<List<BackupSegment>> RunAsync(IReadOnlyCollection<byte[]> keys, CancellationToken cancellation)
    {
        var remaining = new Queue<IGrouping<ulong, byte[]>>(keys.GroupBy(key => Token.Of(key).Value).OrderBy(group => group.Key));
        List<BackupSegment> segments = [];
        foreach (var segment in chain.Manifest.Segments)
        {
            Dictionary<ulong, List<byte[]>> omitted = [];
            while (remaining.TryPeek(out var next) && next.Key <= segment.Last) omitted[next.Key] = [.. remaining.Dequeue()];
            segments.Add(omitted.Count == 0 ? segment : await RewriteAsync(segment, omitted, cancellation));
        }

        return segments;
    }

    private static (BackupEntry Entry, TokenState State) Without(BackupEntry entry, List<byte[]> keys)
    {
        var rows = entry.Rows.Where(row => !keys.Exists(key => row.Key.Span.SequenceEqual(key))).ToArray();
        var output = new ArrayBufferWriter<byte>();
        BackupEntry.Write(output, entry.Token, rows);
        var encoded = output.WrittenMemory;
        var rest = BackupEntry.Read(ref encoded);
        return (rest, StateOf(rest));
    }

    private static TokenState StateOf(BackupEntry entry) => new(
        entry.Token,
        entry.Digest,
        Keys: (uint)entry.Rows.Count(row => !CollectionKeys.Contains(row.Key.Span)),
        KeyBytes: (uint)entry.Rows.Sum(row => row.Key.Length + row.Record.Length));

    private async Task<BackupSegment> RewriteAsync(
        BackupSegment segment, Dictionary<ulong, List<byte[]>> omitted, CancellationToken cancellation)
    {
        var id = chain.Manifest.Id;
        var entries = (await repository.ReadDataAsync(id, segment, cancellation)).ToDictionary(entry => entry.Token);
        var states = (await repository.ReadStatesAsync(id, segment, cancellation)).ToDictionary(state => state.Token);
        // A state file must cover all entries of its segment.
        var hasStates = states.Count > 0 || entries.Count == 0;
        // The entry may be in an ancestor.
        await foreach (var entry in chain.ReadAsync(omitted.Keys.Min(), omitted.Keys.Max(), cancellation))
        {
            if (!omitted.TryGetValue(entry.Token, out var keys)) continue;
            var before = StateOf(entry);
            var (rest, after) = Without(entry, keys);
            entries[entry.Token] = rest;
            states[entry.Token] = after;
            segment = segment with
            {
                Keys = segment.Keys - before.Keys + after.Keys,
                KeyBytes = segment.KeyBytes - before.KeyBytes + after.KeyBytes,
                Digest = unchecked(segment.Digest - before.Digest + after.Digest),
            };
        }

        var content = new SegmentContent();
        foreach (var entry in entries.Values.OrderBy(entry => entry.Token)) content.Add(entry);
        if (hasStates) content.Add(states.Values.OrderBy(state => state.Token));
        return await content.StoreAsync(repository, id, segment, cancellation);
    }
}
