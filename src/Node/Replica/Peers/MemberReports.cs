using System.Collections.Immutable;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Requests one member's report. Returns null on timeout.</summary>
internal delegate Task<NodeReport?> RequestMemberReport(RingMember member, NodeReportQuery query);

/// <summary>Gathers the members' reports (<see cref="SelfReport"/>) for the cluster status.</summary>
/// <remarks>
/// Concurrent callers share one round of requests, and its result is cached for <see cref="Freshness"/>, or until the ring changes. Members
/// that are unreachable are skipped. Reports stay raw JSON, because their fields depend on the sender's release.
/// </remarks>
internal sealed class MemberReports(NodeContext node, PeerTable peers, RequestMemberReport send)
{
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<bool, (long At, long RingEpoch, Task<ImmutableDictionary<ReplicaId, JsonElement>> Reports)> _latest = [];
    private ImmutableDictionary<ReplicaId, SecurityInfo> _security = [];
    private ImmutableDictionary<ReplicaId, SpaceInfo> _space = [];
    private ImmutableDictionary<ReplicaId, IReadOnlyList<LocalIndexInfo>> _indexes = [];
    private ImmutableDictionary<ReplicaId, AutoscalerInfo> _autoscalers = [];
    private ImmutableDictionary<ReplicaId, string> _autoscaleModes = [];
    private ImmutableDictionary<ReplicaId, ReplacementInfo> _replacements = [];

    /// <summary>Sends a query to a member. Tests replace it to script the reports.</summary>
    public RequestMemberReport Send { get; set; } = send;

    /// <summary>The latest decision of an autoscaler that runs on a peer; null if none has been reported.</summary>
    public AutoscalerInfo? PeerAutoscaler => Volatile.Read(ref _autoscalers)
        .Where(report => report.Key != node.Self)
        .Select(report => peers.IsReachable(report.Key) ? report.Value : report.Value with
        {
            State = "unreachable",
            Reason = "the node is unreachable; another one takes over if it can reach a majority of the members",
            Problem = null,
            NextStep = null,
            Signals = [],
        })
        .MaxBy(info => info.DecidedAt);

    /// <summary>The replacement on which a reachable peer is deciding; null if none has been reported.</summary>
    public ReplacementInfo? PeerReplacement =>
        Volatile.Read(ref _replacements).FirstOrDefault(report => report.Key != node.Self && peers.IsReachable(report.Key)).Value;

    /// <summary>True if a peer's autoscaler was enabled in its latest report, or if it has not reported yet.</summary>
    public bool MayRunAutoscaler(ReplicaId peer) => Volatile.Read(ref _autoscaleModes).GetValueOrDefault(peer) != "off";

    /// <summary>
    /// The certificates and listeners in a member's latest report; null if it has not reported any. They are kept while the member is
    /// unreachable, because an expired certificate may be the cause.
    /// </summary>
    public SecurityInfo? LastSecurityOf(ReplicaId member) => Volatile.Read(ref _security).GetValueOrDefault(member);

    /// <summary>The state of a member's disk in its latest report; null if it has not reported any.</summary>
    public SpaceInfo? LastSpaceOf(ReplicaId member) => Volatile.Read(ref _space).GetValueOrDefault(member);

    /// <summary>The indexes in a member's latest report; null if it has not reported any.</summary>
    public IReadOnlyList<LocalIndexInfo>? LastIndexesOf(ReplicaId member) => Volatile.Read(ref _indexes).GetValueOrDefault(member);

    /// <summary>True if a member is reachable, unless it is a peer that was read-only in its latest report.</summary>
    public bool IsWritable(ReplicaId member) => peers.IsReachable(member)
        && (member == node.Self || LastSpaceOf(member) is null or { ReadOnlyStores: 0, ReadOnlyBecause: null });

    /// <summary>Returns the reports of the members that respond.</summary>
    /// <param name="ring">The current ring.</param>
    /// <param name="withHistory">Whether to include each member's recent load.</param>
    public Task<ImmutableDictionary<ReplicaId, JsonElement>> GatherAsync(Ring ring, bool withHistory)
    {
        lock (_gate)
        {
            var isRecent = _latest.TryGetValue(withHistory, out var latest) && node.Time.GetElapsedTime(latest.At) < Freshness;
            if (isRecent && latest.RingEpoch >= ring.Epoch) return latest.Reports;
            var reports = RequestAllAsync(ring, new NodeReportQuery(withHistory));
            _latest[withHistory] = (node.Time.GetTimestamp(), ring.Epoch, reports);
            return reports;
        }
    }

    /// <summary>Updates the latest certificates and disks of the members. It does not affect <see cref="GatherAsync"/>.</summary>
    public Task RefreshAsync(Ring ring) => RequestAllAsync(ring, new NodeReportQuery(false));

    /// <summary>Asks a member, or a node that is waiting to join, for its limits. Returns null if it does not report them.</summary>
    public async Task<TransferLimitsInfo?> TransferLimitsAsync(RingMember member) =>
        await Send(member, new NodeReportQuery(false)).ConfigureAwait(false) is { } report && Parsed(report.Json) is { } json
            ? SectionOf<TransferLimitsInfo>(json, "transferLimits")
            : null;

    private async Task<ImmutableDictionary<ReplicaId, JsonElement>> RequestAllAsync(Ring ring, NodeReportQuery query)
    {
        var members = ring.Members.Where(member => member.ReplicaId == node.Self || peers.IsReachable(member.ReplicaId));
        var responses = await Task.WhenAll(
            members.Select(async member => (member.ReplicaId, Report: await Send(member, query).ConfigureAwait(false))))
            .ConfigureAwait(false);
        var reports = responses.Select(response => (response.ReplicaId, Json: response.Report is { } report ? Parsed(report.Json) : null))
            .Where(response => response.Json is not null)
            .ToImmutableDictionary(response => response.ReplicaId, response => response.Json!.Value);
        ImmutableInterlocked.Update(ref _autoscaleModes, known => Sections("autoscaleMode", ring, reports, known));
        ImmutableInterlocked.Update(ref _security, known => Sections("security", ring, reports, known));
        ImmutableInterlocked.Update(ref _space, known => Sections("space", ring, reports, known));
        ImmutableInterlocked.Update(ref _indexes, known => Sections("indexes", ring, reports, known));
        ImmutableInterlocked.Update(ref _autoscalers, known => Sections("autoscaler", ring, reports, known));
        ImmutableInterlocked.Update(ref _replacements, known => Sections("replacement", ring, reports, known));
        return reports;
    }

    /// <summary>One section of each member's report. A member that has not responded keeps its previous section.</summary>
    private static ImmutableDictionary<ReplicaId, T> Sections<T>(
        string name, Ring ring, ImmutableDictionary<ReplicaId, JsonElement> reports, ImmutableDictionary<ReplicaId, T> known)
        where T : class => ring.Members.Select(member => member.ReplicaId)
        .Select(id => (Id: id, Info: reports.TryGetValue(id, out var report) ? SectionOf<T>(report, name) : known.GetValueOrDefault(id)))
        .Where(member => member.Info is not null)
        .ToImmutableDictionary(member => member.Id, member => member.Info!);

    /// <summary>Returns null if the member's release does not report the section, or if it is malformed.</summary>
    private static T? SectionOf<T>(JsonElement report, string name)
        where T : class
    {
        try
        {
            return report.TryGetProperty(name, out var section) ? section.Deserialize(ApiJson.TypeInfo<T>()) : null;
        }
        catch (JsonException)
        {
            return null;
        }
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
