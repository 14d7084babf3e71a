using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The hidden strong keys in which transactions keep their state.</summary>
internal static class TransactionKeys
{
    public static ReadOnlySpan<byte> Prefix => ReservedKeys.TransactionPrefix;

    public static ReadOnlyMemory<byte> ReceiptPrefix { get; } = (byte[])[.. Prefix, .. "receipt/"u8];

    public static ReadOnlyMemory<byte> DecisionPrefix { get; } = (byte[])[.. Prefix, .. "decision/"u8];

    /// <summary>Exists while a backup runs. The value starts with the snapshot's nonzero ID, in eight little-endian bytes.</summary>
    public static ReadOnlyMemory<byte> Snapshot { get; } = (byte[])[.. Prefix, .. "snapshot"u8];

    /// <summary>Written before the first intent, and never deleted. Unlike the ring, it can be read linearizably.</summary>
    public static ReadOnlyMemory<byte> Enabled { get; } = (byte[])[.. Prefix, .. "enabled"u8];

    /// <summary>The highest ID of a restore that can no longer add collections, in four little-endian bytes. It is never deleted.</summary>
    public static ReadOnlyMemory<byte> RestoreFence { get; } = (byte[])[.. Prefix, .. "restore-fence"u8];

    /// <summary>Exists while a large transaction is running on any node, and for a few seconds afterward.</summary>
    public static ReadOnlyMemory<byte> LargeActivity { get; } = (byte[])[.. Prefix, .. "large"u8];

    public static bool Contains(ReadOnlySpan<byte> key) => key.StartsWith(Prefix);

    /// <summary>Moves the start of a listing past the hidden keys, of which large collections have millions.</summary>
    public static ReadOnlyMemory<byte> Skip(ReadOnlyMemory<byte> from) =>
        Contains(from.Span) ? KeyBounds.OfPrefix(from[..Prefix.Length]).Until : from;

    public static byte[] Decision(Guid id) => [.. DecisionPrefix.Span, .. Encoding.ASCII.GetBytes(id.ToString("N"))];

    public static byte[] Receipt(Guid writer) => [.. ReceiptPrefix.Span, .. Encoding.ASCII.GetBytes(writer.ToString("N"))];

    /// <summary>The prefix of the key that tells which revisions of a collection have left its elements unchanged.</summary>
    public static byte[] CleanupPrefix(ReadOnlySpan<byte> key) =>
        [.. Prefix, .. "cleanup/"u8, .. Encoding.ASCII.GetBytes(Convert.ToHexStringLower(SHA256.HashData(key))), (byte)'/'];

    /// <summary>The ID in a decision key; null for any other key.</summary>
    public static Guid? DecisionOf(ReadOnlySpan<byte> key) =>
        key.StartsWith(DecisionPrefix.Span) && Utf8Parser.TryParse(key[DecisionPrefix.Length..], out Guid id, out _, 'N') ? id : null;

    /// <summary>The ID in the value of <see cref="Snapshot"/>; 0 if no backup runs.</summary>
    public static ulong SnapshotOf(StoredValue? value) => value is null ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(value.Bytes.Span);
}
