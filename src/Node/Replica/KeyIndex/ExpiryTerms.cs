using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The terms that a record has in an <see cref="ExpiryIndex"/>. They stay the same when compaction drops its values.</summary>
internal static class ExpiryTerms
{
    /// <summary>The term of a lifetime that expires.</summary>
    public static byte[] Of(KeyLifetime lifetime) => ExpiryIndex.TermOf((lifetime.Seconds - 1) * 1_000L);

    /// <summary>Appends a term for each version that expires, and for a transaction's provisional write.</summary>
    public static void Add(ReadOnlySpan<byte> record, List<byte[]> terms)
    {
        var vector = default(PlainRecord.EntryBuffer);
        if (PlainRecord.TryRead(record, vector, out var plain))
        {
            if (!plain.IsTombstone) Add(plain.ExpiresAtUnixMilliseconds, terms);
            return;
        }

        var outline = RecordOutline.Of(record);
        if (outline is { EarliestExpiry: null, HasTransactionState: false }) return;
        try
        {
            var copy = record.ToArray();
            foreach (var sibling in RecordCodec.Decode(copy).Siblings.Where(sibling => !sibling.IsTombstone))
                Add(sibling.ExpiresAtUnixMilliseconds, terms);
            if (outline.HasTransactionState) Add(RegisterCodec.Decode(copy).Register.Intent?.Value?.ExpiresAt, terms);
        }
        catch (InvalidDataException)
        {
            // The other replicas have the entries of a malformed record.
        }
    }

    private static void Add(long? expiresAt, List<byte[]> terms)
    {
        if (KeyLifetime.Until(expiresAt ?? long.MaxValue) is { Expires: true } lifetime) terms.Add(Of(lifetime));
    }
}
