namespace AkkaKv.Protocol;

/// <summary>Converts the client's view of a ring to and from its wire type.</summary>
internal static class ClientRingCodec
{
    public static Wire.ClientRingQuery ToWire(ClientRingQuery query) => new()
    {
        KnownEpoch = (ulong)query.KnownEpoch,
        Unreachable =
        {
            query.Unreachable.Select(owner => new Wire.UnreachableOwner { Replica = owner.Replica.Value, LanePort = (uint)owner.LanePort }),
        },
    };

    public static ClientRingQuery FromWire(Wire.ClientRingQuery wire) => new()
    {
        KnownEpoch = (long)wire.KnownEpoch,
        Unreachable = [.. wire.Unreachable.Select(owner => new UnreachableOwner(new ReplicaId(owner.Replica), (int)owner.LanePort))],
    };

    public static Wire.ClientRing ToWire(ClientRing ring)
    {
        var wire = new Wire.ClientRing { Epoch = (ulong)ring.Epoch, WriteQuorum = (uint)ring.WriteQuorum };
        wire.Members.AddRange(ring.Members.Select(member => new Wire.ClientRingMember
        {
            Replica = member.Replica.Value,
            Host = member.Host,
            Port = (uint)member.Port,
            DataCenter = member.DataCenter,
            LanePort = (uint)member.LanePort,
        }));
        foreach (var partition in ring.Partitions)
        {
            var wirePartition = new Wire.ClientPartition();
            wirePartition.Owners.AddRange(partition.Owners.Select(owner => (uint)owner));
            wire.Partitions.Add(wirePartition);
        }

        return wire;
    }

    public static ClientRing FromWire(Wire.ClientRing wire) => new(
        (long)wire.Epoch,
        [.. wire.Members.Select(member => new ClientRingMember(
            new ReplicaId(member.Replica), member.Host, checked((int)member.Port), member.DataCenter)
        {
            LanePort = checked((int)member.LanePort),
        })],
        [.. wire.Partitions.Select(partition => new ClientPartition([.. partition.Owners.Select(owner => checked((int)owner))]))])
    {
        WriteQuorum = checked((int)wire.WriteQuorum),
    };
}
