using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The tally of a purge's raise step. It finds the members that must raise the purge number by following their stray marks, and decides
/// from their responses which records may go. Not thread-safe.
/// </summary>
/// <remarks>
/// A member is <em>clear</em> if it has raised the number, holds no stray copies, and all members that it has marked are clear. A former
/// member is clear once a survey has replaced its marks. The purge needs all owners to be clear, and a record also needs its writers.
/// </remarks>
/// <param name="topology">The partition.</param>
/// <param name="writers">The nodes other than the owners that have dots in the candidates.</param>
/// <param name="coverage">When the other members last reported their holdings.</param>
internal sealed class PurgeParticipants(PurgeTopology topology, IReadOnlyCollection<ReplicaId> writers, SurveyCoverage coverage)
{
    private readonly Dictionary<ReplicaId, ReplicaReply> _replies = [];
    private readonly Dictionary<ReplicaId, string?> _obstacles = [];

    /// <summary>The highest term in which a member knows the partition to have been surveyed.</summary>
    public uint SurveyedTerm { get; private set; }

    /// <summary>Why nothing may be removed, as a clause; null if the owners are clear.</summary>
    public string? Obstacle => topology.Owners.Select(ObstacleTo).FirstOrDefault(obstacle => obstacle is not null)
        ?? (topology.IsLocal && SurveyedTerm == 0 ? $"{coverage.Missing} not reported stray copies since the upgrade" : null);

    /// <summary>The members other than the owners that have raised the number.</summary>
    public ImmutableArray<ReplicaId> RaisedOthers =>
        topology.Others.RemoveAll(other => _replies.GetValueOrDefault(other) is not PurgeRaised);

    /// <summary>The marked members that are clear.</summary>
    public ImmutableArray<ReplicaId> Cleared => [.. Marked.Where(holder => ObstacleTo(holder) is null)];

    private IEnumerable<ReplicaId> Marked => _replies.Values.OfType<PurgeRaised>().SelectMany(raised => raised.Holders).Distinct();

    private bool IsSurveyed => !topology.IsLocal || SurveyedTerm >= topology.Term;

    /// <summary>The members to ask next; empty once the step is complete.</summary>
    public ImmutableArray<ReplicaId> Next()
    {
        if (_replies.Count == 0) return topology.Owners;
        if (topology.Owners.Any(owner => _replies[owner] is not PurgeRaised)) return [];
        return [.. Marked.Union(writers).Where(member => !_replies.ContainsKey(member) && topology.Others.Contains(member))];
    }

    public void Add(ReplicaId member, ReplicaReply reply)
    {
        _replies.Add(member, reply);
        _obstacles.Clear();
        if (reply is PurgeRaised raised) SurveyedTerm = Math.Max(SurveyedTerm, raised.SurveyedTerm);
    }

    /// <summary>Why a record must stay although the owners are clear, as a clause; null if it may be removed.</summary>
    public string? ObstacleTo(PurgeNeeds needs) =>
        needs.Writers.Select(ObstacleTo).FirstOrDefault(obstacle => obstacle is not null)
        ?? (HasReports(needs.Reports) ? null : $"{coverage.Missing} not reported stray copies recently");

    /// <summary>True if no member can hold a version of this replica that the owners have superseded.</summary>
    public bool HasClearedWriter(ReplicaId replica) => !topology.IsLocal || !topology.IsOutsider(replica) || ObstacleTo(replica) is null;

    /// <summary>A member that has left may have been the only other node that knew of a write, so it counts as the absent one.</summary>
    public bool HasReports(ReportsNeeded? needed) => !topology.IsLocal || needed is not { } reports
        || reports.After <= (reports.AllowsOneAbsent && IsSurveyed ? coverage.SecondOldest : coverage.Oldest);

    private string? ObstacleTo(ReplicaId start)
    {
        if (!_obstacles.TryGetValue(start, out var obstacle))
        {
            obstacle = ReachableFrom(start).Select(OwnObstacleOf).FirstOrDefault(found => found is not null);
            _obstacles.Add(start, obstacle);
        }

        return obstacle;
    }

    private List<ReplicaId> ReachableFrom(ReplicaId start)
    {
        List<ReplicaId> found = [start];
        for (var index = 0; index < found.Count; index++)
        {
            if (_replies.GetValueOrDefault(found[index]) is PurgeRaised raised) found.AddRange([.. raised.Holders.Except(found)]);
        }

        return found;
    }

    private string? OwnObstacleOf(ReplicaId member)
    {
        var name = topology.NameOf(member);
        return _replies.GetValueOrDefault(member) switch
        {
            PurgeRaised raised => raised.HoldsCopies ? $"{name} holds stray copies" : null,
            ReplicaRefusal refusal => $"{name} is unavailable ({refusal.Reason}: {refusal.Detail})",
            null when topology.IsFormer(member) => IsSurveyed ? null : $"{coverage.Missing} not reported stray copies since {name} left",
            null when topology.Others.Contains(member) => topology.Owners.Select(OwnObstacleOf).FirstOrDefault(found => found is not null)
                ?? $"{name} has not been asked",
            null => $"{name} is not in this node's ring yet",
            var reply => $"{name} is unavailable ({reply.GetType().Name})",
        };
    }
}
