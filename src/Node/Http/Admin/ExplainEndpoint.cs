using System.Globalization;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node;

/// <summary>
/// <c>GET /cluster/explain?key=...</c>: the version vector and siblings that each replica stores for a key, without the values, and whether
/// the owners agree.
/// </summary>
internal static class ExplainEndpoint
{
    private const string Path = "/cluster/explain";

    private static readonly TimeSpan ReplicaLimit = TimeSpan.FromSeconds(2);

    public static HttpRoute Route => new($"GET {Path}", RouteRule.Viewer, HandleAsync, () => ApiOperation.Returning<ExplainResponse>(
        "explain", "Show what each replica stores for a key", ApiParameter.Required("key", "The key.")) with
    {
        Details = "It returns no values, and does not trigger read repair.",
    });

    private static async Task HandleAsync(HttpContext http, NodeParts node)
    {
        var raw = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, Path, out var target, out var error)) throw new BadHttpInput(error);
        if (target.BytesOf("key") is not { Length: > 0 and <= KeyLimits.MaximumBytes } key)
            throw new BadHttpInput($"The parameter 'key' is required and must be 1 to {KeyLimits.MaximumBytes} bytes long.");
        var ring = node.RequireActiveRing();
        if (node.Context.Access.CheckKey(HttpLogin.CallerOf(http), key, AccessRight.Read, ReverseProxy.ClientOf(http)) is { } denial)
            throw new BadHttpInput(denial);
        var explained = await node.Explainer.ExplainAsync(ring, key, ReplicaLimit).ConfigureAwait(false);
        await HttpDoor.OkAsync(http, Describe(node, key, explained)).ConfigureAwait(false);
    }

    private static ExplainResponse Describe(NodeParts node, byte[] key, Explained explained)
    {
        var ring = explained.Ring;
        return new ExplainResponse
        {
            Key = ApiJson.TextOf(key),
            Key64 = ApiJson.Base64Of(key),
            Token = explained.Token.ToString(),
            Partition = ring.PartitionOf(explained.Token),
            RingEpoch = ring.Document.Epoch,
            Conflicts = ConflictPolicies.NameOf(ring.Conflicts.Of(key)),
            OwnersAgree = OwnersAgree(explained),
            AgreedRevision = ring.Conflicts.IsStrong(key) ? AgreedOn(explained)?.Register.Revision : null,
            Replicas =
            [
                .. explained.Replicas.Select(replica => Describe(node, ring, replica.Reply) with
                {
                    Name = replica.Member.Name,
                    DataCenter = DataCenterLabel.Of(ring.Document, replica.Member),
                    Role = replica.IsOwner ? "owner" : "fallback",
                    HintsFor = replica.Member.ReplicaId == node.Context.Self
                        ? [.. node.Disk.Hints.TargetsOf(explained.Token).Select(node.Context.NameOf)]
                        : null,
                }),
            ],
        };
    }

    private static bool OwnersAgree(Explained explained)
    {
        var hashes = explained.Replicas.Where(replica => replica.IsOwner)
            .Select(replica => (replica.Reply as ReplicaRecord)?.Hash).Distinct().ToList();
        return hashes is [not null];
    }

    /// <summary>The register that a majority of a strong key's owners accepted, or null if the responses show no majority.</summary>
    private static RegisterRecord? AgreedOn(Explained explained)
    {
        var owners = explained.Replicas.Where(replica => replica.IsOwner).ToList();
        return owners.Select(owner => owner.Reply).OfType<ReplicaRecord>()
            .Where(stored => !stored.Record.IsEmpty)
            .Select(stored => RegisterCodec.Decode(stored.Record))
            .Where(record => record.HasAccepted)
            .GroupBy(record => record.Accepted)
            .FirstOrDefault(votes => votes.Count() > owners.Count / 2)?.First();
    }

    private static ReplicaInfo Describe(NodeParts node, Ring ring, ReplicaReply? reply) => reply switch
    {
        ReplicaRecord { Record.IsEmpty: true } => new ReplicaInfo { State = "nothing" },
        ReplicaRecord stored => DescribeRecord(ring, stored, node.Context.Time.GetUtcNow()),
        ReplicaRefusal rejection => new ReplicaInfo { State = "refused", Reason = rejection.Detail },
        _ => new ReplicaInfo { State = "silent", Reason = $"no response within {ReplicaLimit.TotalSeconds} s" },
    };

    private static ReplicaInfo DescribeRecord(Ring ring, ReplicaRecord stored, DateTimeOffset now)
    {
        var record = RecordCodec.Decode(stored.Record);
        var info = new ReplicaInfo
        {
            State = "held",
            Hash = stored.Hash.ToString("x16", CultureInfo.InvariantCulture),
            Bytes = stored.Record.Length,
            Vector = Presenter.VersionOf(ring, record),
            Siblings =
            [
                .. record.Siblings.Select(sibling => new SiblingInfo
                {
                    Dot = VersionVector.Of(new VectorEntry(sibling.Dot.Actor, sibling.Dot.Counter)).ToString(ring.NameOf),
                    Kind = sibling.IsTombstone ? "delete" : sibling.IsDeletedAt(now) ? "expired" : "value",
                    Type = MergeableTypes.Of(sibling.ContentType)?.ToString().ToLowerInvariant(),
                    Bytes = sibling.Value.Length,
                    WrittenAt = ApiJson.TimeOf(sibling.Timestamp.UnixMilliseconds),
                    ExpiresAt = sibling.ExpiresAtUnixMilliseconds is { } end ? ApiJson.TimeOf(end) : null,
                }),
            ],
        };
        if (!ring.Conflicts.HasStrong || !RegisterCodec.IsRegister(stored.Record)) return info;

        var register = RegisterCodec.Decode(stored.Record);
        return info with
        {
            Revision = register.Register.Revision,
            Accepted = register.HasAccepted ? Format(register.Accepted) : null,
            Promised = Format(register.Promised),
            Intent = register.Register.Intent is not { } intent ? null : new IntentInfo
            {
                Attempt = $"{intent.Attempt.Decision:N}/{intent.Attempt.Number}",
                Kind = intent.Changes == 0 ? "lock" : intent.Value is null ? "delete" : "put",
            },
        };
    }

    private static string Format(Ballot ballot) =>
        string.Create(CultureInfo.InvariantCulture, $"{ballot.Round}.{ballot.Proposer >> 48:x4}");
}
