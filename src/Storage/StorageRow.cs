namespace AkkaKv.Storage;

/// <summary>A row returned by a scan. The caller may keep the key and value.</summary>
/// <param name="Key">The row's key, 1 to <see cref="WriteBatch.KeyLimitBytes"/> bytes.</param>
/// <param name="Value">The row's value, possibly empty.</param>
public readonly record struct StorageRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);
