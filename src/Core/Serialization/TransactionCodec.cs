using System.Collections.Immutable;
using System.Security.Cryptography;
using Google.Protobuf;
using Operation = AkkaKv.Protocol.Wire.Transact.Types.Operation;

namespace AkkaKv.Protocol;

/// <summary>Converts transactions and their results to and from their wire types.</summary>
internal static class TransactionCodec
{
    public static Wire.Transact ToWire(Transact request)
    {
        var wire = new Wire.Transact
        {
            Conditions = { request.Conditions.Select(ToWire) },
            Operations = { request.Operations.Select(ToWire) },
            WriteId = request.WriteId is { } id ? RecordCodec.ToWire(id) : null,
            Reservation = request.Reservation == Guid.Empty ? ByteString.Empty : ClientCodec.ToWire(request.Reservation),
            ReservesForMilliseconds = (uint)request.ReservesFor.TotalMilliseconds,
        };
        if (request.Timeout is { } timeout) wire.TimeoutMilliseconds = LaneCodec.Milliseconds(timeout);
        return wire;
    }

    public static Transact FromWire(Wire.Transact wire) => new([.. wire.Conditions.Select(FromWire)], [.. wire.Operations.Select(FromWire)])
    {
        WriteId = wire.WriteId is { } id ? RecordCodec.FromWire(id) : null,
        Timeout = wire.HasTimeoutMilliseconds ? TimeSpan.FromMilliseconds(wire.TimeoutMilliseconds) : null,
        Reservation = wire.Reservation.IsEmpty ? Guid.Empty : new Guid(wire.Reservation.Span),
        ReservesFor = TimeSpan.FromMilliseconds(wire.ReservesForMilliseconds),
    };

    public static Transact Decode(ReadOnlyMemory<byte> bytes) =>
        bytes.Length > TransactionLimits.SmallBytes ? DecodeInPlace(bytes) : FromWire(Wire.Transact.Parser.ParseFrom(bytes.Span));

    /// <summary>The SHA-256 of the encoded conditions and operations. A large request is encoded one entry at a time.</summary>
    public static byte[] HashOf(Transact request)
    {
        if (!TransactionLimits.IsLarge(request))
            return SHA256.HashData(ToWire(new Transact(request.Conditions, request.Operations)).ToByteArray());
        using var hash = SHA256.Create();
        using var stream = new CryptoStream(Stream.Null, hash, CryptoStreamMode.Write);
        using var output = new CodedOutputStream(stream, leaveOpen: true);
        foreach (var condition in request.Conditions) Write(Wire.Transact.ConditionsFieldNumber, ToWire(condition));
        foreach (var operation in request.Operations) Write(Wire.Transact.OperationsFieldNumber, ToWire(operation));
        output.Flush();
        stream.FlushFinalBlock();
        return hash.Hash!;

        void Write(int field, IMessage entry)
        {
            output.WriteTag(field, WireFormat.WireType.LengthDelimited);
            output.WriteMessage(entry);
        }
    }

    public static Wire.Transacted ToWire(Transacted reply) => new() { Results = { reply.Results.Select(ToWire) } };

    public static Transacted FromWire(Wire.Transacted wire) => new([.. wire.Results.Select(FromWire)]);

    /// <summary>Decodes without copying the values, and stops at the limit on entries, because a message can hold millions.</summary>
    private static Transact DecodeInPlace(ReadOnlyMemory<byte> bytes)
    {
        var operations = ImmutableArray.CreateBuilder<ClientRequest>();
        var otherFields = new Wire.Transact();
        var reader = new WireReader(bytes);
        for (var start = 0; reader.Next(); start = reader.Position)
        {
            if (reader is { Field: Wire.Transact.OperationsFieldNumber, Type: WireType.Bytes })
            {
                operations.Add(ReadOperation(reader.Part()));
            }
            else
            {
                reader.Skip();
                otherFields.MergeFrom(bytes.Span[start..reader.Position]);
            }

            if (TransactionLimits.ValidateCounts(otherFields.Conditions.Count, operations.Count) is { } tooMany)
                throw new InvalidDataException($"it has more than {tooMany.Limit} {tooMany.Unit}");
        }

        return FromWire(otherFields) with { Operations = operations.DrainToImmutable() };
    }

    private static ClientRequest ReadOperation(WireReader reader)
    {
        if (!reader.Next() || reader is not { Field: Operation.PutFieldNumber, Type: WireType.Bytes })
            return FromWire(Operation.Parser.ParseFrom(reader.Message.Span));
        var put = RequestWire.ReadPut(reader.Part());
        // A cached key must not keep the whole message in memory.
        return put with { Key = put.Key.ToArray() };
    }

    private static Wire.Transact.Types.Condition ToWire(TransactionCondition condition) => new()
    {
        Key = ClientCodec.Wrap(condition.Key),
        Kind = (uint)condition.Kind,
        Version = condition.Version,
        FencingToken = condition.FencingToken,
    };

    private static TransactionCondition FromWire(Wire.Transact.Types.Condition wire) =>
        new(wire.Key.Memory, (TransactionConditionKind)wire.Kind) { Version = wire.Version, FencingToken = wire.FencingToken };

    private static Operation ToWire(ClientRequest operation) => operation switch
    {
        Get get => new() { Get = ClientCodec.ToWire(get) },
        Put put => new() { Put = ClientCodec.ToWire(put) },
        Delete delete => new() { Delete = ClientCodec.ToWire(delete) },
        Add add => new() { Add = ClientCodec.ToWire(add) },
        _ => throw new ArgumentException($"A transaction cannot contain a {operation.GetType().Name}.", nameof(operation)),
    };

    private static ClientRequest FromWire(Operation wire) => wire.RequestCase switch
    {
        Operation.RequestOneofCase.Get => ClientCodec.FromWire(wire.Get),
        Operation.RequestOneofCase.Put => ClientCodec.FromWire(wire.Put),
        Operation.RequestOneofCase.Delete => ClientCodec.FromWire(wire.Delete),
        Operation.RequestOneofCase.Add => ClientCodec.FromWire(wire.Add),
        _ => throw new InvalidDataException("A transaction contains an operation that this release does not support."),
    };

    private static Wire.Transacted.Types.Result ToWire(OperationResult result)
    {
        var wire = new Wire.Transacted.Types.Result
        {
            Version = result.Version,
            Value = ClientCodec.Wrap(result.Value),
            ContentType = result.ContentType,
        };
        if (result.ExpiresAtUnixMilliseconds is { } end) wire.ExpiresAt = end;
        return wire;
    }

    private static OperationResult FromWire(Wire.Transacted.Types.Result wire) => new(wire.Version)
    {
        Value = wire.Value.Memory,
        ContentType = wire.ContentType,
        ExpiresAtUnixMilliseconds = wire.HasExpiresAt ? wire.ExpiresAt : null,
    };
}
