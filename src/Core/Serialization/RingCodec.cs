using System.Collections.Immutable;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Encodes and decodes a <see cref="RingDocument"/>, for disk and wire.</summary>
internal static class RingCodec
{
    /// <summary>Encodes a ring.</summary>
    public static byte[] Encode(RingDocument ring)
    {
        var wire = new Wire.RingDocument
        {
            ClusterId = ByteString.CopyFrom(ring.ClusterId.ToByteArray()),
            Epoch = (ulong)ring.Epoch,
            Replicas = (uint)ring.Replicas,
            WriteQuorum = (uint)ring.WriteQuorum,
            ReadQuorum = (uint)ring.ReadQuorum,
            ContextKey = ByteString.CopyFrom(ring.ContextKey.AsSpan()),
            Generation = (uint)ring.Generation,
            RevisionFloor = (ulong)ring.RevisionFloor,
            PartitionsWanted = (uint)ring.PartitionsWanted,
            PartitionSizing = (uint)ring.PartitionSizing,
            NeedsRegrouping = ring.NeedsRegrouping,
            SuspendsReplacement = ring.SuspendsReplacement,
            NodeLimits = ring.NodeLimits is { } limits ? new() { Least = (uint)limits.Least, Most = (uint)limits.Most } : null,
            Access = ring.Access.IsEmpty ? null : AccessPolicyCodec.ToWire(ring.Access),
        };
        wire.Members.AddRange(ring.Members.Select(ToWire));
        wire.DataCenters.AddRange(ring.DataCenters.Select(dataCenter => new Wire.DataCenterReplicas
        {
            Name = dataCenter.Name,
            Replicas = (uint)dataCenter.Replicas,
        }));
        wire.ConflictRules.AddRange(ring.ConflictRules.Select(ToWire));
        wire.Feeds.AddRange(ring.Feeds.Select(ToWire));
        wire.Indexes.AddRange(ring.Indexes.Select(ToWire));
        if (ring.DeferredRules is { } deferred)
            wire.DeferredRules = new() { Rules = { deferred.Rules.Select(ToWire) }, KnownInEpoch = (ulong)deferred.KnownInEpoch };
        foreach (var partition in ring.Partitions)
        {
            var wirePartition = new Wire.Partition { ChangedInEpoch = (ulong)partition.ChangedInEpoch, Phase = (uint)partition.Phase };
            wirePartition.Owners.AddRange(partition.Owners.Select(owner => (uint)owner));
            wirePartition.Next.AddRange(partition.Next.Select(owner => (uint)owner));
            wirePartition.Survivors.AddRange(partition.Survivors.Select(owner => (uint)owner));
            wire.Partitions.Add(wirePartition);
        }

        wire.Features.AddRange(ring.Features.Select(feature => (uint)feature));
        wire.LostTokens.AddRange(ring.LostTokens);
        wire.MergeFrom(ring.UnknownFields.AsSpan());
        return wire.ToByteArray();
    }

