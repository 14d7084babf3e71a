namespace AkkaKv.Node;

/// <summary>The local replica's record of a key, read from its row cache without a message.</summary>
/// <param name="Hash">The record's hash.</param>
/// <param name="Record">The encoded record.</param>
/// <param name="PurgeNumber">The partition's purge number at the time of the read.</param>
internal readonly record struct CachedRecord(ulong Hash, ReadOnlyMemory<byte> Record, ulong PurgeNumber);
