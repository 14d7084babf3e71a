namespace AkkaKv.Storage;

/// <summary>The table properties that the store uses. A missing property reads as 0.</summary>
/// <param name="Rows">The row count, including tombstones.</param>
/// <param name="Deletes">The number of tombstones.</param>
internal readonly record struct TableProperties(ulong Rows, ulong Deletes)
{
    /// <exception cref="CorruptionException">The block is malformed.</exception>
    public static TableProperties Parse(Block properties)
    {
        var (rows, deletes) = (0ul, 0ul);
        var cursor = new BlockCursor();
        for (cursor.Load(properties); cursor.IsValid; cursor.MoveNext())
        {
            if (cursor.Key.SequenceEqual("rows"u8))
                rows = Read(cursor);
            else if (cursor.Key.SequenceEqual("deletes"u8))
                deletes = Read(cursor);
        }

        return new TableProperties(rows, deletes);
    }

    private static ulong Read(BlockCursor entry)
    {
        try
        {
            var position = 0;
            return Varint.Read(entry.Payload, ref position);
        }
        catch (InvalidDataException error)
        {
            throw entry.Block.Malformed(error.Message);
        }
    }
}
