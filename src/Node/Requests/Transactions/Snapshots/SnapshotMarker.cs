using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The value of <see cref="TransactionKeys.Snapshot"/>.</summary>
/// <param name="Id">The running snapshot; 0 while one is only claimed.</param>
/// <param name="RingEpoch">The ring epoch at its start.</param>
internal sealed record SnapshotMarker(ulong Id, long RingEpoch)
{
    /// <summary>The last nine of these are unused.</summary>
    private const int Bytes = 25;

    private const int ClaimBytes = Bytes + sizeof(ulong);

    /// <summary>The snapshot whose <see cref="SnapshotFlags"/> are being set; 0 once it runs.</summary>
    public ulong Claimed { get; init; }

    public static SnapshotMarker? Of(KeyRead read)
    {
        if (read.Value is not { Bytes.Span: { Length: >= Bytes } bytes }) return null;
        return new(TransactionKeys.SnapshotOf(read.Value), BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]))
        {
            Claimed = bytes.Length >= ClaimBytes ? BinaryPrimitives.ReadUInt64LittleEndian(bytes[Bytes..]) : 0,
        };
    }

    public bool BelongsTo(ulong snapshot) => snapshot == (Id == 0 ? Claimed : Id);

    public byte[] Encode()
    {
        var bytes = new byte[Claimed == 0 ? Bytes : ClaimBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Id);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(8), RingEpoch);
        if (Claimed != 0) BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(Bytes), Claimed);
        return bytes;
    }
}
