using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Converts records to what clients see: values, version strings, ETags and contexts.</summary>
internal static class Presenter
{
    /// <summary>The ETag of a record, 16 hex digits.</summary>
    public static string ETagOf(Record record) => record.VersionsHash().ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>The record's version vector as text, such as <c>[n1,7]</c>.</summary>
    public static string VersionOf(Ring ring, Record record) => Print(ring, record.Vector.Entries.AsSpan());

    /// <summary>Encodes the record's version vector as the signed token that a client sends back with its next write.</summary>
    public static ReadOnlyMemory<byte> ContextOf(Ring ring, Token token, Record record, ulong purgeNumber) =>
        ring.ContextCodec.Seal(new CausalContext(record.Vector, token, purgeNumber));

    /// <summary>The token for a key without a record. Signing takes time, so it is omitted for clients that do not use it.</summary>
    public static ReadOnlyMemory<byte> ContextOfMissingKey(Ring ring, ClientRequest request, Token token) =>
        request.OmitsMetadata ? default : ring.ContextCodec.Seal(CausalContext.OfMissingKey(token));

    /// <summary>The names of the nodes that formed the quorum, if the request asks for them.</summary>
    public static ImmutableArray<string> Names(Ring ring, ClientRequest request, IEnumerable<ReplicaId> replicas) =>
        request.WantsReplicas ? Names(ring, replicas) : [];

    public static ImmutableArray<string> Names(Ring ring, IEnumerable<ReplicaId> replicas) =>
        [.. replicas.Select(ring.NameOf).Order(StringComparer.Ordinal)];

    public static ClientReply WithReplicas(ClientReply reply, ImmutableArray<string> replicas) => (reply, replicas.IsEmpty) switch
    {
        (Protocol.Found found, false) => found with { Replicas = replicas },
        (NotFound none, false) => none with { Replicas = replicas },
        _ => reply,
    };

    public static ClientReply Read(Ring ring, Token token, Record record, ulong purgeNumber, bool isSloppy, DateTimeOffset now) =>
        record.IsDeletedAt(now)
            ? new NotFound(ContextOf(ring, token, record, purgeNumber))
            : Found(ring, token, record, purgeNumber, isSloppy, now);

    /// <summary>The response for a record with at least one live value.</summary>
    public static Found Found(Ring ring, Token token, Record record, ulong purgeNumber, bool isSloppy, DateTimeOffset now)
    {
        var (versions, whole) = (record.Versions, VersionOf(ring, record));
        var shown = new VersionedValue[versions.Length];
        for (var i = 0; i < shown.Length; i++)
        {
            var vector = record.VectorOf(versions[i]);
            shown[i] = VersionedValue.Of(versions[i], vector.Equals(record.Vector) ? whole : Print(ring, vector.Entries.AsSpan()), now);
        }

        var context = ContextOf(ring, token, record, purgeNumber);
        return new Found(ImmutableCollectionsMarshal.AsImmutableArray(shown), context, ETagOf(record), whole, isSloppy);
    }

    /// <summary>Formats a vector sorted by node name. Replica IDs are random, so their order would look arbitrary.</summary>
    public static string Print(Ring ring, ReadOnlySpan<VectorEntry> vector)
    {
        if (vector.Length == 1) return VersionVector.Print(vector, ring.Names);
        var entries = vector.ToArray();
        Array.Sort(entries, ring.ByName);
        return VersionVector.Print(entries, ring.Names);
    }
}
