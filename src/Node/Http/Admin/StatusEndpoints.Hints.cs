namespace AkkaKv.Node;

/// <content><c>GET /cluster/hints</c>: the hints that the node holds for other nodes.</content>
internal static partial class StatusEndpoints
{
    private static JsonResult Hints(NodeParts node)
    {
        var json = KvJson.Object(body =>
        {
            body.WriteString("node", node.Context.Settings.Name);
            body.WriteNumber("hints", node.Disk.Hints.Count);
            body.WriteNumber("bytes", node.Disk.Hints.Bytes);
            body.WriteNumber("limitBytes", node.Context.Settings.Hints.LimitBytes);
            body.WriteNumber("membersUnheard", node.Peers.CatchUp.Unheard);
            SelfReport.WriteTargets(body, node, node.Disk.Hints.Totals);
        });
        return Json(json, isWell: true);
    }
}
