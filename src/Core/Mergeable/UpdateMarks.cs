using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>Keeps the retried updates of a counter, set or map as retry marks when a put or delete replaces its state.</summary>
/// <remarks>
/// An update leaves no mark itself. Its state remembers a bounded number of retries, but marks stay for minutes without a limit, and each
/// would make the next write of a busy key slower and more likely to be retried. A state has only a hash of each writer, so the source of
/// such a mark consists of <see cref="Tag"/> and that hash.
/// </remarks>
internal static class UpdateMarks
{
    private const int SourceBytes = 16;

    private static ReadOnlySpan<byte> Tag => "updater\0"u8;

    /// <summary>Adds the marks of the states that a write has superseded.</summary>
    public static Record Add(Record before, Record after)
    {
        var marks = before.Siblings
            .Where(sibling => MergeableTypes.IsState(sibling.Value.Span, sibling.ContentType) && !after.Siblings.Contains(sibling))
            .Select(sibling => StateCodec.TryDecode(MergeableTypes.Of(sibling.ContentType)!.Value, sibling.Value))
            .SelectMany(state => state?.Writes.Entries ?? [])
            .Where(write => write.IsRetry && after.Vector.Covers(write.Dot))
            .Select(write => new SupersededRetry(write.Dot, IdOf(write.Key)))
            .ToList();
        return marks.Count == 0 ? after : new Record(after.Vector, after.Siblings, [.. after.SupersededCopies, .. marks]);
    }

    /// <summary>The updates that a record has marks for, with the dots of their attempts.</summary>
    public static IEnumerable<(WriteKey Key, Dot Dot)> In(Record record)
    {
        foreach (var mark in record.SupersededCopies)
        {
            if (KeyOf(mark.WriteId) is { } key) yield return (key, mark.Dot);
        }
    }

    private static WriteId IdOf(WriteKey key)
    {
        Span<byte> source = stackalloc byte[SourceBytes];
        Tag.CopyTo(source);
        BinaryPrimitives.WriteUInt64LittleEndian(source[Tag.Length..], key.Writer);
        return new WriteId(new Guid(source), key.Stamp);
    }

    private static WriteKey? KeyOf(WriteId id)
    {
        Span<byte> source = stackalloc byte[SourceBytes];
        id.Source.TryWriteBytes(source);
        return source.StartsWith(Tag) ? new WriteKey(BinaryPrimitives.ReadUInt64LittleEndian(source[Tag.Length..]), id.Number) : null;
    }
}
