using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Encodes and decodes a replica's state for a strong key. The wire, the commit log and SSTables use the same bytes.</summary>
/// <remarks>
/// <para>The bytes are also a valid ordinary <see cref="Record"/>, whose <see cref="VersionActor.Agreement"/> counter increases with the
/// accepted ballot. Strong keys therefore work like all others in SSTables, Merkle trees and scans, and their hashes change with the
/// accepted ballot but not with promises. If a key stops being strong, ordinary merging takes over, and the copy with the later ballot
/// wins. The remaining state is in a field that only this class reads.</para>
/// <para>A key with a promise but no value is encoded as a tombstone with the lowest counter.</para>
/// </remarks>
internal static class RegisterCodec
{
    /// <summary>How many bits of a ballot's proposer fit into a counter.</summary>
    public const int ProposerBits = 20;

    /// <summary>Encodes a record.</summary>
    public static byte[] Encode(RegisterRecord record)
    {
        var ordinary = PlainRegisterCodec.IsPlain(record.Register) ? null : OrdinaryOf(record);
        var image = TransactionStateCodec.EncodeImage(record);
        var size = default(WireWriter);
        Write(ref size, ordinary, record, image);
        var bytes = new byte[size.Length];
        var writer = new WireWriter(bytes);
        Write(ref writer, ordinary, record, image);
        return bytes;
    }

    /// <summary>
    /// Decodes a record, including one written before the key became strong. The result shares memory with <paramref name="bytes"/>. Throws
    /// <see cref="InvalidDataException"/> if the bytes are not a record.
    /// </summary>
    public static RegisterRecord Decode(ReadOnlyMemory<byte> bytes)
    {
        if (DecodePlain(bytes) is { } plain) return plain;
        var ordinary = RecordCodec.Decode(bytes);
        if (!TryFindRegister(bytes, out var part))
        {
            return RegisterRecord.Of(new RegisterRecord(default, default, new Register { Before = ordinary }), default);
        }

        _ = TryFind(bytes, Wire.Record.TransactionFieldNumber, out var transaction);
        var (promised, accepted, register) = TransactionStateCodec.Decode(transaction, Read(part, plainVersion: null));
        if (ordinary.Siblings is not [{ } version] || version.Dot.Actor != VersionActor.Agreement
            || (accepted == default && version.Dot.Counter > 1))
        {
            var before = accepted == default ? ordinary : ordinary.WithoutAgreement();
            return new RegisterRecord(promised, accepted, register.Inheriting(before));
        }

        return new RegisterRecord(promised, accepted, register.Holding(version));
    }

    /// <summary>
    /// Ranks the replicas' records of a strong key, so that a lower-ranked record has nothing that a higher-ranked one lacks. The rank is 0
    /// for a bare promise, 1 for data from before the key became strong, and otherwise the accepted ballot's counter.
    /// </summary>
    public static ulong RankOf(Record record) => record.Vector.CounterOf(VersionActor.Agreement) switch
    {
        1 when record.Vector.Entries.Length == 1 => 0,
        0 => 1,
        var number => number,
    };

    /// <summary>True if the record contains Paxos state, even if only a promise. False if the bytes are not a valid record.</summary>
    public static bool IsRegister(ReadOnlyMemory<byte> record)
    {
        try
        {
            return TryFindRegister(record, out _);
        }
        catch (InvalidDataException)
        {
            // The record is corrupt. Decoding it will report that.
            return false;
        }
    }

    /// <summary>
    /// Reads only a record's ballots, which is all that most votes need. Returns the default for a record without Paxos state.
    /// </summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid record.</exception>
    public static (Ballot Promised, Ballot Accepted) BallotsOf(ReadOnlyMemory<byte> record)
    {
        if (!TryFindRegister(record, out var state)) return default;
        var part = new WireReader(state);
        var (promised, accepted) = (default(Ballot), default(Ballot));
        // The ballots come first, so the remembered writes are never scanned.
        while ((promised == default || accepted == default) && part.Next())
        {
            if ((part.Field, part.Type) is (Wire.Register.PromisedFieldNumber, WireType.Bytes))
                promised = RegisterWire.ReadBallot(part.Part());
            else if ((part.Field, part.Type) is (Wire.Register.AcceptedFieldNumber, WireType.Bytes))
                accepted = RegisterWire.ReadBallot(part.Part());
            else
                part.Skip();
        }

        return (promised, accepted);
    }

    /// <summary>
    /// Reduces a record to the part that <see cref="BallotsOf"/> reads. The result must not be stored. A corrupt record stays as it is.
    /// </summary>
    public static ReadOnlyMemory<byte> OnlyBallotsOf(ReadOnlyMemory<byte> record)
    {
        Ballot promised, accepted;
        try
        {
            (promised, accepted) = BallotsOf(record);
        }
        catch (InvalidDataException)
        {
            return record;
        }

        var size = default(WireWriter);
        WriteBallots(ref size, promised, accepted);
        var ballotBytes = size.Length;
        size.Begin(Wire.Record.RegisterFieldNumber, ballotBytes);
        var bytes = new byte[size.Length];
        var writer = new WireWriter(bytes);
        writer.Begin(Wire.Record.RegisterFieldNumber, ballotBytes);
        WriteBallots(ref writer, promised, accepted);
        return bytes;
    }

