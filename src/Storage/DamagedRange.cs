namespace AkkaKv.Storage;

/// <summary>
/// The key range of a corrupt block or an unreadable table. The bounds can be passed to <see cref="IStorageEngine.Scan"/> and
/// <see cref="IStorageEngine.DropRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, ulong)"/>: if you have another copy of the rows,
/// drop the range and write them again. A block's bounds come from the table's index, and a table's bounds from the manifest.
/// </summary>
/// <param name="File">The path of the corrupt table.</param>
/// <param name="Offset">The byte offset at which the corruption starts.</param>
/// <param name="What">A phrase that describes the problem.</param>
/// <param name="From">The inclusive lower bound of the affected keys.</param>
/// <param name="Until">The exclusive upper bound of the affected keys. Never empty.</param>
public sealed record DamagedRange(string File, long Offset, string What, ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until);
