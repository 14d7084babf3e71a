using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Writes a ring in short form, in which owners are places in the list of members. In the long form each partition takes 71 bytes, which makes
/// megabytes of a large ring.
/// </summary>
internal static class ShortRing
{
    public static void Write(Utf8JsonWriter json, RingDocument ring)
    {
        json.WriteString("clusterId", ring.ClusterId);
        json.WriteNumber("ringEpoch", ring.Epoch);
        json.WriteNumber("replicas", ring.Replicas);
        WriteQuorums(json, ring);
        json.WriteStartArray("members");
        foreach (var member in ring.Members)
        {
            json.WriteStartObject();
            json.WriteString("name", member.Name);
            json.WriteString("replicaId", member.ReplicaId.ToString());
            json.WriteString("state", member.State.ToString().ToLowerInvariant());
            json.WriteString("dataCenter", ring.DataCenters.IsEmpty ? "" : member.DataCenter);
            json.WriteString("rack", member.Rack);
            json.WriteNumber("weight", member.Weight);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("owners");
        foreach (var partition in ring.Partitions) WriteOwners(json, partition.Owners);
        json.WriteEndArray();
        WriteMoves(json, ring.Partitions);
    }

    /// <summary>How many owners must answer by default, by the number of owners that a partition has.</summary>
    private static void WriteQuorums(Utf8JsonWriter json, RingDocument ring)
    {
        var quorums = RingCopies.QuorumsOf(ring);
        var most = ring.Partitions.Max(partition => Math.Max(partition.Owners.Length, partition.Next.Length));
        Write("writeQuorums", ring.WriteQuorum);
        Write("readQuorums", ring.ReadQuorum);

        void Write(string name, int quorum)
        {
            json.WriteStartArray(name);
            for (var owners = 0; owners <= most; owners++) json.WriteNumberValue(quorums.Of(quorum, owners));
            json.WriteEndArray();
        }
    }

    /// <summary>The next owners of each partition that moves, and the partitions whose next owners answer reads already.</summary>
    private static void WriteMoves(Utf8JsonWriter json, ImmutableArray<Partition> partitions)
    {
        json.WriteStartObject("next");
        for (var number = 0; number < partitions.Length; number++)
        {
            if (partitions[number].Next.IsEmpty) continue;
            json.WritePropertyName(number.ToString(CultureInfo.InvariantCulture));
            WriteOwners(json, partitions[number].Next);
        }

        json.WriteEndObject();
        json.WriteStartArray("moved");
        for (var number = 0; number < partitions.Length; number++)
        {
            if (partitions[number].Phase == MovePhase.Moved) json.WriteNumberValue(number);
        }

        json.WriteEndArray();
    }

    private static void WriteOwners(Utf8JsonWriter json, ImmutableArray<int> owners)
    {
        json.WriteStartArray();
        foreach (var owner in owners) json.WriteNumberValue(owner);
        json.WriteEndArray();
    }
}
