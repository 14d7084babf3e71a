using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Row keys and records for bulk load tests.</summary>
internal static class LoadRows
{
    /// <summary>Row keys in ascending order.</summary>
    public static byte[][] Keys(int count) =>
        [.. Enumerable.Range(0, count).Select(key => RowKey.Of(Encoding.UTF8.GetBytes($"key-{key}"))).OrderBy(key => RowKey.TokenOf(key).Value)];

    /// <summary>The first write by a replica. It is concurrent with those of all other replicas.</summary>
    public static Dot DotOf(ulong replica) => new(new VersionActor(new ReplicaId(replica), 1), 1);

    /// <summary>A record with a single version.</summary>
    public static byte[] RecordOf(Dot dot, byte[]? value = null) => RecordCodec.Encode(Record.Write(null, VersionVector.Empty, new Sibling
    {
        Dot = dot,
        WriteId = new WriteId(Guid.Empty, dot.Actor.Replica.Value),
        Timestamp = new HybridTimestamp(dot.Actor.Replica.Value),
        Value = value ?? [1, 2, 3],
    }));
}
