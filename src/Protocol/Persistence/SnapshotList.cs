using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>The index of an actor's snapshots, as a read returned it. Concurrent versions merge into their union.</summary>
internal sealed class SnapshotList
{
    /// <summary>The snapshots by sequence number.</summary>
    public SortedDictionary<long, SnapshotEntry> Entries { get; } = [];

    /// <summary>For each backup, the snapshots that were listed before the first deletion during it.</summary>
    public SortedDictionary<long, SortedSet<long>> Holds { get; } = [];

    /// <summary>The context that supersedes the versions that were read.</summary>
    public ReadOnlyMemory<byte> Context { get; private init; }

    /// <summary>Extracts the list from a read reply.</summary>
    public static SnapshotList Of(ClientReply reply)
    {
        if (reply is NotFound notFound) return new SnapshotList { Context = notFound.Context };
        if (reply is not Found found) throw new InvalidOperationException($"Unexpected response to a read: {reply.GetType().Name}.");

        var list = new SnapshotList { Context = found.Context };
        var versions = found.Versions.Where(version => !version.IsDeleted)
            .Select(version => Decode(SnapshotIndex.Parser, version.Value))
            .ToList();
        foreach (var entry in versions.SelectMany(index => index.Entries).OrderBy(entry => entry.TimestampTicks))
            list.Entries[entry.SequenceNr] = entry;
        foreach (var holds in versions.SelectMany(index => index.Holds).GroupBy(hold => hold.Backup))
            list.Holds[holds.Key] = [.. holds.SelectMany(hold => hold.SequenceNrs)];
        return list;
    }

    /// <summary>Decodes a row of the snapshot store. Throws <see cref="InvalidDataException"/> if the bytes are invalid.</summary>
    public static T Decode<T>(MessageParser<T> parser, ReadOnlyMemory<byte> bytes)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(bytes.Span);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"Cannot decode a snapshot store row: {e.Message}", e);
        }
    }

    /// <summary>Holds the listed snapshots for each running backup that has no hold yet.</summary>
    public void HoldFor(IEnumerable<long> running)
    {
        foreach (var backup in running) Holds.TryAdd(backup, [.. Entries.Keys]);
    }

    public byte[] Encode() => new SnapshotIndex
    {
        Entries = { Entries.Values },
        Holds = { Holds.Select(hold => new SnapshotHold { Backup = hold.Key, SequenceNrs = { hold.Value } }) },
    }.ToByteArray();
}
