namespace AkkaKv.Storage;

/// <summary>
/// Computes a digest that identifies a row by its key and its version, or returns 0 for a row that must not have one. See
/// <see cref="IStorageEngine.Holds"/>.
/// </summary>
/// <remarks>
/// Digests are stored in tables, so a row's digest must never change. It must be evenly distributed over all 64 bits. The function must be
/// thread-safe, must not throw, and should not allocate.
/// </remarks>
public delegate ulong RowDigester(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);
