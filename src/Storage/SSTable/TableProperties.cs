namespace AkkaKv.Storage;

/// <summary>The table properties that the store uses. A missing property reads as 0.</summary>
/// <param name="Rows">The row count, including tombstones.</param>
/// <param name="Deletes">The number of tombstones.</param>
/// <param name="Summary">Null unless the table was written with <see cref="StorageOptions.Sharding"/> or a row classifier.</param>
internal readonly record struct TableProperties(ulong Rows, ulong Deletes, RowSummary? Summary = null)
{
    /// <summary>The size of the table's <see cref="DigestSet"/>.</summary>
    public ulong Digests { get; init; }

    /// <exception cref="CorruptionException">The block is malformed.</exception>
    public static TableProperties Parse(Block block)
    {
        var properties = default(TableProperties);
        var cursor = new BlockCursor();
        try
        {
            for (cursor.Load(block); cursor.IsValid; cursor.MoveNext())
            {
                if (cursor.Key.SequenceEqual("rows"u8))
                    properties = properties with { Rows = Read(cursor) };
                else if (cursor.Key.SequenceEqual("deletes"u8))
                    properties = properties with { Deletes = Read(cursor) };
                else if (cursor.Key.SequenceEqual(DigestSet.PropertyName))
                    properties = properties with { Digests = Read(cursor) };
                else if (cursor.Key.SequenceEqual("summary"u8))
                    properties = properties with { Summary = RowSummary.Decode(cursor.Payload) };
            }
        }
        catch (InvalidDataException error)
        {
            throw block.Malformed(error.Message);
        }

        return properties;
    }

    private static ulong Read(BlockCursor entry)
    {
        var position = 0;
        return Varint.Read(entry.Payload, ref position);
    }
}
