using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /cluster/ring</c>: the members and the owners of every partition, by this node's current ring.</summary>
internal static class RingEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/cluster/ring", HandleAsync);

    private static Task HandleAsync(HttpContext http) => HttpDoor.GuardAsync(http, () =>
    {
        var form = http.Request.Query["form"].ToString();
        if (form is not ("" or "short")) throw new BadHttpInput($"'form' is '{form}'; it must be short, or left out.");
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (node.Context.Ring is not { } ring) return HttpDoor.FailAsync(http, new NotReady($"it waits for {node.Life.WaitingFor}"));
        return form == "short"
            ? ShortAsync(http, ring.Document)
            : HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json => Write(json, node, ring)));
    });

    /// <summary>Answers with the short form. It depends on the epoch alone, so a client that has it gets 304.</summary>
    private static Task ShortAsync(HttpContext http, RingDocument ring)
    {
        var tag = string.Create(CultureInfo.InvariantCulture, $"\"{ring.ClusterId:N}-{ring.Epoch}\"");
        http.Response.Headers.ETag = tag;
        if (http.Request.Headers.IfNoneMatch != tag) return HttpDoor.JsonAsync(http, StatusCodes.Status200OK, KvJson.Object(json => ShortRing.Write(json, ring)));
        CacheHeaders.Add(http);
        http.Response.StatusCode = StatusCodes.Status304NotModified;
        return Task.CompletedTask;
    }

    private static void Write(Utf8JsonWriter json, NodeParts node, Ring ring)
    {
        json.WriteString("node", node.Context.Settings.Name);
        json.WriteString("clusterId", ring.Document.ClusterId);
        json.WriteNumber("ringEpoch", ring.Document.Epoch);
        json.WriteNumber("replicas", ring.Document.Replicas);
        json.WriteStartArray("members");
        foreach (var member in ring.Document.Members)
        {
            json.WriteStartObject();
            json.WriteString("name", member.Name);
            json.WriteString("state", member.State.ToString().ToLowerInvariant());
            json.WriteString("dataCenter", member.DataCenter);
            json.WriteString("rack", member.Rack);
            json.WriteNumber("weight", member.Weight);
            json.WriteNumber("partitions", ring.PartitionsOf(member.ReplicaId));
            json.WriteNumber("share", Math.Round(ring.ShareOf(member.ReplicaId), 4));
            json.WriteBoolean("isReachable", node.Peers.IsReachable(member.ReplicaId));
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("partitions");
        for (var partition = 0; partition < ring.Document.Partitions.Length; partition++)
        {
            json.WriteStartObject();
            json.WriteNumber("partition", partition);
            json.WriteString("from", ring.StartOf(partition).ToString());
            json.WriteStartArray("owners");
            foreach (var owner in ring.OwnersOf(partition)) json.WriteStringValue(owner.Name);
            json.WriteEndArray();
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
