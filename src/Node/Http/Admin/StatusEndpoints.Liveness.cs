using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <content>The failure detector's verdict on each member, its witnesses, and how late signs of life arrive.</content>
internal static partial class StatusEndpoints
{
    private static void WriteStanding(Utf8JsonWriter body, NodeParts node, Ring ring, ReplicaId member)
    {
        var isReachable = node.Peers.IsReachable(member);
        var standing = node.Peers.Liveness.StandingOf(member);
        var isDown = member == node.Context.Self || standing?.Kind == StandingKind.Down;
        body.WriteString("state", isReachable ? "up" : isDown ? "down" : "suspected");
        if (standing is null) return;
        var ago = Monotonic.Milliseconds(node.Context.Time) - standing.Since;
        body.WriteString("since", KvJson.TimeOf(node.Context.Time.GetUtcNow().ToUnixTimeMilliseconds() - ago));
        body.WriteStartArray("witnesses");
        foreach (var name in standing.Witnesses.Select(witness => ring.MemberOf(witness)?.Name ?? witness.ToString()).Order(StringComparer.Ordinal)) body.WriteStringValue(name);
        body.WriteEndArray();
        if (standing.IsHint) body.WriteBoolean("isUnreachableInAkka", true);
        if (isReachable) return;
        var lane = node.Peers.States.TryGetValue(member, out var peer) ? peer.Detail : "";
        body.WriteString("reason", string.Join("; ", new[] { standing.Reason, lane }.Where(text => text.Length > 0)));
    }

    private static void WriteHeartbeats(Utf8JsonWriter body, HeartbeatDelays lateness)
    {
        body.WriteStartObject("signsOfLife");
        body.WriteNumber("count", lateness.Count);
        body.WriteNumber("p99LatenessMilliseconds", lateness.P99Milliseconds);
        body.WriteNumber("longestLatenessMilliseconds", lateness.LongestMilliseconds);
        body.WriteEndObject();
    }
}
