namespace AkkaKv.Protocol;

/// <summary>Converts a transaction's read of one key, and its response, to and from their wire types.</summary>
internal static class IntentCodec
{
    public static Wire.ReadKey ToWire(ReadKey read) => new() { Key = ClientCodec.Wrap(read.Key), IsValidation = read.IsValidation };

    public static ReadKey FromWire(Wire.ReadKey wire) => new(wire.Key.Memory) { IsValidation = wire.IsValidation };

    public static Wire.KeyRead ToWire(KeyRead read) => new()
    {
        Status = (uint)read.Status,
        Revision = read.Revision,
        Value = ToWire(read.Value),
        IsUnwritten = read.IsUnwritten,
        HasSiblings = read.HasSiblings,
        FencingToken = read.FencingToken,
        ImageSnapshot = read.ImageSnapshot,
    };

    public static KeyRead FromWire(Wire.KeyRead wire) => new(wire.Revision)
    {
        Status = (StepStatus)wire.Status,
        Value = FromWire(wire.Value),
        IsUnwritten = wire.IsUnwritten,
        HasSiblings = wire.HasSiblings,
        FencingToken = wire.FencingToken,
        ImageSnapshot = wire.ImageSnapshot,
    };

    public static Wire.StoredValue? ToWire(StoredValue? value)
    {
        if (value is null) return null;
        var wire = new Wire.StoredValue { Value = ClientCodec.Wrap(value.Bytes), ContentType = value.ContentType };
        if (value.ExpiresAt is { } end) wire.ExpiresAt = end;
        return wire;
    }

    public static StoredValue? FromWire(Wire.StoredValue? wire) =>
        wire is null ? null : new(wire.Value.Memory, wire.ContentType, wire.HasExpiresAt ? wire.ExpiresAt : null);
}
