namespace AkkaKv.Storage;

/// <summary>The newest row of a key in one memtable or table.</summary>
internal readonly record struct FoundRow(ulong Sequence, RowKind Kind, ReadOnlyMemory<byte> Value);
