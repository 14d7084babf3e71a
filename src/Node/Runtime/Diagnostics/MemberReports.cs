using System.Collections.Immutable;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Requests one member's report. Returns null on timeout.</summary>
internal delegate Task<NodeReport?> RequestMemberReport(RingMember member, NodeReportQuery query);

/// <summary>Gathers the members' reports (<see cref="SelfReport"/>) for the cluster status.</summary>
/// <remarks>
/// Concurrent callers share one round of requests, and its result is cached for <see cref="Freshness"/>. Members that are unreachable or
/// whose release does not support reports are skipped. Reports stay raw JSON, because their fields depend on the sender's release.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="peers">The members' reachability and features.</param>
/// <param name="ask">Requests one member's report.</param>
internal sealed class MemberReports(NodeContext node, PeerTable peers, RequestMemberReport ask)
{
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<bool, (long At, Task<ImmutableDictionary<ReplicaId, JsonElement>> Reports)> _latest = [];

    /// <summary>Returns the reports of the members that respond.</summary>
    /// <param name="ring">The current ring.</param>
    /// <param name="withHistory">Whether to include each member's recent load.</param>
    public Task<ImmutableDictionary<ReplicaId, JsonElement>> GatherAsync(Ring ring, bool withHistory)
    {
        lock (_gate)
        {
            if (_latest.TryGetValue(withHistory, out var latest) && node.Time.GetElapsedTime(latest.At) < Freshness)
                return latest.Reports;
            var reports = RequestAllAsync(ring, new NodeReportQuery(withHistory));
            _latest[withHistory] = (node.Time.GetTimestamp(), reports);
            return reports;
        }
    }

    private async Task<ImmutableDictionary<ReplicaId, JsonElement>> RequestAllAsync(Ring ring, NodeReportQuery query)
    {
        var members = ring.Members.Where(member => member.ReplicaId == node.Self || peers.IsReachable(member.ReplicaId))
            .Where(member => peers.Features.Knows(member.ReplicaId, NodeFeature.NodeReports));
        var responses = await Task.WhenAll(
            members.Select(async member => (member.ReplicaId, Report: await ask(member, query).ConfigureAwait(false))))
            .ConfigureAwait(false);
        return responses.Select(response => (response.ReplicaId, Json: response.Report is { } report ? Parsed(report.Json) : null))
            .Where(response => response.Json is not null)
            .ToImmutableDictionary(response => response.ReplicaId, response => response.Json!.Value);
    }

    /// <summary>Parses a report. Returns null if it is not a JSON object.</summary>
    private static JsonElement? Parsed(byte[] json)
    {
        try
        {
            return JsonSerializer.Deserialize<JsonElement>(json) is { ValueKind: JsonValueKind.Object } report ? report : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
