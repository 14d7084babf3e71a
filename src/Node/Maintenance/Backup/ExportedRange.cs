using System.Buffers.Binary;

namespace AkkaKv.Node;

/// <summary>
/// The header of a response to <c>POST /cluster/backup:export</c> or <c>:changes</c>. The entries that differ from the caller's digests
/// follow it. The totals describe all keys in the range, whether or not their entries are sent.
/// </summary>
/// <param name="Last">The last token that the response covers, which may be below the requested one.</param>
/// <param name="Keys">The number of keys.</param>
/// <param name="KeyBytes">The size of the keys and their records.</param>
/// <param name="Digest">The sum of the entries' digests, modulo 2^64.</param>
/// <param name="HighestRevision">The highest revision of a strong key, including deleted and purged keys.</param>
/// <param name="BytesRead">The size of the largest replica's rows, including tombstones. Callers use it to size the next range.</param>
internal readonly record struct ExportedRange(ulong Last, long Keys, long KeyBytes, ulong Digest, ulong HighestRevision, long BytesRead)
{
    public const int Bytes = 48;

    /// <summary>A range ends early once this much has been read from one replica.</summary>
    public const int LimitBytes = 4 * 1024 * 1024;

    /// <summary>The limit for the body of a request, which fits the default limit of common proxies.</summary>
    public const int MaximumKnownBytes = 960_000;

    public const int MaximumKnownDigests = MaximumKnownBytes / EntryDigest.Bytes;

    public const int MaximumKnownStates = MaximumKnownBytes / TokenState.Bytes;

    /// <exception cref="InvalidDataException">The header is truncated.</exception>
    public static ExportedRange Read(ReadOnlySpan<byte> bytes) => bytes.Length < Bytes
        ? throw new InvalidDataException("the header is truncated")
        : new ExportedRange(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[40..]));

    /// <summary>Adds a token to the totals.</summary>
    public ExportedRange With(TokenState state) =>
        this with { Keys = Keys + state.Keys, KeyBytes = KeyBytes + state.KeyBytes, Digest = unchecked(Digest + state.Digest) };

    public void WriteTo(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Last);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Keys);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], KeyBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], Digest);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], HighestRevision);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[40..], BytesRead);
    }
}
