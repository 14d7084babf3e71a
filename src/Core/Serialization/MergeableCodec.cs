using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Converts a <see cref="MergeableUpdate"/> and its response to and from their wire forms.</summary>
internal static class MergeableCodec
{
    public static Wire.MergeableUpdate ToWire(MergeableUpdate update)
    {
        var wire = new Wire.MergeableUpdate { Head = ClientCodec.Head(update), Write = ClientCodec.WriteHead(update) };
        if (update.TimeToLive is { } time) wire.TimeToLiveMilliseconds = ClientCodec.Milliseconds(time);
        wire.KeepsExpiry = update.KeepsExpiry;
        switch (update)
        {
            case UpdateCounter counter:
                wire.CounterAdd = counter.Add;
                break;
            case UpdateSet set:
                wire.Set = new Wire.SetChange { Add = { set.Add }, Remove = { set.Remove } };
                break;
            case UpdateMap map:
                wire.Map = new Wire.MapChange { Put = { map.Put.Select(ToWire) }, Remove = { map.Remove } };
                break;
        }

        return wire;
    }

    public static MergeableUpdate FromWire(Wire.MergeableUpdate wire) =>
        ClientCodec.WithHeads(wire.Head, wire.Write, key => ChangeOf(wire, key) with
        {
            TimeToLive = wire.HasTimeToLiveMilliseconds ? ClientCodec.Time(wire.TimeToLiveMilliseconds) : null,
            KeepsExpiry = wire.KeepsExpiry,
        });

    public static Updated UpdatedFromWire(Wire.WriteDone wire) =>
        ClientCodec.WithRest(new Updated(wire.Value.Memory, wire.Context.Memory, wire.Etag, wire.Version), wire) with
        {
            IsRetried = wire.IsRetried,
        };

    private static Wire.MapField ToWire(MapField field) => new() { Name = field.Name, Json = UnsafeByteOperations.UnsafeWrap(field.Json) };

    private static MergeableUpdate ChangeOf(Wire.MergeableUpdate wire, ReadOnlyMemory<byte> key) => wire.ChangeCase switch
    {
        Wire.MergeableUpdate.ChangeOneofCase.CounterAdd => new UpdateCounter(key, wire.CounterAdd),
        Wire.MergeableUpdate.ChangeOneofCase.Set => new UpdateSet(key) { Add = [.. wire.Set.Add], Remove = [.. wire.Set.Remove] },
        Wire.MergeableUpdate.ChangeOneofCase.Map => new UpdateMap(key)
        {
            Put = [.. wire.Map.Put.Select(field => new MapField(field.Name, field.Json.Memory))],
            Remove = [.. wire.Map.Remove],
        },
        _ => throw new InvalidDataException("The update has no counter, set or map."),
    };
}
