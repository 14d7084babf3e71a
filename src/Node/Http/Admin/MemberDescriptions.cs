using System.Collections.Immutable;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Builds the member list of <c>GET /cluster/status</c>, including the failure detector's verdict on each member.</summary>
internal static class MemberDescriptions
{
    /// <summary>Lists this node and the nodes that it has seen while no ring exists.</summary>
    public static MemberInfo[] WithoutRing(NodeParts node) =>
    [
        .. node.Peers.Waiting.Outside(ring: null).Select(waiting => waiting.Card).Append(node.Lifecycle.Card())
            .DistinctBy(card => card.Replica)
            .OrderBy(card => card.Name, StringComparer.Ordinal)
            .Select(card => new MemberInfo
            {
                Name = card.Name,
                ReplicaId = new ReplicaId(card.Replica).ToString(),
                Address = AddressOf(node, card.Host, card.Port),
                DataCenter = card.DataCenter,
                Rack = card.Rack,
                IsSelf = card.Replica == node.Context.Self.Value,
            }),
    ];

    public static MemberInfo[] InRing(NodeParts node, Ring ring, ImmutableDictionary<ReplicaId, JsonElement> reports) =>
        [.. ring.Members.Select(member => Describe(node, ring, member, reports))];

    private static MemberInfo Describe(NodeParts node, Ring ring, RingMember member, ImmutableDictionary<ReplicaId, JsonElement> reports)
    {
        var address = node.Peers.Addresses.Of(member);
        var info = new MemberInfo
        {
            Name = member.Name,
            ReplicaId = member.ReplicaId.ToString(),
            Address = AddressOf(node, address.Host, address.Port),
            DataCenter = member.DataCenter,
            Rack = member.Rack,
            Weight = member.Weight,
            IsSelf = member.ReplicaId == node.Context.Self,
            Share = Math.Round(ring.ShareOf(member.ReplicaId), 4),
            Partitions = ring.PartitionsOf(member.ReplicaId),
            Figures = reports.TryGetValue(member.ReplicaId, out var report) ? new MemberStatistics { Received = report } : null,
        };
        AddLiveness(info, node, ring, member.ReplicaId);
        return info;
    }

    private static void AddLiveness(MemberInfo info, NodeParts node, Ring ring, ReplicaId member)
    {
        var isReachable = node.Peers.IsReadable(member);
        var health = node.Peers.Liveness.HealthOf(member);
        var isDown = info.IsSelf || health?.Kind == HealthState.Down;
        info.State = isReachable ? "up" : isDown ? "down" : "suspected";
        if (health is null) return;

        info.Since = ApiJson.TimeOf(health.Since.ToUnixTimeMilliseconds());
        info.Witnesses = [.. health.Witnesses.Select(id => ring.MemberOf(id)?.Name ?? id.ToString()).Order(StringComparer.Ordinal)];
        if (health.IsHint) info.IsUnreachableInAkka = true;
        if (isReachable) return;

        var laneDetail = node.Peers.States.TryGetValue(member, out var peer) ? peer.Detail : "";
        info.Reason = string.Join("; ", new[] { health.Reason, laneDetail }.Where(text => text.Length > 0));
    }

    private static string AddressOf(NodeParts node, string host, int port) =>
        $"{node.Context.Settings.AkkaScheme}://{AkkaConfig.SystemName}@{host}:{port}";
}
