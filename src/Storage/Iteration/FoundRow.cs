namespace AkkaKv.Storage;

/// <summary>The newest row of a key in one memtable or table.</summary>
internal readonly record struct FoundRow(ulong Sequence, RowKind Kind, ReadOnlyMemory<byte> Value)
{
    /// <summary>Copies a value that is only borrowed. Unlike <c>ToArray</c>, this does not clear the memory first.</summary>
    public static FoundRow Copy(ulong sequence, RowKind kind, ReadOnlySpan<byte> value)
    {
        var copy = value.IsEmpty ? [] : GC.AllocateUninitializedArray<byte>(value.Length);
        value.CopyTo(copy);
        return new FoundRow(sequence, kind, copy);
    }
}