    /// <summary>
    /// The hash that a purge uses to check that all replicas hold the same record. For a strong key it covers the whole ballot, because
    /// earlier releases could accept two ballots with the same counter.
    /// </summary>
    public static ulong PurgeHashOf(ReadOnlyMemory<byte> row, Record record, ReadOnlySpan<byte> key) =>
        record.Hash(key) ^ BallotsOf(row).Accepted.Proposer;

    /// <summary>The keys of the rows that contain Paxos state.</summary>
    public static IReadOnlyCollection<ReadOnlyMemory<byte>> KeysIn(IEnumerable<ReplicaRow> rows) =>
        [.. rows.Where(row => IsRegister(row.Record)).Select(row => RowKey.KeyOf(row.RowKey))];

    /// <summary>
    /// The counter of a ballot in version vectors. No two proposals of a key share one (<see cref="RegisterRecord.Promise"/>), so counters
    /// order accepted registers exactly as their full ballots do.
    /// </summary>
    public static ulong CounterOf(Ballot ballot) => ballot.Round << ProposerBits | ballot.Proposer >> (64 - ProposerBits);

    /// <summary>The round of the latest register that a record has seen; 0 if there is none.</summary>
    public static ulong RoundOf(Record record) => record.Vector.CounterOf(VersionActor.Agreement) >> ProposerBits;

    /// <summary>The record as code for ordinary keys sees it.</summary>
    public static Record OrdinaryOf(RegisterRecord record)
    {
        var register = record.Register;
        if (register.Before is { } before && !record.HasAccepted) return before;
        var dot = new Dot(VersionActor.Agreement, VersionCounterOf(record));
        if (register.Before is { } inherited) return new Record(inherited.Vector.With(dot), inherited.Siblings, inherited.SupersededCopies);
        var past = register.Past.With(dot with { Counter = dot.Counter - 1 });
        return new Record(past.With(dot),
        [
            new Sibling
            {
                Dot = dot,
                Past = past,
                WriteId = register.WrittenBy,
                Timestamp = new HybridTimestamp(register.WrittenBy.Number),
                ExpiresAtUnixMilliseconds = register.ExpiresAtUnixMilliseconds,
                IsTombstone = register.IsDeleted,
                Value = register.Value,
                ContentType = register.ContentType,
            },
        ]);
    }

    /// <summary>Reads a writer's or a lease holder's ID. Throws <see cref="InvalidDataException"/> if it has the wrong length.</summary>
    public static Guid GuidOf(ReadOnlyMemory<byte> bytes, string role) => bytes.Length == 16
        ? new Guid(bytes.Span)
        : throw new InvalidDataException($"A strong key's {role} ID has {bytes.Length} bytes; expected 16.");

    private static ulong VersionCounterOf(RegisterRecord record) => record.HasAccepted ? CounterOf(record.Accepted) : 1;

    /// <summary>Decodes the record of a key that has only ever been strong; null for any other.</summary>
    private static RegisterRecord? DecodePlain(ReadOnlyMemory<byte> bytes)
    {
        if (!PlainRegisterCodec.TryRead(bytes, out var version, out var state, out var transaction)) return null;
        try
        {
            var record = TransactionStateCodec.Decode(transaction, Read(state, version));
            return record.HasAccepted || version.Counter == 1 ? record : null;
        }
        catch (ArgumentException)
        {
            // The write ID is malformed. The general decoder reports that.
            return null;
        }
    }

    private static bool TryFindRegister(ReadOnlyMemory<byte> record, out ReadOnlyMemory<byte> register) =>
        TryFind(record, Wire.Record.RegisterFieldNumber, out register);

    private static bool TryFind(ReadOnlyMemory<byte> record, int field, out ReadOnlyMemory<byte> part)
    {
        var reader = new WireReader(record);
        while (reader.Next())
        {
            if (reader.Field == field && reader.Type == WireType.Bytes)
            {
                part = reader.Bytes();
                return true;
            }

            reader.Skip();
        }

        part = default;
        return false;
    }

    /// <summary>Writes the ordinary record, followed by the Paxos state and the transaction state in their own fields.</summary>
    private static void Write(ref WireWriter writer, Record? ordinary, RegisterRecord record, byte[] image)
    {
        if (ordinary is null) PlainRegisterCodec.Write(ref writer, record.Register, VersionCounterOf(record));
        else RecordCodec.Write(ref writer, ordinary);
        var size = default(WireWriter);
        Write(ref size, record);
        writer.Begin(Wire.Record.RegisterFieldNumber, size.Length);
        Write(ref writer, record);
        TransactionStateCodec.WriteField(ref writer, record.Register, image);
    }

