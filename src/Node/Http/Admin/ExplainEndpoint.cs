using System.Text.Json;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node;

/// <summary>
/// <c>GET /cluster/explain?key=...</c>: the replicas of a key, what each of them holds (version vector and siblings, without their values), and
/// whether all owners hold the same.
/// </summary>
internal static class ExplainEndpoint
{
    private const string Path = "/cluster/explain";

    private static readonly TimeSpan ReplicaLimit = TimeSpan.FromSeconds(2);

    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet(Path, HandleAsync);

    private static Task HandleAsync(HttpContext http) => HttpDoor.GuardAsync(http, async () =>
    {
        var raw = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, Path, out var target, out var fault)) throw new BadHttpInput(fault);
        if (target.BytesOf("key") is not { Length: > 0 and <= KeyLimits.MaximumBytes } key)
            throw new BadHttpInput($"The parameter 'key' is needed, with 1 to {KeyLimits.MaximumBytes} bytes.");
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node is not { Administration.Explainer: { } explainer, Context.Ring: { } ring })
        {
            await HttpDoor.FailAsync(http, new NotReady($"it waits for {node.Life.WaitingFor}")).ConfigureAwait(false);
            return;
        }

        var explained = await explainer.ExplainAsync(ring, key, ReplicaLimit).ConfigureAwait(false);
        await HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json => Write(json, node, key, explained))).ConfigureAwait(false);
    });

    private static void Write(Utf8JsonWriter json, NodeParts node, byte[] key, Explained explained)
    {
        var ring = explained.Ring;
        KvJson.Bytes(json, "key", key);
        json.WriteString("token", explained.Token.ToString());
        json.WriteNumber("partition", ring.PartitionOf(explained.Token));
        json.WriteNumber("ringEpoch", ring.Document.Epoch);
        json.WriteString("conflicts", ConflictPolicies.NameOf(ring.Conflicts.Of(key)));
        json.WriteBoolean("ownersAgree", OwnersAgree(explained));
        if (ring.Conflicts.IsStrong(key) && AgreedOn(explained) is { } agreed) json.WriteNumber("agreedRevision", agreed.Register.Revision);
        json.WriteStartArray("replicas");
        foreach (var replica in explained.Replicas)
        {
            json.WriteStartObject();
            json.WriteString("name", replica.Member.Name);
            json.WriteString("role", replica.IsOwner ? "owner" : "fallback");
            if (replica.Member.ReplicaId == node.Context.Self)
            {
                json.WriteStartArray("hintsFor");
                foreach (var target in node.Disk.Hints.TargetsOf(explained.Token)) json.WriteStringValue(node.Context.NameOf(target));
                json.WriteEndArray();
            }

            Write(json, node, ring, replica.Reply);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static bool OwnersAgree(Explained explained)
    {
        var hashes = explained.Replicas.Where(replica => replica.IsOwner).Select(replica => (replica.Reply as ReplicaRecord)?.Hash).Distinct().ToList();
        return hashes is [not null];
    }

    /// <summary>What a majority of the owners of a strong key has accepted; null if there is no such majority among the answers.</summary>
    private static RegisterRecord? AgreedOn(Explained explained)
    {
        var owners = explained.Replicas.Where(replica => replica.IsOwner).ToList();
        var accepted = owners.Select(owner => owner.Reply).OfType<ReplicaRecord>().Where(held => !held.Record.IsEmpty).Select(held => RegisterCodec.Decode(held.Record));
        return accepted.Where(record => record.HasAccepted).GroupBy(record => record.Accepted).FirstOrDefault(votes => votes.Count() > owners.Count / 2)?.First();
    }

    /// <summary>The ballots of a strong key: owners with the same accepted one have voted for the same value.</summary>
    private static void WriteBallots(Utf8JsonWriter json, ReadOnlyMemory<byte> bytes)
    {
        if (!RegisterCodec.IsRegister(bytes)) return;
        var record = RegisterCodec.Decode(bytes);
        json.WriteNumber("revision", record.Register.Revision);
        if (record.HasAccepted) json.WriteString("accepted", Text(record.Accepted));
        json.WriteString("promised", Text(record.Promised));

        static string Text(Ballot ballot) => string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{ballot.Round}.{ballot.Proposer >> 48:x4}");
    }

    private static void Write(Utf8JsonWriter json, NodeParts node, Ring ring, ReplicaReply? reply)
    {
        switch (reply)
        {
            case ReplicaRecord { Record.IsEmpty: true }:
                json.WriteString("state", "nothing");
                break;
            case ReplicaRecord held:
                json.WriteString("state", "held");
                Write(json, node, ring, RecordCodec.Decode(held.Record), held);
                break;
            case ReplicaRefusal refusal:
                json.WriteString("state", "refused");
                json.WriteString("reason", refusal.Detail);
                break;
            default:
                json.WriteString("state", "silent");
                json.WriteString("reason", $"it did not answer within {ReplicaLimit.TotalSeconds} s");
                break;
        }
    }

    private static void Write(Utf8JsonWriter json, NodeParts node, Ring ring, Record record, ReplicaRecord held)
    {
        var now = node.Context.Time.GetUtcNow();
        json.WriteString("hash", held.Hash.ToString("x16", System.Globalization.CultureInfo.InvariantCulture));
        json.WriteNumber("bytes", held.Record.Length);
        json.WriteString("vector", Presenter.VersionOf(ring, record));
        if (ring.Conflicts.HasStrong) WriteBallots(json, held.Record);
        json.WriteStartArray("siblings");
        foreach (var sibling in record.Siblings)
        {
            json.WriteStartObject();
            json.WriteString("dot", VersionVector.Of(new VectorEntry(sibling.Dot.Actor, sibling.Dot.Counter)).ToString(ring.NameOf));
            json.WriteString("kind", sibling.IsTombstone ? "delete" : sibling.IsDeletedAt(now) ? "expired" : "value");
            json.WriteNumber("bytes", sibling.Value.Length);
            json.WriteString("writtenAt", KvJson.TimeOf(sibling.Timestamp.UnixMilliseconds));
            if (sibling.ExpiresAtUnixMilliseconds is { } end) json.WriteString("expiresAt", KvJson.TimeOf(end));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