    /// <summary>Decodes a ring. Throws <see cref="InvalidDataException"/> if the bytes are not a valid ring.</summary>
    public static RingDocument Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            var wire = Wire.RingDocument.Parser.ParseFrom(bytes);
            return new RingDocument
            {
                ClusterId = new Guid(wire.ClusterId.Span),
                Epoch = (long)wire.Epoch,
                Members = [.. wire.Members.Select(FromWire)],
                Partitions = [.. wire.Partitions.Select(FromWire)],
                Replicas = (int)wire.Replicas,
                WriteQuorum = (int)wire.WriteQuorum,
                ReadQuorum = (int)wire.ReadQuorum,
                ContextKey = [.. wire.ContextKey.Span],
                DataCenters = [.. wire.DataCenters.Select(wished => new DataCenterReplicas(wished.Name, (int)wished.Replicas))],
                ConflictRules = [.. wire.ConflictRules.Select(FromWire)],
                Feeds = [.. wire.Feeds.Select(FromWire)],
                Indexes = [.. wire.Indexes.Select(FromWire)],
                DeferredRules = wire.DeferredRules is { } next ? new([.. next.Rules.Select(FromWire)], (long)next.KnownInEpoch) : null,
                Generation = (int)wire.Generation,
                RevisionFloor = (long)wire.RevisionFloor,
                LostTokens = [.. wire.LostTokens],
                PartitionsWanted = (int)wire.PartitionsWanted,
                PartitionSizing = (PartitionSizing)wire.PartitionSizing,
                NeedsRegrouping = wire.NeedsRegrouping,
                SuspendsReplacement = wire.SuspendsReplacement,
                NodeLimits = wire.NodeLimits is { } limits ? new((int)limits.Least, (int)limits.Most) : null,
                Features = [.. wire.Features.Select(feature => (NodeFeature)feature)],
                Access = wire.Access is null ? AccessPolicy.Empty : AccessPolicyCodec.FromWire(wire.Access),
                UnknownFields = Unknown(wire),
            };
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or ArgumentException)
        {
            throw new InvalidDataException($"Cannot decode {bytes.Length} bytes as a ring: {e.Message}", e);
        }
    }

    private static Wire.ConflictRule ToWire(ConflictRule rule) =>
        new() { Prefix = ByteString.CopyFrom(rule.Prefix.AsSpan()), Policy = (uint)rule.Policy };

    private static ConflictRule FromWire(Wire.ConflictRule wire) => new([.. wire.Prefix.Span], (ConflictPolicy)wire.Policy);

    internal static Wire.FieldIndex ToWire(FieldIndex index) => new()
    {
        Id = index.Id,
        Name = index.Name,
        Prefix = ByteString.CopyFrom(index.Prefix.AsSpan()),
        Path = index.Path.ToString(),
    };

    internal static FieldIndex FromWire(Wire.FieldIndex wire) => FieldPath.TryParse(wire.Path, out var path, out var error)
        ? new FieldIndex(wire.Id, wire.Name, [.. wire.Prefix.Span], path)
        : throw new InvalidDataException(error);

    private static Wire.Feed ToWire(Feed feed) => new()
    {
        Id = (ulong)feed.Id,
        Prefix = ByteString.CopyFrom(feed.Prefix.AsSpan()),
        RetentionMilliseconds = (ulong)feed.Retention.TotalMilliseconds,
        LimitBytes = (ulong)feed.LimitBytes,
    };

    private static Feed FromWire(Wire.Feed wire) =>
        new((long)wire.Id, [.. wire.Prefix.Span], TimeSpan.FromMilliseconds(wire.RetentionMilliseconds), (long)wire.LimitBytes);

    private static Wire.RingMember ToWire(RingMember member)
    {
        var wire = new Wire.RingMember
        {
            Name = member.Name,
            Replica = member.ReplicaId.Value,
            Host = member.Host,
            Port = (uint)member.Port,
            DataCenter = member.DataCenter,
            Rack = member.Rack,
            Weight = (uint)member.Weight,
            State = (uint)member.State,
            IsStopped = member.IsStopped,
            IsJoinCanceled = member.IsJoinCanceled,
        };
        if (member.Replaces is { } index) wire.Replaces = (uint)index;
        wire.MergeFrom(member.UnknownFields.AsSpan());
        return wire;
    }

    private static RingMember FromWire(Wire.RingMember wire) => new(
        wire.Name, new ReplicaId(wire.Replica), wire.Host, (int)wire.Port, wire.DataCenter, wire.Rack, (int)wire.Weight,
        (RingMemberState)wire.State)
    {
        Replaces = wire.HasReplaces ? (int)wire.Replaces : null,
        IsStopped = wire.IsStopped,
        IsJoinCanceled = wire.IsJoinCanceled,
        UnknownFields = Unknown(wire),
    };

    /// <summary>The fields that this release does not know. Clears all known fields of <paramref name="wire"/>.</summary>
    private static ImmutableArray<byte> Unknown(IMessage wire)
    {
        foreach (var field in wire.Descriptor.Fields.InDeclarationOrder()) field.Accessor.Clear(wire);
        return wire.CalculateSize() == 0 ? [] : [.. wire.ToByteArray()];
    }

    private static Partition FromWire(Wire.Partition wire) =>
        new([.. wire.Owners.Select(owner => (int)owner)], (long)wire.ChangedInEpoch)
        {
            Next = [.. wire.Next.Select(owner => (int)owner)],
            Phase = (MovePhase)wire.Phase,
            Survivors = [.. wire.Survivors.Select(owner => (int)owner)],
        };
}
