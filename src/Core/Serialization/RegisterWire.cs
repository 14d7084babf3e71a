namespace AkkaKv.Protocol;

/// <summary>Reads and writes the messages between owners of strong keys, and ballots, without the generated types.</summary>
internal static class RegisterWire
{
    public static void Write(ref WireWriter writer, RegisterRequest request)
    {
        writer.Bytes(Wire.RegisterRequest.KeyFieldNumber, request.Key.Span);
        if (request is RegisterPrepare prepare) Write(ref writer, Wire.RegisterRequest.BallotFieldNumber, prepare.Ballot);
        if (request is RegisterAccept accept) writer.Bytes(Wire.RegisterRequest.RecordFieldNumber, accept.Record.Span);
        writer.Number(Wire.RegisterRequest.RegisterLimitBytesFieldNumber, (ulong)request.RegisterLimitBytes);
    }

    public static RegisterPrepare ReadPrepare(WireReader reader)
    {
        var (key, ballot, _, limit) = ReadRequest(reader);
        return new RegisterPrepare(key, ballot) { RegisterLimitBytes = limit };
    }

    public static RegisterQuery ReadQuery(WireReader reader)
    {
        var (key, _, _, limit) = ReadRequest(reader);
        return new RegisterQuery(key) { RegisterLimitBytes = limit };
    }

    public static RegisterAccept ReadAccept(WireReader reader)
    {
        var (key, _, record, limit) = ReadRequest(reader);
        return new RegisterAccept(key, record) { RegisterLimitBytes = limit };
    }

    public static void Write(ref WireWriter writer, RegisterVote vote)
    {
        writer.Flag(Wire.RegisterVote.IsGrantedFieldNumber, vote.IsGranted);
        Write(ref writer, Wire.RegisterVote.PromisedFieldNumber, vote.Promised);
        writer.Bytes(Wire.RegisterVote.RecordFieldNumber, vote.Record.Span);
        writer.Flag(Wire.RegisterVote.IsNewKeyFieldNumber, vote.IsNewKey);
        if (vote.Accepted != default) Write(ref writer, Wire.RegisterVote.AcceptedFieldNumber, vote.Accepted);
    }

    public static RegisterVote ReadVote(WireReader reader)
    {
        var (isGranted, promised, isNewKey) = (false, default(Ballot), false);
        var accepted = default(Ballot);
        ReadOnlyMemory<byte> record = default;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.RegisterVote.IsGrantedFieldNumber, WireType.Varint):
                    isGranted = reader.Flag();
                    break;
                case (Wire.RegisterVote.PromisedFieldNumber, WireType.Bytes):
                    promised = ReadBallot(reader.Part(), promised);
                    break;
                case (Wire.RegisterVote.RecordFieldNumber, WireType.Bytes):
                    record = reader.Bytes();
                    break;
                case (Wire.RegisterVote.IsNewKeyFieldNumber, WireType.Varint):
                    isNewKey = reader.Flag();
                    break;
                case (Wire.RegisterVote.AcceptedFieldNumber, WireType.Bytes):
                    accepted = ReadBallot(reader.Part(), accepted);
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new RegisterVote(isGranted, promised) { Record = record, IsNewKey = isNewKey, Accepted = accepted };
    }

    /// <summary>Writes a ballot as a field of a message, even the default one.</summary>
    public static void Write(ref WireWriter writer, int field, Ballot ballot)
    {
        var size = default(WireWriter);
        Write(ref size, ballot);
        writer.Begin(field, size.Length);
        Write(ref writer, ballot);
    }

    /// <summary>Reads a ballot.</summary>
    /// <param name="reader">The ballot's part of a message.</param>
    /// <param name="earlier">The value from an earlier occurrence of the field. Protobuf merges repeated occurrences.</param>
    public static Ballot ReadBallot(WireReader reader, Ballot earlier = default)
    {
        var (round, proposer) = earlier;
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is (Wire.Ballot.RoundFieldNumber, WireType.Varint)) round = reader.Varint();
            else if ((reader.Field, reader.Type) is (Wire.Ballot.ProposerFieldNumber, WireType.Fixed64)) proposer = reader.Fixed64();
            else reader.Skip();
        }

        return new Ballot(round, proposer);
    }

    private static void Write(ref WireWriter writer, Ballot ballot)
    {
        writer.Number(Wire.Ballot.RoundFieldNumber, ballot.Round);
        writer.Fixed64(Wire.Ballot.ProposerFieldNumber, ballot.Proposer);
    }

    private static (ReadOnlyMemory<byte> Key, Ballot Ballot, ReadOnlyMemory<byte> Record, int LimitBytes) ReadRequest(WireReader reader)
    {
        ReadOnlyMemory<byte> key = default, record = default;
        var ballot = default(Ballot);
        var limitBytes = 0;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.RegisterRequest.KeyFieldNumber, WireType.Bytes):
                    key = reader.Bytes();
                    break;
                case (Wire.RegisterRequest.BallotFieldNumber, WireType.Bytes):
                    ballot = ReadBallot(reader.Part(), ballot);
                    break;
                case (Wire.RegisterRequest.RecordFieldNumber, WireType.Bytes):
                    record = reader.Bytes();
                    break;
                case (Wire.RegisterRequest.RegisterLimitBytesFieldNumber, WireType.Varint):
                    limitBytes = (int)reader.Varint();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return (key, ballot, record, limitBytes);
    }
}
