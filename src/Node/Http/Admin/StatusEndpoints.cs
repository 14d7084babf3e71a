using System.Collections.Immutable;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Routes for the health and the status of a node (docs/http-admin.md).</summary>
internal static partial class StatusEndpoints
{
    private static readonly ImmutableDictionary<ReplicaId, JsonElement> NoReports = ImmutableDictionary<ReplicaId, JsonElement>.Empty;

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/health/live", () => Results.Text("live\n"));
        routes.MapGet("/health/ready", (NodeParts node) => Ready(node));
        routes.MapGet("/cluster/status", StatusAsync);
        routes.MapGet("/cluster/hints", (NodeParts node) => Hints(node));
        routes.MapGet("/cluster/disks", (NodeParts node) => Disks(node));
        routes.MapGet("/cluster/exchanges", (NodeParts node) => Repair(node));
    }

    /// <summary>Answers <c>/health/ready</c> before the node's stores are open.</summary>
    public static Task NotReadyAsync(HttpContext http, string missing) => Json(
        KvJson.Object(body =>
        {
            body.WriteBoolean("ready", false);
            body.WriteString("missing", missing);
        }),
        isWell: false).ExecuteAsync(http);

    private static JsonResult Ready(NodeParts node)
    {
        var missing = MissingForReady(node);
        var json = KvJson.Object(body =>
        {
            body.WriteBoolean("ready", missing is null);
            if (missing is not null) body.WriteString("missing", missing);
            if (node.Context.Ring is not null) body.WriteNumber("partitionsWithoutWriteQuorum", RingHealth.PartitionsWithoutWriteQuorum(node.Context, node.Peers));
        });
        return Json(json, missing is null);
    }

    /// <summary>Why clients should not send requests to this node now; null if they may.</summary>
    private static string? MissingForReady(NodeParts node) =>
        node.Life.IsDraining || node.Life.Phase == NodePhase.Stopping ? "it is stopping"
        : node.Life.Phase == NodePhase.Starting ? "it is starting"
        : node.Life.Phase == NodePhase.Forming ? $"it waits for {node.Life.WaitingFor}"
        : node.Life.Phase == NodePhase.Confirming ? $"it waits for {node.Disk.Identity.WaitingFor}"
        : node.Life.MissingToBeReady() is { } unready ? unready
        : node.Life.WhenShutOut.IsCompletedSuccessfully ? $"the other nodes have shut it out: {node.Life.WhenShutOut.Result.Reason}"
        : node.Disk.WhyReadOnly is { } outage ? outage
        : !RingHealth.CanAnswer(node.Context, node.Peers) ? $"it reaches {node.Peers.ConnectedMembers} of {node.Context.Ring!.Members.Count()} members, too few to read or write any key"
        : null;

    private static Task StatusAsync(HttpContext http) => HttpDoor.GuardAsync(http, async () =>
    {
        var figures = http.Request.Query["figures"].ToString();
        if (figures is not ("" or "now" or "history")) throw new BadHttpInput($"'figures' is '{figures}'; it must be now or history.");
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var ring = node.Context.Ring;
        var reports = figures.Length > 0 && ring is not null && node.Administration.Reports is { } members
            ? await members.GatherAsync(ring, withHistory: figures == "history").ConfigureAwait(false)
            : NoReports;
        var json = KvJson.Object(body =>
        {
            body.WriteString("node", node.Context.Settings.Name);
            body.WriteString("state", StateOf(node));
            body.WriteString("access", AdminGate.AccessOf(http) == ClusterAccess.Admin ? "admin" : "viewer");
            body.WriteString("latestEvent", KvJson.TimeOf(node.Context.Events.Latest[0].At.ToUnixTimeMilliseconds()));
            if (ring is null) WriteForming(body, node);
            else WriteRing(body, node, ring, reports);
        });
        await Json(json, ring is not null).ExecuteAsync(http).ConfigureAwait(false);
    });

    private static void WriteForming(Utf8JsonWriter body, NodeParts node)
    {
        body.WriteString("waitingFor", node.Life.WaitingFor);
        body.WriteStartArray("members");
        var cards = node.Peers.Waiting.Outside(ring: null).Select(waiting => waiting.Card).Append(node.Life.Card()).DistinctBy(card => card.Replica);
        foreach (var card in cards.OrderBy(card => card.Name, StringComparer.Ordinal))
        {
            body.WriteStartObject();
            body.WriteString("name", card.Name);
            body.WriteString("replicaId", new ReplicaId(card.Replica).ToString());
            body.WriteString("address", AddressOf(node, card.Host, card.Port));
            body.WriteBoolean("isSelf", card.Replica == node.Context.Self.Value);
            body.WriteEndObject();
        }

        body.WriteEndArray();
    }

    private static string AddressOf(NodeParts node, string host, int port) => $"{node.Context.Settings.AkkaScheme}://{AkkaKvHosting.SystemName}@{host}:{port}";

    private static void WriteRing(Utf8JsonWriter body, NodeParts node, Ring ring, ImmutableDictionary<ReplicaId, JsonElement> reports)
    {
        body.WriteString("clusterId", ring.Document.ClusterId);
        body.WriteNumber("ringEpoch", ring.Document.Epoch);
        body.WriteNumber("partitions", ring.Document.Partitions.Length);
        body.WriteNumber("replicas", ring.Document.Replicas);
        body.WriteStartArray("dataCenters");
        foreach (var dataCenter in ring.Document.DataCenters)
        {
            body.WriteStartObject();
            body.WriteString("name", dataCenter.Name);
            body.WriteNumber("replicas", dataCenter.Replicas);
            body.WriteEndObject();
        }

        body.WriteEndArray();
        body.WriteNumber("writeQuorum", ring.Document.WriteQuorum);
        body.WriteNumber("readQuorum", ring.Document.ReadQuorum);
        WriteConflicts(body, ring.Document);
        WriteHeartbeats(body, node.Peers.Lateness);
        SelfReport.Write(body, node, ring);
        var view = ClusterView.Of(node)!;
        body.WriteNumber("failuresSurvivable", view.FailuresSurvivable);
        body.WriteNumber("partitionsWithoutWriteQuorum", view.PartitionsWithoutWriteQuorum);
        if (view.Ring.Conflicts.HasStrong) body.WriteNumber("partitionsWithoutMajority", view.PartitionsWithoutMajority);
        WriteFindings(body, node.Administration.LookForFindings(view));
        body.WriteStartArray("members");
        foreach (var member in ring.Members)
        {
            body.WriteStartObject();
            body.WriteString("name", member.Name);
            body.WriteString("replicaId", member.ReplicaId.ToString());
            var at = node.Peers.Addresses.Of(member);
            body.WriteString("address", AddressOf(node, at.Host, at.Port));
            body.WriteString("dataCenter", member.DataCenter);
            body.WriteString("rack", member.Rack);
            body.WriteNumber("weight", member.Weight);
            WriteStanding(body, node, ring, member.ReplicaId);
            body.WriteBoolean("isSelf", member.ReplicaId == node.Context.Self);
            body.WriteNumber("share", Math.Round(ring.ShareOf(member.ReplicaId), 4));
            body.WriteNumber("partitions", ring.PartitionsOf(member.ReplicaId));
            if (reports.TryGetValue(member.ReplicaId, out var report))
            {
                body.WritePropertyName("figures");
                report.WriteTo(body);
            }

            body.WriteEndObject();
        }

        body.WriteEndArray();
    }

    private static string StateOf(NodeParts node) => node.Life.Phase switch
    {
        NodePhase.Starting => "starting",
        NodePhase.Forming => "forming",
        NodePhase.Confirming => "confirming",
        NodePhase.Serving => "serving",
        _ => "stopping",
    };

    private static JsonResult Json(byte[] json, bool isWell) => new(json, isWell);

    private sealed class JsonResult(byte[] json, bool isWell) : IResult
    {
        public async Task ExecuteAsync(HttpContext httpContext)
        {
            var response = httpContext.Response;
            response.StatusCode = isWell ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
            response.ContentType = "application/json; charset=utf-8";
            if (!isWell) response.Headers.RetryAfter = "1";
            await response.Body.WriteAsync(json, httpContext.RequestAborted).ConfigureAwait(false);
        }
    }
}
