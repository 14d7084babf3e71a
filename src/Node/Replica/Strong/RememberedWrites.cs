using System.Buffers.Binary;
using System.Collections;
using System.Runtime.CompilerServices;
using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>A write that a register remembers in order to deduplicate retries.</summary>
/// <param name="Writer">The sender (<see cref="WriteId.Source"/>).</param>
/// <param name="Stamp">The sender's time-based sequence number for the write (<see cref="WriteId.Number"/>).</param>
/// <param name="Answer">The result to return to the sender.</param>
internal readonly record struct RememberedWrite(Guid Writer, ulong Stamp, RegisterResponse Answer);

/// <summary>The last write of each writer that a register remembers. Immutable; the default is empty.</summary>
/// <remarks>
/// A write changes only one entry, so the entries stay encoded, as consecutive <c>Register.remembered</c> fields. Each has this layout:
/// <code>
/// tag, length (1 byte) | tag, 16, writer | [tag, stamp (8 bytes)] | the result, as varint fields
/// </code>
/// </remarks>
[CollectionBuilder(typeof(RememberedWrites), nameof(Of))]
internal readonly struct RememberedWrites : IReadOnlyCollection<RememberedWrite>
{
    private const byte EntryTag = (Wire.Register.RememberedFieldNumber << 3) | (int)WireType.Bytes;
    private const byte WriterTag = (Wire.RememberedWrite.WriterFieldNumber << 3) | (int)WireType.Bytes;
    private const byte StampTag = (Wire.RememberedWrite.StampFieldNumber << 3) | (int)WireType.Fixed64;
    private const int HeaderBytes = 2;
    private const int WriterBytes = 16;
    private const int WriterOffset = HeaderBytes + 2;
    private const int WriterEnd = WriterOffset + WriterBytes;
    private const int StampEnd = WriterEnd + 1 + sizeof(ulong);
    private const int MaximumEntryBytes = HeaderBytes + sbyte.MaxValue;

    private readonly ReadOnlyMemory<byte> _encoded;

    private RememberedWrites(ReadOnlyMemory<byte> encoded, int count) => (_encoded, Count) = (encoded, count);

    public int Count { get; }

    /// <summary>The entries, as fields of a <c>Register</c> message.</summary>
    public ReadOnlySpan<byte> Encoded => _encoded.Span;

    public static RememberedWrites Of(ReadOnlySpan<RememberedWrite> writes)
    {
        if (writes.IsEmpty) return default;
        var bytes = new byte[writes.Length * MaximumEntryBytes];
        var length = 0;
        foreach (var write in writes) length += Encode(write, bytes.AsSpan(length));
        return new RememberedWrites(bytes.AsMemory(0, length), writes.Length);
    }

    /// <summary>Wraps the leading fields that are entries in the usual layout, without copying them.</summary>
    public static RememberedWrites Wrap(ReadOnlyMemory<byte> fields)
    {
        var bytes = fields.Span;
        var (at, count) = (0, 0);
        for (; StartsWithEntry(bytes[at..]); at = EndOf(bytes, at)) count++;
        return new RememberedWrites(fields[..at], count);
    }

    /// <summary>Decodes a <c>RememberedWrite</c> message in any layout.</summary>
    /// <exception cref="InvalidDataException">The message is invalid.</exception>
    public static RememberedWrite Decode(WireReader reader)
    {
        var (writer, stamp, isRefused, revision) = (Guid.Empty, 0ul, false, 0ul);
        var (number, unfit, isHeld) = (0L, 0u, false);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.RememberedWrite.WriterFieldNumber, WireType.Bytes):
                    writer = RegisterCodec.GuidOf(reader.Bytes(), "writer");
                    break;
                case (Wire.RememberedWrite.StampFieldNumber, WireType.Fixed64):
                    stamp = reader.Fixed64();
                    break;
                case (Wire.RememberedWrite.IsRefusedFieldNumber, WireType.Varint):
                    isRefused = reader.Flag();
                    break;
                case (Wire.RememberedWrite.RevisionFieldNumber, WireType.Varint):
                    revision = reader.Varint();
                    break;
                case (Wire.RememberedWrite.NumberFieldNumber, WireType.Varint):
                    number = (long)reader.Varint();
                    break;
                case (Wire.RememberedWrite.UnfitValueFieldNumber, WireType.Varint):
                    unfit = reader.Number32();
                    break;
                case (Wire.RememberedWrite.IsHeldFieldNumber, WireType.Varint):
                    isHeld = reader.Flag();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new RememberedWrite(writer, stamp, new RegisterResponse(!isRefused, revision)
        {
            Number = number,
            Unfit = unfit == 0 ? null : (UnfitValueReason)unfit,
            IsHeld = isHeld,
        });
    }

    /// <summary>A writer's last write; null if it is not remembered.</summary>
    public RememberedWrite? Find(Guid writer) => OffsetOf(writer) is >= 0 and var at ? DecodeAt(at) : null;

    /// <summary>The write with the lowest stamp. The collection must not be empty.</summary>
    public RememberedWrite Oldest()
    {
        var bytes = Encoded;
        var (oldest, lowest) = (0, ulong.MaxValue);
        for (var at = 0; at < bytes.Length; at = EndOf(bytes, at))
        {
            var stamp = StampAt(bytes, at);
            if (stamp < lowest) (oldest, lowest) = (at, stamp);
        }

        return DecodeAt(oldest);
    }

    /// <summary>The highest stamp; 0 if there is none.</summary>
    public ulong HighestStamp()
    {
        var bytes = Encoded;
        var highest = 0UL;
        for (var at = 0; at < bytes.Length; at = EndOf(bytes, at)) highest = Math.Max(highest, StampAt(bytes, at));
        return highest;
    }

    /// <summary>Appends a write, and removes its writer's previous one.</summary>
    public RememberedWrites With(RememberedWrite write)
    {
        Span<byte> entry = stackalloc byte[MaximumEntryBytes];
        return Replace(write.Writer, entry[..Encode(write, entry)]);
    }

    /// <summary>Removes a writer's entry.</summary>
    public RememberedWrites Without(Guid writer) => Replace(writer, []);

    public RememberedWrites Concat(RememberedWrites later) =>
        Count == 0 ? later : new RememberedWrites((byte[])[.. Encoded, .. later.Encoded], Count + later.Count);

    public IEnumerator<RememberedWrite> GetEnumerator()
    {
        for (var at = 0; at < _encoded.Length; at = EndOf(Encoded, at)) yield return DecodeAt(at);
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static int Encode(RememberedWrite write, Span<byte> entry)
    {
        var writer = new WireWriter(entry[HeaderBytes..]);
        writer.Guid(Wire.RememberedWrite.WriterFieldNumber, write.Writer);
        writer.Fixed64(Wire.RememberedWrite.StampFieldNumber, write.Stamp);
        writer.Flag(Wire.RememberedWrite.IsRefusedFieldNumber, !write.Answer.IsMade);
        writer.Number(Wire.RememberedWrite.RevisionFieldNumber, write.Answer.Revision);
        writer.Number(Wire.RememberedWrite.NumberFieldNumber, (ulong)write.Answer.Number);
        writer.Number(Wire.RememberedWrite.UnfitValueFieldNumber, (uint)(write.Answer.Unfit ?? 0));
        writer.Flag(Wire.RememberedWrite.IsHeldFieldNumber, write.Answer.IsHeld);
        (entry[0], entry[1]) = (EntryTag, (byte)writer.Length);
        return HeaderBytes + writer.Length;
    }

    /// <summary>True if the bytes start with a valid entry in the usual layout, which <see cref="Decode"/> cannot fail to read.</summary>
    private static bool StartsWithEntry(ReadOnlySpan<byte> bytes)
    {
        const int MaximumVarintBytes = 10;
        if (bytes is not [EntryTag, <= (byte)sbyte.MaxValue, WriterTag, WriterBytes, ..]) return false;
        var end = EndOf(bytes, 0);
        if (end < WriterEnd || end > bytes.Length) return false;
        var at = HasStamp(bytes, 0) ? StampEnd : WriterEnd;
        while (at < end)
        {
            var tag = bytes[at++];
            if (tag is 0 or > (byte)sbyte.MaxValue || (WireType)(tag & 7) != WireType.Varint) return false;
            var start = at;
            while (at < end && bytes[at] > sbyte.MaxValue) at++;
            if (++at - start > MaximumVarintBytes) return false;
        }

        return at == end;
    }

    private static int EndOf(ReadOnlySpan<byte> bytes, int at) => at + HeaderBytes + bytes[at + 1];

    private static bool HasStamp(ReadOnlySpan<byte> bytes, int at) =>
        HeaderBytes + bytes[at + 1] >= StampEnd && bytes[at + WriterEnd] == StampTag;

    private static ulong StampAt(ReadOnlySpan<byte> bytes, int at) =>
        HasStamp(bytes, at) ? BinaryPrimitives.ReadUInt64LittleEndian(bytes[(at + WriterEnd + 1)..]) : 0;

    private RememberedWrite DecodeAt(int at) => Decode(new WireReader(_encoded[(at + HeaderBytes)..EndOf(Encoded, at)]));

    /// <summary>The offset of a writer's entry; -1 if there is none.</summary>
    private int OffsetOf(Guid writer)
    {
        var bytes = Encoded;
        for (var at = 0; at < bytes.Length; at = EndOf(bytes, at))
        {
            if (new Guid(bytes.Slice(at + WriterOffset, WriterBytes)) == writer) return at;
        }

        return -1;
    }

    /// <summary>Removes a writer's entry, if any, and appends another entry, if any.</summary>
    private RememberedWrites Replace(Guid writer, ReadOnlySpan<byte> entry)
    {
        var bytes = Encoded;
        var at = OffsetOf(writer);
        byte[] next = at < 0 ? [.. bytes, .. entry] : [.. bytes[..at], .. bytes[EndOf(bytes, at)..], .. entry];
        return new RememberedWrites(next, Count - (at < 0 ? 0 : 1) + (entry.IsEmpty ? 0 : 1));
    }
}