    private static void Write(ref WireWriter writer, RegisterRecord record)
    {
        var register = record.Register;
        WriteBallots(ref writer, record.Promised, record.Accepted);
        writer.Number(Wire.Register.RevisionFieldNumber, register.Revision);
        writer.Fixed64(Wire.Register.ForgottenUpToFieldNumber, register.ForgottenUpTo);
        writer.Raw(register.Remembered.Encoded);
        if (register.Lease is { } lease)
        {
            var size = default(WireWriter);
            Write(ref size, lease);
            writer.Begin(Wire.Register.LeaseFieldNumber, size.Length);
            Write(ref writer, lease);
        }
    }

    private static void WriteBallots(ref WireWriter writer, Ballot promised, Ballot accepted)
    {
        RegisterWire.Write(ref writer, Wire.Register.PromisedFieldNumber, promised);
        if (accepted != default) RegisterWire.Write(ref writer, Wire.Register.AcceptedFieldNumber, accepted);
    }

    private static void Write(ref WireWriter writer, RegisterLease lease)
    {
        writer.Guid(Wire.Lease.HolderFieldNumber, lease.Holder);
        writer.Number(Wire.Lease.DurationMillisecondsFieldNumber, (ulong)lease.DurationMilliseconds);
        writer.Number(Wire.Lease.FencingTokenFieldNumber, lease.FencingToken);
    }

    /// <summary>Reads the output of <see cref="Write(ref WireWriter, RegisterRecord)"/>.</summary>
    /// <param name="state">The Paxos state.</param>
    /// <param name="plainVersion">The version that holds the register's value; null to leave the value unset.</param>
    private static RegisterRecord Read(ReadOnlyMemory<byte> state, in WireSibling? plainVersion)
    {
        var (promised, accepted) = (default(Ballot), default(Ballot));
        var (revision, forgottenUpTo, lease) = (0ul, 0ul, default(RegisterLease?));
        var remembered = default(RememberedWrites);
        // Entries after the first run in the usual layout. Appending them one at a time would take quadratic time.
        List<RememberedWrite>? others = null;
        var reader = new WireReader(state);
        for (var start = 0; reader.Next(); start = reader.Position)
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.Register.PromisedFieldNumber, WireType.Bytes):
                    promised = RegisterWire.ReadBallot(reader.Part());
                    break;
                case (Wire.Register.AcceptedFieldNumber, WireType.Bytes):
                    accepted = RegisterWire.ReadBallot(reader.Part());
                    break;
                case (Wire.Register.RevisionFieldNumber, WireType.Varint):
                    revision = reader.Varint();
                    break;
                case (Wire.Register.ForgottenUpToFieldNumber, WireType.Fixed64):
                    forgottenUpTo = reader.Fixed64();
                    break;
                case (Wire.Register.RememberedFieldNumber, WireType.Bytes)
                    when remembered.Count == 0 && others is null && RememberedWrites.Wrap(state[start..]) is { Count: > 0 } run:
                    remembered = run;
                    state = state[(start + run.Encoded.Length)..];
                    reader = new WireReader(state);
                    break;
                case (Wire.Register.RememberedFieldNumber, WireType.Bytes):
                    (others ??= []).Add(RememberedWrites.Decode(reader.Part()));
                    break;
                case (Wire.Register.LeaseFieldNumber, WireType.Bytes):
                    lease = ReadLease(reader.Part());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        // Dots count from 1, so such a register could not be encoded again.
        if (accepted != default && CounterOf(accepted) == 0) throw new InvalidDataException("A strong key's accepted ballot is invalid.");
        var version = plainVersion.GetValueOrDefault();
        return new RegisterRecord(promised, accepted, new Register
        {
            Revision = revision,
            ForgottenUpTo = forgottenUpTo,
            Remembered = others is null ? remembered : remembered.Concat([.. others]),
            Lease = lease,
            IsDeleted = plainVersion is null || version.IsTombstone,
            Value = version.Value,
            ContentType = version.ContentType.IsEmpty ? "" : version.ContentTypeText(),
            ExpiresAtUnixMilliseconds = version.ExpiresAt,
            WrittenBy = plainVersion is null ? default : version.WriteId,
        });
    }

    private static RegisterLease ReadLease(WireReader reader)
    {
        var (holder, duration, token) = (Guid.Empty, 0L, 0ul);
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is (Wire.Lease.HolderFieldNumber, WireType.Bytes))
                holder = GuidOf(reader.Bytes(), "lease holder");
            else if ((reader.Field, reader.Type) is (Wire.Lease.DurationMillisecondsFieldNumber, WireType.Varint))
                duration = (long)reader.Varint();
            else if ((reader.Field, reader.Type) is (Wire.Lease.FencingTokenFieldNumber, WireType.Varint))
                token = reader.Varint();
            else
                reader.Skip();
        }

        return new RegisterLease(holder, duration, token);
    }
}
