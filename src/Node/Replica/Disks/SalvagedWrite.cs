namespace AkkaKv.Node;

/// <summary>A write that <see cref="WriteSalvage"/> has found.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value; null for a deletion.</param>
/// <param name="ContentType">The media type; empty for none.</param>
/// <param name="WrittenAt">The time of the write.</param>
/// <param name="ExpiresAt">When the value expires; null if never.</param>
public sealed record SalvagedWrite(
    ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, string ContentType, DateTimeOffset WrittenAt, DateTimeOffset? ExpiresAt)
{
    /// <summary>The node's encoded record of the key, which includes the version vector and the write's siblings.</summary>
    public ReadOnlyMemory<byte> Record { get; init; }
}
