using System.IO.Hashing;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Recognizes a backup's record after it has been restored. The CLI shares this file. Pure.</summary>
internal static class RestoredValue
{
    /// <summary>The replicas in the dots of strong keys and of restored versions (src/Node/FORMAT.md).</summary>
    private const ulong ConsensusReplica = ulong.MaxValue, RestoreReplica = ulong.MaxValue - 1;

    /// <summary>A digest of what a restore preserves: the key, its values, their content types and their expiration times.</summary>
    public static ulong DigestOf(ReadOnlySpan<byte> key, Record record)
    {
        var keyHash = (long)XxHash3.HashToUInt64(key);
        var sum = 0UL;
        foreach (var version in record.Versions)
        {
            var lifetime = version.IsTombstone ? -1 : version.ExpiresAtUnixMilliseconds ?? 0;
            var seed = (long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(version.ContentType), keyHash ^ lifetime);
            sum += XxHash3.HashToUInt64(Comparable(version.Value, version.ContentType), seed);
        }

        return sum;
    }

    /// <summary>The hash of a record after its restore into an empty cluster; 0 for a strong key, whose ballot is unknown.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> key, Record backup, uint restoreId)
    {
        if (backup.Versions.Any(version => version.Dot.Actor.Replica.Value == ConsensusReplica)) return 0;
        var actor = new VersionActor(new ReplicaId(RestoreReplica), restoreId);
        var versions = backup.Versions
            .Select((version, index) => version with { Dot = new Dot(actor, (ulong)index + 1), Past = VersionVector.Empty })
            .ToList();
        return new Record(VersionVector.Empty.With(versions[^1].Dot), versions).Hash(key);
    }

    /// <summary>A value in a form that a restore does not change.</summary>
    public static ReadOnlySpan<byte> Comparable(ReadOnlyMemory<byte> value, string contentType) =>
        CollectionHead.IdOf(value, contentType) == Guid.Empty ? value.Span : CollectionHead.WithId(value.Span, Guid.Empty);
}
