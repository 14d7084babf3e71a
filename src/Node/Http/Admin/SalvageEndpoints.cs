using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Compares a replaced node's record of a key with the cluster, and merges it into the key's owners.</summary>
/// <remarks>
/// The versions keep their dots and timestamps. A merge is therefore idempotent, and cannot replace a write that their writers had not
/// seen. It leaves no hints, so every owner must store it.
/// </remarks>
internal static class SalvageEndpoints
{
    private const int BodyLimitBytes = 2 * Record.MaximumBytes;
    private const string OverwriteAdvice = "To overwrite the key instead, import it with --ignore salvagedRecord.";

    private static readonly TimeSpan ReplicaLimit = TimeSpan.FromSeconds(2);

    private sealed record Request(byte[] Key, Record Salvaged, bool IsForced);

    public static HttpRoute[] Routes =>
    [
        Route("compare", CompareAsync, "Compare a replaced node's record with the cluster"),
        Route("merge", MergeAsync, "Merge a replaced node's record into the cluster"),
    ];

    private static HttpRoute Route(string verb, NodeHandler handler, string summary)
    {
        return new HttpRoute($"POST /cluster/salvage:{verb}", RouteRule.Admin, handler, Describe) { IsTransfer = true };

        ApiOperation Describe() =>
            ApiOperation.Returning<SalvageResponse>($"{verb}Salvaged", summary) with { Body = ApiContent.Json<SalvageBody>() };
    }

    private static async Task CompareAsync(HttpContext http, NodeParts node)
    {
        var ring = node.RequireActiveRing();
        var request = await ReadRequestAsync(http, ring).ConfigureAwait(false);
        var (stored, _) = await ReadReplicasAsync(node, ring, request.Key).ConfigureAwait(false);
        var state = Compare(ring, request, stored);
        await HttpDoor.OkAsync(http, new SalvageResponse { State = state }).ConfigureAwait(false);
    }

    private static async Task MergeAsync(HttpContext http, NodeParts node)
    {
        var ring = node.RequireActiveRing();
        var request = await ReadRequestAsync(http, ring).ConfigureAwait(false);
        if (ring.Conflicts.IsStrong(request.Key) || ring.Conflicts.IsBecomingStrong(request.Key))
            throw new BadHttpInput($"The key has become strong, so versions cannot be merged into it. {OverwriteAdvice}");

        var (stored, purgeNumber) = await ReadReplicasAsync(node, ring, request.Key).ConfigureAwait(false);
        var state = Compare(ring, request, stored);
        if (state == SalvageResponse.Uncertain && !request.IsForced)
            throw new BadHttpInput("The key may have been deleted since this write. To merge it anyway, salvage it with --absent.");

        // A current record is stored too, because an earlier attempt may have reached only some of the owners.
        var merged = RecordCodec.Encode(stored is null ? request.Salvaged : Record.Merge(stored, request.Salvaged));
        if (merged.Length > Record.MaximumBytes)
            throw new BadHttpInput("The key's siblings would be too large. Resolve its current siblings, and import it again.");
        var store = new ReplicaStore(request.Key, merged) { PurgeNumber = purgeNumber };
        await StoreAsync(node, ring, store, http.RequestAborted).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, new SalvageResponse { State = state }).ConfigureAwait(false);
    }

    private static string Compare(Ring ring, Request request, Record? stored) => SalvageComparison.Compare(
        request.Salvaged, stored, ring.Conflicts.Of(request.Key), replica => Pruning.IsFormerMember(ring, replica));

    private static async Task<Request> ReadRequestAsync(HttpContext http, Ring ring)
    {
        var json = await RequestBody.ReadAsync(http.Request, BodyLimitBytes, (_, _) => new BadRequest("The body is too large."))
            .ConfigureAwait(false);
        var request = Parse(json);
        if (request.Key.Length is 0 or > KeyLimits.MaximumBytes || ReservedKeys.IsInternal(request.Key))
            throw new BadHttpInput($"The key must be 1 to {KeyLimits.MaximumBytes} bytes long, and must not be reserved.");
        if (!ring.ContextCodec.Knows(request.Salvaged.Vector))
            throw new BadHttpInput($"The record was written in another cluster, so it cannot be compared or merged. {OverwriteAdvice}");
        return request;
    }

    private static Request Parse(byte[] json)
    {
        try
        {
            var body = ApiJson.Deserialize<SalvageBody>(json);
            var record = RecordCodec.Decode(Convert.FromBase64String(body.Record64 ?? ""));
            return new Request(Convert.FromBase64String(body.Key64 ?? ""), record, body.Force);
        }
        catch (Exception e) when (e is FormatException or InvalidDataException)
        {
            throw new BadHttpInput($"The body is invalid: {e.Message}");
        }
    }

    /// <summary>The merged record of all owners and of the fallback nodes that respond, with their lowest purge number.</summary>
    private static async Task<(Record? Stored, ulong PurgeNumber)> ReadReplicasAsync(NodeParts node, Ring ring, byte[] key)
    {
        var explained = await node.Explainer.ExplainAsync(ring, key, ReplicaLimit).ConfigureAwait(false);
        Record? stored = null;
        var purgeNumber = ulong.MaxValue;
        foreach (var replica in explained.Replicas)
        {
            if (replica.Reply is not ReplicaRecord response)
            {
                if (replica.IsOwner) throw Unavailable(replica.Member.Name, replica.Reply);
                continue;
            }

            if (replica.IsOwner || !response.Record.IsEmpty) purgeNumber = Math.Min(purgeNumber, response.PurgeNumber);
            if (response.Record.IsEmpty) continue;
            var record = RecordCodec.Decode(response.Record);
            stored = stored is null ? record : Record.Merge(stored, record);
        }

        return (stored, purgeNumber);
    }

    private static Task StoreAsync(NodeParts node, Ring ring, ReplicaStore store, CancellationToken cancellation)
    {
        var owners = ring.WriteOwnerIdsOf(ring.PartitionOf(Token.Of(store.Key.Span))).Where(owner => ring.MemberOf(owner) is not null);
        return Task.WhenAll(owners.Select(async owner =>
        {
            var reply = await node.Replicas.AskAsync(owner, store, ring.Epoch, cancellation).ConfigureAwait(false);
            if (reply is not ReplicaStored) throw Unavailable(ring.NameOf(owner), reply);
        }));
    }

    private static BadHttpInput Unavailable(string owner, ReplicaReply? reply)
    {
        var cause = reply is ReplicaRefusal refusal ? refusal.Detail : "it did not respond";
        return new BadHttpInput(new NotReady($"salvage needs every owner of the key, but {owner} is unavailable ({cause})"));
    }
}
