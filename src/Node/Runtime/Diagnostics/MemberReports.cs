using System.Collections.Immutable;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Asks one member what it says of itself. Returns null if there is no answer in time.</summary>
internal delegate Task<NodeReport?> AskMember(RingMember member, NodeReportQuery query);

/// <summary>Gathers what the members say of themselves, for a status that shows all of them.</summary>
/// <remarks>
/// However many pages ask at the same time, the members are asked once in <see cref="Freshness"/> at most. Members that cannot be reached, or whose
/// release knows no such question, are not asked.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="peers">Tells which members can be asked.</param>
/// <param name="ask">Asks one of them.</param>
internal sealed class MemberReports(NodeContext node, PeerTable peers, AskMember ask)
{
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<bool, (long At, Task<ImmutableDictionary<ReplicaId, JsonElement>> Reports)> _latest = [];

    /// <summary>The reports of the members that answer.</summary>
    /// <param name="ring">Names the members.</param>
    /// <param name="withHistory">True for their load of the last minutes, too.</param>
    public Task<ImmutableDictionary<ReplicaId, JsonElement>> GatherAsync(Ring ring, bool withHistory)
    {
        lock (_gate)
        {
            if (_latest.TryGetValue(withHistory, out var latest) && node.Time.GetElapsedTime(latest.At) < Freshness) return latest.Reports;
            var reports = AskAllAsync(ring, new NodeReportQuery(withHistory));
            _latest[withHistory] = (node.Time.GetTimestamp(), reports);
            return reports;
        }
    }

    private async Task<ImmutableDictionary<ReplicaId, JsonElement>> AskAllAsync(Ring ring, NodeReportQuery query)
    {
        var asked = ring.Members.Where(member => member.ReplicaId == node.Self || peers.IsReachable(member.ReplicaId))
            .Where(member => peers.Features.Knows(member.ReplicaId, NodeFeature.NodeReports));
        var reports = await Task.WhenAll(asked.Select(async member => (member.ReplicaId, Report: await ask(member, query).ConfigureAwait(false))))
            .ConfigureAwait(false);
        return reports.Select(told => (told.ReplicaId, Json: told.Report is { } report ? Parsed(report.Json) : null)).Where(told => told.Json is not null)
            .ToImmutableDictionary(told => told.ReplicaId, told => told.Json!.Value);
    }

    /// <summary>The JSON object of a report; null if it is none.</summary>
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
