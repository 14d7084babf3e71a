using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Lets a restarted node continue the others' count of how long a member has been down. Pure and thread-safe.</summary>
/// <remarks>
/// Otherwise a rolling restart would keep resetting the majority's count, and would make all dead members appear to have failed together.
/// An inherited time is added to the node's own, and is dropped as soon as the node hears from the member.
/// </remarks>
/// <param name="readOwn">Returns the members that this process sees as down, and for how long it has.</param>
internal sealed class InheritedDowntimes(Func<IReadOnlyDictionary<ReplicaId, TimeSpan>> readOwn)
{
    /// <summary>Asking helps only with the failures that preceded this node's start, which it detects during its first checks.</summary>
    public const int CheckLimit = 20;

    /// <summary>Each query costs a report from every member.</summary>
    private const int QueryLimit = 3;

    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, (TimeSpan Inherited, TimeSpan LatestOwn)> _members = [];
    private int _checks;
    private int _queries;

    /// <summary>The sum of both times for each member. Call it regularly, so that it notices a member's return.</summary>
    public Dictionary<ReplicaId, TimeSpan> Read()
    {
        lock (_gate)
        {
            var own = readOwn();
            foreach (var (member, (inherited, latestOwn)) in _members.ToList())
            {
                if (own.TryGetValue(member, out var downtime) && downtime >= latestOwn) _members[member] = (inherited, downtime);
                else _members.Remove(member);
            }

            return own.ToDictionary(down => down.Key, down => down.Value + _members.GetValueOrDefault(down.Key).Inherited);
        }
    }

    /// <summary>Call it once per check. True if the node should pass the members' reports to <see cref="Inherit"/>.</summary>
    public bool NeedsReports()
    {
        lock (_gate)
        {
            if (_checks == CheckLimit || _queries == QueryLimit) return false;
            _checks++;
            return !readOwn().Keys.All(_members.ContainsKey);
        }
    }

    /// <summary>Adopts the majority's count for the members that this node sees as down too.</summary>
    public void Inherit(ReplacementEvidence evidence)
    {
        lock (_gate)
        {
            _queries++;
            var own = readOwn();
            foreach (var member in evidence.Absent)
            {
                if (!own.TryGetValue(member.ReplicaId, out var downtime)) continue;
                var ofMajority = evidence.DowntimeOf(member);
                if (ofMajority == TimeSpan.Zero) continue;
                var inherited = ofMajority > downtime ? ofMajority - downtime : TimeSpan.Zero;
                _members[member.ReplicaId] = (inherited, downtime);
            }
        }
    }
}
