using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /cluster/ring</c>: the members and partition owners in this node's current ring.</summary>
internal static class RingEndpoint
{
    public static HttpRoute Route => new("GET /cluster/ring", RouteRule.Viewer, HandleAsync, () => new(
        "ring", "Get the members and partition owners",
        [
            new("form", "short selects the compact form, which has an ETag."),
            ApiParameter.Header("If-None-Match", "The ETag of a cached compact form."),
        ],
        new(200, "The ring.", ApiContent.Json<RingResponse>(), ApiContent.Json<ShortRingResponse>()),
        new(304, "The ring has not changed.")));

    private static Task HandleAsync(HttpContext http, NodeParts node)
    {
        var form = http.Request.Query["form"].ToString();
        if (form is not ("" or "short")) throw new BadHttpInput($"'form' is '{form}'; it must be short or omitted.");
        var ring = node.RequireRing();
        return form == "short" ? ShortAsync(http, ring.Document) : HttpDoor.OkAsync(http, Describe(node, ring));
    }

    /// <summary>Sends the short form. It changes only with the ring epoch, so it supports conditional requests.</summary>
    private static Task ShortAsync(HttpContext http, RingDocument ring)
    {
        var tag = string.Create(CultureInfo.InvariantCulture, $"\"{ring.ClusterId:N}-{ring.Epoch}\"");
        http.Response.Headers.ETag = tag;
        if (http.Request.Headers.IfNoneMatch != tag) return HttpDoor.OkAsync(http, ShortRing.Of(ring));
        CacheHeaders.Add(http);
        http.Response.StatusCode = StatusCodes.Status304NotModified;
        return Task.CompletedTask;
    }

    private static RingResponse Describe(NodeParts node, Ring ring) => new()
    {
        Node = node.Context.Settings.Name,
        ClusterId = ring.Document.ClusterId.ToString(),
        RingEpoch = ring.Document.Epoch,
        Replicas = ring.Document.Replicas,
        Members = [.. ring.Document.Members.Select(member => Describe(node, ring, member))],
        Partitions = [.. Enumerable.Range(0, ring.Document.Partitions.Length).Select(partition => Describe(ring, partition))],
    };

    private static RingMemberInfo Describe(NodeParts node, Ring ring, RingMember member) => new()
    {
        Name = member.Name,
        State = member.State.ToString().ToLowerInvariant(),
        DataCenter = member.DataCenter,
        Rack = member.Rack,
        Weight = member.Weight,
        Partitions = ring.PartitionsOf(member.ReplicaId),
        Share = Math.Round(ring.ShareOf(member.ReplicaId), 4),
        IsReachable = node.Peers.IsReadable(member.ReplicaId),
    };

    private static PartitionInfo Describe(Ring ring, int partition) => new()
    {
        Partition = partition,
        From = ring.StartOf(partition).ToString(),
        Owners = [.. ring.OwnersOf(partition).Select(owner => owner.Name)],
    };
}
