using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>The recorded beginning and end of a log. Each number only grows, except in a repair.</summary>
/// <param name="Highest">The last event of a decided row.</param>
/// <param name="DeletedTo">Events up to this one are deleted.</param>
/// <param name="PurgedTo">Rows up to this event are removed.</param>
/// <param name="Generation">No row up to <paramref name="Highest"/> has a higher generation.</param>
internal readonly record struct JournalHead(long Highest, long DeletedTo, long PurgedTo, ulong Generation)
{
    /// <summary>Null if the log's writer has never deleted events, or is from a release that does not check for backups.</summary>
    public DeletionHolds? Holds { get; init; }

    /// <summary>The maximum of each number, and the holds of both heads.</summary>
    public JournalHead Merge(JournalHead other) => new(
        Math.Max(Highest, other.Highest), Math.Max(DeletedTo, other.DeletedTo), Math.Max(PurgedTo, other.PurgedTo),
        Math.Max(Generation, other.Generation))
    {
        Holds = DeletionHolds.Merge(Holds, other.Holds),
    };

    /// <summary>Prepares a deletion by recording, for each running backup, how much was deleted before it.</summary>
    public JournalHead HeldFor(IReadOnlyCollection<long> running) =>
        this with { Holds = (Holds ?? DeletionHolds.None).For(running, DeletedTo) };

    /// <summary>Encodes the head row.</summary>
    public byte[] Encode() => new PersistenceWire.JournalHead
    {
        Highest = Highest,
        DeletedTo = DeletedTo,
        PurgedTo = PurgedTo,
        Generation = Generation,
        Holds = Holds?.ToWire(),
    }.ToByteArray();

    /// <summary>Decodes a head row. Throws <see cref="InvalidDataException"/> if the bytes are invalid.</summary>
    public static JournalHead Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            var head = PersistenceWire.JournalHead.Parser.ParseFrom(bytes.Span);
            return new JournalHead(head.Highest, head.DeletedTo, head.PurgedTo, head.Generation)
            {
                Holds = head.Holds is null ? null : DeletionHolds.FromWire(head.Holds),
            };
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"Cannot decode a journal's head row: {e.Message}", e);
        }
    }
}
