using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The first byte of a key in a stream's tree.</summary>
internal enum StreamSection : byte
{
    Entry,
    Group,
    Consumer,
    Pending,

    /// <summary>The IDs of the pending entries again, by consumer.</summary>
    ConsumerPending,
}

/// <summary>The metadata of a stream.</summary>
/// <param name="LastId">The highest ID that has been assigned.</param>
/// <param name="HighestDeletedId">The highest ID that <c>XDEL</c> has removed.</param>
/// <param name="Added">The number of entries that were ever added.</param>
/// <param name="Length">The number of entries.</param>
internal readonly record struct StreamState(StreamId LastId, StreamId HighestDeletedId, long Added, long Length)
{
    public static StreamState Decode(ReadOnlySpan<byte> bytes) => bytes.IsEmpty
        ? default
        : new(StreamId.Decode(bytes), StreamId.Decode(bytes[16..]), StreamCoding.Number(bytes[32..]), StreamCoding.Number(bytes[40..]));

    public byte[] Encode() => [.. LastId.Encode(), .. HighestDeletedId.Encode(), .. StreamCoding.Numbers(Added, Length)];
}

/// <param name="Id">The entry's ID.</param>
/// <param name="Fields">Alternating names and values.</param>
internal readonly record struct StreamEntry(StreamId Id, IReadOnlyList<ReadOnlyMemory<byte>> Fields)
{
    public static StreamEntry Decode(TreeEntry entry)
    {
        var fields = new List<ReadOnlyMemory<byte>>();
        for (var reader = new WireReader(entry.Value); reader.HasMore;) fields.Add(reader.Bytes());
        return new StreamEntry(StreamCoding.IdOf(entry), fields);
    }
}

/// <param name="Name">The group's name.</param>
/// <param name="LastId">The last ID that was delivered.</param>
/// <param name="EntriesRead">How many entries had been added up to that ID; -1 if that is unknown.</param>
internal readonly record struct GroupState(ReadOnlyMemory<byte> Name, StreamId LastId, long EntriesRead)
{
    public static GroupState Decode(TreeEntry entry) =>
        new(entry.Key[1..], StreamId.Decode(entry.Value.Span), StreamCoding.Number(entry.Value.Span[StreamId.Bytes..]));

    public byte[] Encode() => [.. LastId.Encode(), .. StreamCoding.Numbers(EntriesRead)];
}

/// <param name="Name">The consumer's name.</param>
/// <param name="SeenAt">The Unix time in milliseconds of its last command.</param>
/// <param name="ActiveAt">The time at which it last received an entry; -1 for never.</param>
internal readonly record struct StreamConsumer(ReadOnlyMemory<byte> Name, long SeenAt, long ActiveAt)
{
    public static StreamConsumer Decode(TreeEntry entry) =>
        new(StreamCoding.SplitKey(entry).Suffix, StreamCoding.Number(entry.Value.Span), StreamCoding.Number(entry.Value.Span[8..]));

    public byte[] Encode() => StreamCoding.Numbers(SeenAt, ActiveAt);
}

/// <summary>An entry that has been delivered to a consumer, and not yet acknowledged.</summary>
internal readonly record struct PendingEntry(StreamId Id, ReadOnlyMemory<byte> Consumer, long DeliveredAt, long Deliveries)
{
    public static PendingEntry Decode(TreeEntry entry) =>
        new(StreamCoding.IdOf(entry), entry.Value[16..], StreamCoding.Number(entry.Value.Span), StreamCoding.Number(entry.Value.Span[8..]));

    public byte[] Encode() => [.. StreamCoding.Numbers(DeliveredAt, Deliveries), .. Consumer.Span];
}

/// <summary>The encodings that the records of a stream share.</summary>
internal static class StreamCoding
{
    public static long Number(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt64LittleEndian(bytes);

    public static byte[] Numbers(params ReadOnlySpan<long> numbers)
    {
        var bytes = new byte[numbers.Length * sizeof(long)];
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(i * sizeof(long)), numbers[i]);
        return bytes;
    }

    /// <summary>Writes each string after its length.</summary>
    public static byte[] Strings(params IReadOnlyList<ReadOnlyMemory<byte>> strings)
    {
        var size = default(WireWriter);
        Write(ref size);
        var bytes = new byte[size.Length];
        var writer = new WireWriter(bytes);
        Write(ref writer);
        return bytes;

        void Write(ref WireWriter target)
        {
            foreach (var text in strings)
            {
                target.Varint((ulong)text.Length);
                target.Raw(text.Span);
            }
        }
    }

    /// <summary>The ID at the end of a key.</summary>
    public static StreamId IdOf(TreeEntry entry) => StreamId.Decode(entry.Key.Span[^StreamId.Bytes..]);

    /// <summary>Splits the key of a consumer or a pending entry.</summary>
    public static (ReadOnlyMemory<byte> Group, ReadOnlyMemory<byte> Suffix) SplitKey(TreeEntry entry)
    {
        var reader = new WireReader(entry.Key[1..]);
        return (reader.Bytes(), entry.Key[(1 + reader.Position)..]);
    }
}
