using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Describes the entries of one field index in a <see cref="KeyIndex"/>.</summary>
internal sealed record FieldIndexState(FieldIndex Index)
{
    public long Id => Index.Id;

    /// <summary>The key at which the build continues; null once the index is complete.</summary>
    public byte[]? BuildFrom { get; init; } = [];

    /// <summary>The number of expiring entries that were added since the last sweep began.</summary>
    public long Expiring { get; init; }

    /// <summary>The number of entries that the last sweep has kept.</summary>
    public long Kept { get; init; }

    public static FieldIndexState FromWire(Wire.FieldIndexState wire) =>
        new(RingCodec.FromWire(wire.Index ?? throw new InvalidDataException("A field index has no declaration.")))
        {
            BuildFrom = wire.IsComplete ? null : wire.BuildFrom.ToByteArray(),
            Expiring = wire.Expiring,
            Kept = wire.Kept,
        };

    public Wire.FieldIndexState ToWire() => new()
    {
        Index = RingCodec.ToWire(Index),
        IsComplete = BuildFrom is null,
        BuildFrom = ByteString.CopyFrom(BuildFrom ?? []),
        Expiring = Expiring,
        Kept = Kept,
    };
}
