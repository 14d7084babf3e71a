namespace AkkaKv.Node;

/// <summary>The condition of one field index in one store, or in all stores of a node.</summary>
/// <param name="Progress">The estimated fraction of the keys that have been indexed; 1 if the index can serve queries.</param>
/// <param name="Bytes">The estimated size of its entries on disk.</param>
internal sealed record FieldIndexStatus(double Progress, long Bytes)
{
    public static FieldIndexStatus Of(IEnumerable<KeyIndex> indexes, long id)
    {
        var all = indexes.Select(index => index.StatusOf(id)).DefaultIfEmpty(new FieldIndexStatus(0, 0)).ToList();
        return new FieldIndexStatus(all.Average(status => status.Progress), all.Sum(status => status.Bytes));
    }

    /// <summary>Measures a build by the share of the prefix's keys that it has passed.</summary>
    public static FieldIndexStatus Of(FieldIndexState field, IKeyIndexStore entries)
    {
        var bytes = entries.SizeOf(default, default, field.Id);
        if (field.BuildFrom is not { } position) return new FieldIndexStatus(1, bytes);
        var keys = Protocol.KeyBounds.OfPrefix(field.Index.Prefix.AsMemory());
        var done = position.Length == 0 ? 0 : entries.SizeOf(keys.From.Span, position);
        return new FieldIndexStatus(Math.Min(0.999, done / (entries.SizeOf(keys.From.Span, keys.Until.Span) + 1.0)), bytes);
    }
}
