using System.Text.Json;

namespace AkkaKv.Node;

/// <content><c>GET /cluster/disks</c>: the node's own disk, what it remembers of its peers' disks, and which replicas are slow.</content>
internal static partial class StatusEndpoints
{
    private static JsonResult Disks(NodeParts node)
    {
        var isWell = node.Disk.Identity.IsConfirmed && node.Disk.Stores.All(store => store.State.AcceptsCommits) && node.Disk.Lost.All(lost => lost.IsEmpty);
        var json = KvJson.Object(body =>
        {
            body.WriteString("node", node.Context.Settings.Name);
            body.WriteString("replicaId", node.Context.Self.ToString());
            body.WriteString("directory", node.Context.Settings.DataDirectory);
            body.WriteBoolean("isWell", isWell);
            body.WriteBoolean("isConfirmed", node.Disk.Identity.IsConfirmed);
            if (!node.Disk.Identity.IsConfirmed) body.WriteString("waitingFor", node.Disk.Identity.WaitingFor);
            body.WriteStartArray("notices");
            foreach (var notice in node.Disk.Directory.Notices) body.WriteStringValue(notice);
            body.WriteEndArray();
            body.WriteStartArray("stores");
            for (var store = 0; store < node.Disk.Stores.Length; store++) WriteStore(body, node, store);
            body.WriteEndArray();
            WriteRebuild(body, node.Disk.Rebuild);
            body.WriteStartArray("peers");
            foreach (var member in node.Context.Ring?.Members ?? [])
            {
                if (node.Peers.Memories.Of(member.ReplicaId) is not { } memory) continue;
                body.WriteStartObject();
                body.WriteString("name", member.Name);
                body.WriteString("replicaId", member.ReplicaId.ToString());
                body.WriteNumber("starts", memory.Starts);
                body.WriteStartArray("synced");
                foreach (var store in memory.Stores) body.WriteNumberValue(store.Synced);
                body.WriteEndArray();
                body.WriteEndObject();
            }

            body.WriteEndArray();
            body.WriteStartArray("slow");
            foreach (var (replica, milliseconds) in node.Peers.Slow)
            {
                body.WriteStartObject();
                body.WriteString("name", node.Context.NameOf(replica));
                body.WriteNumber("readMilliseconds", milliseconds);
                body.WriteEndObject();
            }

            body.WriteEndArray();
        });
        return Json(json, isWell: true);
    }

    private static void WriteStore(Utf8JsonWriter body, NodeParts node, int store)
    {
        var engine = node.Disk.Stores[store];
        var commits = engine.Statistics.Commits;
        body.WriteStartObject();
        body.WriteNumber("store", store);
        body.WriteString("state", engine.State.Name);
        if (engine.State.Cause is { } cause) body.WriteString("cause", cause.Message);
        body.WriteNumber("syncedSequence", engine.SyncedSequence);
        body.WriteNumber("meanSyncMilliseconds", commits.Syncs == 0 ? 0 : Math.Round(commits.SyncTime.TotalMilliseconds / commits.Syncs, 3));
        body.WriteStartArray("lost");
        foreach (var range in node.Disk.Lost[store].All)
        {
            body.WriteStartObject();
            body.WriteString("from", Convert.ToHexString(range.From.Span));
            body.WriteString("until", Convert.ToHexString(range.Until.Span));
            body.WriteString("because", range.What);
            body.WriteEndObject();
        }

        body.WriteEndArray();
        body.WriteEndObject();
    }

    private static void WriteRebuild(Utf8JsonWriter body, RebuildProgress rebuild)
    {
        body.WriteStartObject("rebuild");
        body.WriteNumber("rowsFetched", rebuild.Rows);
        body.WriteNumber("bytesFetched", rebuild.Bytes);
        body.WriteNumber("rangesDone", rebuild.RangesDone);
        body.WriteString("waitingFor", rebuild.WaitingFor);
        body.WriteEndObject();
    }
}
