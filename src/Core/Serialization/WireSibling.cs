using System.Text;
using System.Text.Unicode;

namespace AkkaKv.Protocol;

/// <summary>A sibling in an encoded record, read without copying. Only its wire format is validated.</summary>
internal struct WireSibling
{
    private WireWriteId _writeId;
    private WirePast _past;

    /// <summary>The index of the sibling's actor in the record's vector.</summary>
    public uint ActorIndex { get; private set; }

    public ulong Counter { get; private set; }

    public ulong Timestamp { get; private set; }

    public long? ExpiresAt { get; private set; }

    /// <summary>UTF-8, unless <see cref="IsTextValid"/> is false.</summary>
    public ReadOnlyMemory<byte> ContentType { get; private set; }

    public bool IsTextValid { get; private set; }

    public bool IsTombstone { get; private set; }

    public ReadOnlyMemory<byte> Value { get; private set; }

    /// <summary>True if the sibling's past differs from the default.</summary>
    public bool HasPast { get; private set; }

    public ulong? DroppedValueHash { get; private set; }

    /// <summary>The write ID. Throws <see cref="InvalidDataException"/> if the field was absent.</summary>
    public readonly WriteId WriteId => _writeId.Required();

    /// <summary>The entries in which the past differs from the default.</summary>
    public readonly WirePast Past => _past;

    /// <summary>Reads the fields of a sibling.</summary>
    public static WireSibling Read(WireReader reader)
    {
        var sibling = new WireSibling { IsTextValid = true };
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.Sibling.ActorFieldNumber, WireType.Varint):
                    sibling.ActorIndex = reader.Number32();
                    break;
                case (Wire.Sibling.CounterFieldNumber, WireType.Varint):
                    sibling.Counter = reader.Varint();
                    break;
                case (Wire.Sibling.WriteIdFieldNumber, WireType.Bytes):
                    sibling._writeId.Read(reader.Part());
                    break;
                case (Wire.Sibling.TimestampFieldNumber, WireType.Fixed64):
                    sibling.Timestamp = reader.Fixed64();
                    break;
                case (Wire.Sibling.ExpiresAtFieldNumber, WireType.Varint):
                    sibling.ExpiresAt = (long)reader.Varint();
                    break;
                case (Wire.Sibling.ContentTypeFieldNumber, WireType.Bytes):
                    sibling.ContentType = reader.Bytes();
                    sibling.IsTextValid &= Utf8.IsValid(sibling.ContentType.Span);
                    break;
                case (Wire.Sibling.IsTombstoneFieldNumber, WireType.Varint):
                    sibling.IsTombstone = reader.Flag();
                    break;
                case (Wire.Sibling.ValueFieldNumber, WireType.Bytes):
                    sibling.Value = reader.Bytes();
                    break;
                case (Wire.Sibling.PastActorsFieldNumber or Wire.Sibling.PastCountersFieldNumber, WireType.Bytes or WireType.Varint):
                    sibling.HasPast = true;
                    sibling._past.Read(ref reader);
                    break;
                case (Wire.Sibling.DroppedValueHashFieldNumber, WireType.Fixed64):
                    sibling.DroppedValueHash = reader.Fixed64();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return sibling;
    }

    /// <summary>Decodes the content type. Throws <see cref="InvalidDataException"/> if it is not valid UTF-8.</summary>
    public readonly string ContentTypeText() =>
        IsTextValid ? Encoding.UTF8.GetString(ContentType.Span) : throw new InvalidDataException("a string is not valid UTF-8");
}
