using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Gathers the evidence for a <see cref="ReplacementPolicy"/>, and proposes its plan.</summary>
/// <remarks>The first reachable member does so. If several nodes do, the vote on the ring lets only one of them succeed.</remarks>
internal sealed class MemberReplacement(NodeContext node, PeerTable peers, MemberReports reports, RingChanges changes)
{
    /// <summary>Each one is asked for its disk space, and may be planned for.</summary>
    private const int SpareLimit = 16;

    private readonly InheritedDowntimes _inherited = new(() => peers.Liveness.Downtimes);
    private volatile ReplacementInfo? _latest;

    /// <summary>Null unless a member is down, and this node decides on it. Any thread may read it.</summary>
    public ReplacementInfo? Latest => _latest;

    /// <summary>The members that this node sees as down, and for how long. Any thread may read it.</summary>
    public IReadOnlyDictionary<ReplicaId, TimeSpan> Downtimes => _inherited.Read();

    /// <summary>Returns the name of the member that it has declared lost; usually null. One call at a time.</summary>
    /// <exception cref="RingChangeException">The change was not decided.</exception>
    public async Task<string?> CheckAsync(TimeSpan replaceAfter)
    {
        await InheritDowntimesAsync().ConfigureAwait(false);
        if (node.Ring is not { } ring || Downtimes.Count == 0 || !IsFirstReachableIn(ring))
        {
            _latest = null;
            return null;
        }

        var verdict = new ReplacementPolicy(await GatherAsync(ring).ConfigureAwait(false), replaceAfter).Decide();
        _latest = verdict?.Info;
        if (verdict?.Plan is not { } plan) return null;
        await changes.ProposeAsync(current => current.Epoch == plan.Before.Epoch
            ? plan.After
            : throw new RingChangeException("The ring has changed meanwhile.")).ConfigureAwait(false);
        _latest = null;
        return verdict.Info.Member;
    }

    private static WitnessReport Read(JsonElement json, Ring ring)
    {
        var report = json.Deserialize(ApiJson.TypeInfo<MemberStatistics>())!;
        var downtimes = (report.Down ?? [])
            .Join(ring.Members, down => down.ReplicaId, member => member.ReplicaId.ToString(), (down, member) => (member.ReplicaId, down))
            .ToDictionary(pair => pair.ReplicaId, pair => TimeSpan.FromSeconds(pair.down.Seconds));
        var dataBytes = report.Space is { } space ? space.TableBytes + space.MemtableBytes : 0;
        return new WitnessReport(downtimes, dataBytes, report.TransferLimits?.AvailableBytes);
    }

    private bool IsFirstReachableIn(Ring ring) =>
        !ring.Members.Select(member => member.ReplicaId).TakeWhile(member => member != node.Self).Any(peers.IsReachable);

    private async Task InheritDowntimesAsync()
    {
        if (node.Ring is not { } ring || !_inherited.NeedsReports()) return;
        var witnesses = await AskWitnessesAsync(ring).ConfigureAwait(false);
        _inherited.Inherit(new ReplacementEvidence(ring, witnesses, Spares: []));
    }

    private async Task<ReplacementEvidence> GatherAsync(Ring ring)
    {
        var cards = peers.Waiting.Outside(ring).Select(waiting => waiting.Card)
            .Where(card => peers.Features.VersionOf(new ReplicaId(card.Replica)) >= ring.Document.Version);
        var spares = await Task.WhenAll(cards.Take(SpareLimit).Select(AskSpareAsync)).ConfigureAwait(false);
        var witnesses = await AskWitnessesAsync(ring).ConfigureAwait(false);
        return new ReplacementEvidence(ring, witnesses, spares) { HasThirdCopies = peers.Features.AllHave(NodeFeature.ThirdCopies) };
    }

    private async Task<Dictionary<ReplicaId, WitnessReport>> AskWitnessesAsync(Ring ring)
    {
        var responses = await reports.GatherAsync(ring, withHistory: false).ConfigureAwait(false);
        return responses.Where(response => ring.MemberOf(response.Key) is not null)
            .ToDictionary(response => response.Key, response => Read(response.Value, ring));
    }

    private async Task<SpareNode> AskSpareAsync(MemberCard card)
    {
        var member = new RingMember(
            card.Name, new ReplicaId(card.Replica), card.Host, card.Port, card.DataCenter, card.Rack, card.Weight, RingMemberState.Joining);
        var limits = await reports.TransferLimitsAsync(member).ConfigureAwait(false);
        return new SpareNode(card, limits?.AvailableBytes);
    }
}
