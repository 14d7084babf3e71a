using System.Collections.Immutable;
using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>One version of a journal row: the claim to the row, and what was proposed for it, if anything.</summary>
/// <param name="Promised">The claim of the writer of this version.</param>
/// <param name="Accepted">
/// The claim under which the entry (or "no entry") was proposed; <see cref="LogClaim.None"/> if nothing was proposed.
/// </param>
/// <param name="Entry">The events; null for none.</param>
internal sealed record JournalRow(LogClaim Promised, LogClaim Accepted, Entry? Entry)
{
    /// <summary>Encodes the version.</summary>
    public byte[] Encode() => new PersistenceWire.JournalRow
    {
        Promised = ToWire(Promised),
        Accepted = Entry is null ? null : ToWire(Accepted),
        Entry = Entry,
        Emptied = Entry is null && Accepted != LogClaim.None ? ToWire(Accepted) : null,
    }.ToByteArray();

    /// <summary>Decodes a version. Throws <see cref="InvalidDataException"/> if the bytes are invalid.</summary>
    public static JournalRow Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            var row = PersistenceWire.JournalRow.Parser.ParseFrom(bytes.Span);
            return row.Promised is null || (row.Entry is null) != (row.Accepted is null)
                ? throw new InvalidDataException("A journal row has no claim or has an incomplete entry.")
                : new JournalRow(
                    FromWire(row.Promised), (row.Accepted ?? row.Emptied) is { } accepted ? FromWire(accepted) : LogClaim.None, row.Entry);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"Cannot decode a journal row: {e.Message}", e);
        }
    }

    private static PersistenceWire.Claim ToWire(LogClaim claim) =>
        new() { Generation = claim.Generation, Writer = ByteString.CopyFrom(claim.Writer.ToByteArray(bigEndian: true)) };

    private static LogClaim FromWire(PersistenceWire.Claim claim) => claim.Writer.Length == 16
        ? new LogClaim(claim.Generation, new Guid(claim.Writer.Span, bigEndian: true))
        : throw new InvalidDataException($"A journal row's claim has a writer ID of {claim.Writer.Length} bytes; expected 16.");
}

/// <summary>The result of reading a row: its concurrent versions, and the context that supersedes exactly them.</summary>
internal sealed record RowState(ImmutableArray<JournalRow> Versions, ReadOnlyMemory<byte> Context)
{
    /// <summary>True if every replica that responded has exactly these versions.</summary>
    public bool IsAgreed { get; init; }

    /// <summary>The state of a row that has not been read, and is expected to be missing.</summary>
    public static RowState Unseen { get; } = new([], ReadOnlyMemory<byte>.Empty);

    /// <summary>The highest claim in any version.</summary>
    public LogClaim Promised => Versions.IsEmpty ? LogClaim.None : Versions.Max(version => version.Promised);

    /// <summary>The proposal with the highest claim, or null. It has no entry if the row was abandoned.</summary>
    public JournalRow? Latest => Versions.Where(version => version.Accepted != LogClaim.None).MaxBy(version => version.Accepted);

    /// <summary>The entry proposed under the highest claim; null for none. If the row has a decided entry, it is this one.</summary>
    public JournalRow? Accepted => Latest is { Entry: not null } latest ? latest : null;

    /// <summary>Extracts the state from a read reply.</summary>
    public static RowState Of(ClientReply reply) => reply switch
    {
        Found found => new RowState(
            [.. found.Versions.Where(version => !version.IsDeleted).Select(version => JournalRow.Decode(version.Value))], found.Context)
        {
            IsAgreed = found.IsAgreed,
        },
        NotFound notFound => new RowState([], notFound.Context),
        RequestFailure failure => throw new AkkaKvException(failure),
        _ => throw new InvalidOperationException($"Unexpected response to a read: {reply.GetType().Name}."),
    };
}
