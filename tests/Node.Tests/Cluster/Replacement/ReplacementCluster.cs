using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>
/// A cluster without data that runs the real replacement policy, downtime counts and ring changes. Failures are detected at once, and a
/// transfer completes at once if its sources and its receiver are running.
/// </summary>
internal sealed class ReplacementCluster
{
    private const long AmpleBytes = 1L << 40;

    private readonly Dictionary<ReplicaId, TimeSpan> _stoppedAt = [];
    private readonly Dictionary<ReplicaId, (TimeSpan StartedAt, InheritedDowntimes Inherited)> _processes = [];
    private readonly List<MemberCard> _spares = [];
    private TimeSpan _now;

    public ReplacementCluster(int nodes, int partitions, int dataCenters = 1, int racks = 3, int replicas = 3)
    {
        ImmutableArray<RingMember> members =
        [
            .. Enumerable.Range(0, nodes).Select(index => new RingMember(
                $"n{index + 1}", new ReplicaId((ulong)index + 1), "host", index + 1, $"dc{(index % dataCenters) + 1}",
                $"r{index / dataCenters % racks}", 1, RingMemberState.Member)),
        ];
        ImmutableArray<DataCenterReplicas> sites =
            [.. Enumerable.Range(1, dataCenters).Select(site => new DataCenterReplicas($"dc{site}", replicas))];
        var document = new RingDocument
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            Members = members,
            Partitions = [.. ClaimPlanner.Claim(members, partitions, sites).Select(owners => new Partition(owners, 1))],
            Replicas = dataCenters * replicas,
            DataCenters = dataCenters > 1 ? sites : [],
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
            ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)],
        };
        Ring = new Ring(Rings.Finalized(document));
        foreach (var member in members) StartProcess(member.ReplicaId);
    }

    public static TimeSpan ReplaceAfter { get; } = TimeSpan.FromMinutes(30);

    public Ring Ring { get; private set; }

    public bool HasThirdCopies { get; init; } = true;

    public IEnumerable<RingMember> Running => Ring.Members.Where(member => IsRunning(member.ReplicaId));

    /// <summary>Running members that share no partition in their data center with each other, or with a stopped member.</summary>
    public List<RingMember> Unrelated(int count, Random? random = null)
    {
        var candidates = Running.ToArray();
        random?.Shuffle(candidates);
        var stopped = Ring.Members.Except(candidates).ToList();
        List<RingMember> chosen = [];
        while (chosen.Count < count)
            chosen.Add(candidates.Except(chosen).First(member => !stopped.Concat(chosen).Any(other => AreCoOwners(member, other))));
        return chosen;

        bool AreCoOwners(RingMember one, RingMember other) =>
            one.DataCenter == other.DataCenter && Ring.OwnerLists.Any(list => list.Owners.Contains(one) && list.Owners.Contains(other));
    }

    public void Elapse(TimeSpan time)
    {
        _now += time;
        // Each node checks its counts regularly.
        _ = Gather();
    }

    public void Stop(IEnumerable<RingMember> members)
    {
        foreach (var member in members) _stoppedAt.Add(member.ReplicaId, _now);
    }

    /// <summary>Starts or restarts a member, which has then seen no other member down for any time.</summary>
    public void Start(RingMember member)
    {
        _stoppedAt.Remove(member.ReplicaId);
        StartProcess(member.ReplicaId);
        var inherited = _processes[member.ReplicaId].Inherited;
        if (inherited.NeedsReports()) inherited.Inherit(Gather());
    }

    public void AddSpareFor(RingMember member)
    {
        var number = _processes.Count + 1;
        _spares.Add(new MemberCard($"n{number}", (ulong)number, "host", number, member.DataCenter, member.Rack, 1));
        StartProcess(new ReplicaId((ulong)number));
    }

    public void Commit(RingEdit edit) => Ring = new Ring(RingChange.Apply(Ring.Document, [edit]));

    public ReplacementVerdict? Decide() => new ReplacementPolicy(Gather(), ReplaceAfter).Decide();

    /// <summary>Carries out all replacements and moves that are possible now. Returns the names of the replaced members.</summary>
    public List<string> Heal()
    {
        List<string> replaced = [];
        while (true)
        {
            var document = Ring.Document;
            while (RingMoves.Next(document, new MovesOf(this, document)) is { } next) document = next;
            if (document.Epoch > Ring.Epoch) Ring = new Ring(document);
            var isAnyDue = _stoppedAt.Any(stopped => _now - stopped.Value >= ReplaceAfter && Ring.MemberOf(stopped.Key) is not null);
            if (!isAnyDue || Decide() is not { Plan: { } plan } verdict) return replaced;
            replaced.Add(verdict.Info.Member);
            Ring = new Ring(plan.After);
        }
    }

    private void StartProcess(ReplicaId node) => _processes[node] = (_now, new InheritedDowntimes(() => OwnDowntimesOf(node)));

    private bool IsRunning(ReplicaId node) => !_stoppedAt.ContainsKey(node);

    private Dictionary<ReplicaId, TimeSpan> OwnDowntimesOf(ReplicaId witness)
    {
        var startedAt = _processes[witness].StartedAt;
        return _stoppedAt.Where(stopped => Ring.MemberOf(stopped.Key) is not null)
            .ToDictionary(stopped => stopped.Key, stopped => _now - (stopped.Value > startedAt ? stopped.Value : startedAt));
    }

    private ReplacementEvidence Gather()
    {
        var reports = Running.Select(member => member.ReplicaId).ToDictionary(
            witness => witness, witness => new WitnessReport(_processes[witness].Inherited.Read(), 0, AmpleBytes));
        var spares = _spares.Where(card => Ring.StateOf(new ReplicaId(card.Replica)) is null)
            .Select(card => new SpareNode(card, AmpleBytes));
        return new ReplacementEvidence(Ring, reports, [.. spares]) { HasThirdCopies = HasThirdCopies };
    }

    private sealed class MovesOf(ReplacementCluster cluster, RingDocument ring) : IMoveProgress
    {
        public long PersistedBy(ReplicaId member) => cluster.IsRunning(member) ? ring.Epoch : 0;

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => cluster.IsRunning(member);

        public bool HasPulled(ReplicaId member, int partition, long epoch)
        {
            var entry = ring.Partitions[partition];
            var receiver = entry.Next.First(index => ring.Members[index].ReplicaId == member);
            return RingMoves.SourcesOf(ring, entry, receiver).Append(receiver)
                .All(index => cluster.IsRunning(ring.Members[index].ReplicaId));
        }
    }
}
