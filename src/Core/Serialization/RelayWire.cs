using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Reads and writes a <see cref="RelayedWrite"/> without the generated types, which would copy its value.</summary>
internal static class RelayWire
{
    public static void Write(ref WireWriter writer, RelayedWrite write)
    {
        writer.Fixed64(Wire.RelayedWrite.OriginFieldNumber, write.Origin.Value);
        foreach (var target in write.Targets)
        {
            var size = default(WireWriter);
            Write(ref size, target);
            writer.Begin(Wire.RelayedWrite.TargetsFieldNumber, size.Length);
            Write(ref writer, target);
        }

        switch (write.Request)
        {
            case ReplicaStore store:
                writer.Begin(Wire.RelayedWrite.StoreFieldNumber, ProtocolCodec.LengthOf(store));
                ReplicaWire.Write(ref writer, store);
                break;
            case RegisterAccept accept:
                writer.Begin(Wire.RelayedWrite.AcceptFieldNumber, ProtocolCodec.LengthOf(accept));
                RegisterWire.Write(ref writer, accept);
                break;
            case RecordPush push:
                var encoded = ProtocolCodec.Encode(push);
                writer.Begin(Wire.RelayedWrite.PushFieldNumber, encoded.Length);
                writer.Raw(encoded);
                break;
            default:
                throw new ArgumentException($"A {write.Request.GetType().Name} cannot be relayed.", nameof(write));
        }
    }

    public static RelayedWrite Read(WireReader reader)
    {
        var origin = 0UL;
        var targets = ImmutableArray<RelayTarget>.Empty;
        ReplicaRequest? request = null;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.RelayedWrite.OriginFieldNumber, WireType.Fixed64):
                    origin = reader.Fixed64();
                    break;
                case (Wire.RelayedWrite.TargetsFieldNumber, WireType.Bytes):
                    if (targets.Length == RelayedWrite.MaximumTargets) throw new InvalidDataException("It has too many targets.");
                    targets = targets.Add(ReadTarget(reader.Part()));
                    break;
                case (Wire.RelayedWrite.StoreFieldNumber, WireType.Bytes):
                    request = ReplicaWire.ReadStore(reader.Part());
                    break;
                case (Wire.RelayedWrite.AcceptFieldNumber, WireType.Bytes):
                    request = RegisterWire.ReadAccept(reader.Part());
                    break;
                case (Wire.RelayedWrite.PushFieldNumber, WireType.Bytes):
                    request = AntiEntropyCodec.FromWire(Wire.RecordPush.Parser.ParseFrom(reader.Bytes().Span));
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new RelayedWrite(new ReplicaId(origin), request ?? throw new InvalidDataException("It has no request."), targets);
    }

    private static void Write(ref WireWriter writer, RelayTarget target)
    {
        writer.Fixed64(Wire.RelayTarget.ReplicaFieldNumber, target.Replica.Value);
        writer.Fixed64(Wire.RelayTarget.NumberFieldNumber, target.Number);
    }

    private static RelayTarget ReadTarget(WireReader reader)
    {
        var replica = 0UL;
        var number = 0UL;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.RelayTarget.ReplicaFieldNumber, WireType.Fixed64):
                    replica = reader.Fixed64();
                    break;
                case (Wire.RelayTarget.NumberFieldNumber, WireType.Fixed64):
                    number = reader.Fixed64();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new RelayTarget(new ReplicaId(replica), number);
    }
}
