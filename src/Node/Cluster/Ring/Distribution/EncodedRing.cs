using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A decided ring with its encoding and its hash, which are slow to compute for a large ring. Immutable.</summary>
internal sealed class EncodedRing
{
    private EncodedRing(RingDocument document, byte[] bytes)
    {
        Document = document;
        Bytes = bytes;
        Version = new RingVersion(document.ClusterId.ToByteArray(), document.Epoch, SHA256.HashData(bytes));
    }

    public RingDocument Document { get; }

    public byte[] Bytes { get; }

    public RingVersion Version { get; }

    public static EncodedRing Encode(RingDocument document) => new(document, RingCodec.Encode(document));

    /// <summary>Throws <see cref="InvalidDataException"/> if the bytes are not a ring.</summary>
    public static EncodedRing Decode(byte[] bytes) => new(RingCodec.Decode(bytes), bytes);

    public bool HasHash(byte[] hash) => Version.Hash.AsSpan().SequenceEqual(hash);

    public bool IsSameClusterAs(RingVersion other) => Version.ClusterId.AsSpan().SequenceEqual(other.ClusterId);

    /// <summary>True if this is the other ring, or a later one of its cluster.</summary>
    public bool Covers(RingVersion other) => IsSameClusterAs(other) && Version.Epoch >= other.Epoch;
}
