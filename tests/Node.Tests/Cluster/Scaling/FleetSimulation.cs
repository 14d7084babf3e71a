using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>
/// Runs the <see cref="ScalingController"/>, the <see cref="ReplacementPolicy"/> and the ring changes against a model of StatefulSets.
/// </summary>
/// <remarks>
/// The seed chooses how long pods take to start and partitions take to move. After every interval, each partition must have a quorum of
/// running owners, and a replica in every zone. No step may stop a member.
/// </remarks>
internal sealed class FleetSimulation : IMoveProgress
{
    /// <summary>The requests per second that one node can serve.</summary>
    private const double NodeCapacity = 10_000;

    private const int Partitions = 64;
    private const long PartitionBytes = 1L << 30;
    private const long LargeVolumeBytes = 200L << 30;

    private static readonly TimeSpan ReplaceAfter = TimeSpan.FromMinutes(30);

    private static readonly NodeSettings Settings = NodeSettings.FromHocon($$"""
        akkakv {
          node.name = n1
          cluster.partitions = {{Partitions}}
          autoscale { mode = on, provider = kubernetes, interval = 15s }
        }
        """);

    private readonly Random _random;
    private readonly ImmutableArray<NodeNames> _sets;
    private readonly Dictionary<string, Pod> _pods = [];
    private readonly Dictionary<(int Partition, long Epoch), TimeSpan> _pulledAt = [];
    private ScalingController _controller = new(Settings.Autoscale);
    private ulong _lastReplica;

    /// <summary>Starts with three members, in one StatefulSet or in one for each of three zones.</summary>
    public FleetSimulation(int seed, int zones)
    {
        _random = new Random(seed);
        _sets = [.. Enumerable.Range(0, zones).Select(zone => NodeNames.OfStatefulSet($"{(char)('a' + zone)}"))];
        Counts = new int[zones];
        for (var zone = 0; zone < zones; zone++) Scale(zone, 3 / zones);
        foreach (var pod in _pods.Values) pod.StartsAt = TimeSpan.Zero;
        Ring = RingFounding.Found(_pods.Values.Select(pod => pod.Card), Settings.Cluster);
    }

    public RingDocument Ring { get; set; }

    public TimeSpan Now { get; private set; }

    public int[] Counts { get; }

    public int Members => Ring.Members.Count(member => member.IsPresent);

    /// <summary>The traffic, in multiples of one node's capacity, as a function of the time in hours.</summary>
    public Func<double, double> Traffic { get; set; } = _ => 0.3;

    /// <summary>The names of the pods that cannot be scheduled.</summary>
    public HashSet<string> Unschedulable { get; } = [];

    public long NewVolumeBytes { get; set; } = LargeVolumeBytes;

    /// <summary>The error with which the provider rejects every change; null if it accepts them.</summary>
    public string? ProviderError { get; set; }

    /// <summary>Plants a bug: new nodes report the rack of the first zone.</summary>
    public bool HidesZones { get; init; }

    /// <summary>Receives a line for each interval in which the verdict has changed or the cluster is overloaded.</summary>
    public Action<string>? Trace { get; set; }

    public ScalingOutcome Latest { get; private set; } = null!;

    /// <summary>The decisions to grow or shrink, without those that start a spare.</summary>
    public List<ScaleDecision> Changes { get; } = [];

    public int Reversals => Changes.Zip(Changes.Skip(1)).Count(pair => pair.First.Verdict != pair.Second.Verdict);

    /// <summary>For how long the running members could not serve the traffic.</summary>
    public TimeSpan Overload { get; private set; }

    private long Milliseconds => (long)Now.TotalMilliseconds;

    public double Between(double low, double high) => low + ((high - low) * _random.NextDouble());

    /// <summary>Changes a StatefulSet's replica count, as an operator or the autoscaler does.</summary>
    public void Scale(int zone, int count)
    {
        for (var number = count; number < Counts[zone]; number++) _pods.Remove(_sets[zone].Of(number));
        for (var number = Counts[zone]; number < count; number++)
        {
            var rack = HidesZones && Now > TimeSpan.Zero ? "zone-0" : $"zone-{zone}";
            var name = _sets[zone].Of(number);
            _pods[name] = new Pod(new MemberCard(name, ++_lastReplica, name, 4053, "dc1", rack, 1), NewVolumeBytes)
            {
                StartsAt = Now + TimeSpan.FromSeconds(Between(10, 100)),
            };
        }

        Counts[zone] = count;
    }

    /// <summary>Stops a pod until it is restored. Another node takes over the autoscaler, without its history.</summary>
    public void Lose(string name)
    {
        _pods[name].LostAt = Now;
        _controller = new ScalingController(Settings.Autoscale);
    }

    public void Restore(string name) => _pods[name].LostAt = null;

    public void Run(double minutes)
    {
        var end = Now + TimeSpan.FromMinutes(minutes);
        while (Now < end) Step();
    }

    public void RunUntil(Func<bool> condition, double minutes)
    {
        var end = Now + TimeSpan.FromMinutes(minutes);
        do Step();
        while (!condition() && Now < end);
        Assert.True(condition(), $"After {minutes} minutes: {Members} members, [{string.Join(", ", Counts)}] pods, {Latest}");
    }

    long IMoveProgress.PersistedBy(ReplicaId member) => IsRunning(member) ? Ring.Epoch : 0;

    bool IMoveProgress.HoldsOnlyItsOwn(ReplicaId member, long epoch) => IsRunning(member);

    bool IMoveProgress.HasPulled(ReplicaId member, int partition, long epoch)
    {
        var receiver = Ring.Members.Select(each => each.ReplicaId).ToList().IndexOf(member);
        var sources = RingMoves.SourcesOf(Ring, Ring.Partitions[partition], receiver);
        if (!sources.Append(receiver).All(index => IsRunning(Ring.Members[index].ReplicaId))) return false;
        _pulledAt.TryAdd((partition, epoch), Now + TimeSpan.FromMinutes(Between(0.5, 5)));
        return Now >= _pulledAt[(partition, epoch)];
    }

    private void Step()
    {
        Now += Settings.Autoscale.Interval;
        if (Ring.Partitions.Any(partition => partition.Phase != MovePhase.None)
            || Ring.Members.Any(member => member.State is not (RingMemberState.Member or RingMemberState.Removed)))
        {
            Ring = RingMoves.Next(Ring, this) ?? Ring;
        }

        // A node exits when it has left the ring, and is restarted with a new identity.
        foreach (var pod in _pods.Values.Where(pod => IsRunning(pod) && MemberOf(pod) is { IsPresent: false }))
            pod.Card = pod.Card with { Replica = ++_lastReplica };

        var (verdict, overload) = (Latest?.Decision.Verdict, Overload);
        var needsSpareFor = ReplaceLostMember();
        var groups = _sets.Zip(Counts, (names, count) => new NodeGroup(names, count));
        var survey = new FleetSurvey(Ring, [.. groups], Reports(needsSpareFor), Waiting()) { MoveTime = TimeSpan.FromMinutes(5) };
        Latest = _controller.Check(survey, Milliseconds);
        if (Latest.Decision.Verdict != verdict || Overload > overload) Trace?.Invoke(Describe(survey));
        if (Latest.Step is { } step) CarryOut(step);
        CheckPartitions();
    }

    private string Describe(FleetSurvey survey)
    {
        var utilization = string.Join(' ', survey.Reports.Values.Select(report => $"{report.CpuUtilization:0%}"));
        var moving = Ring.Partitions.Count(partition => partition.Phase != MovePhase.None);
        return $"{Now} [{utilization}], {moving} moving: {Latest.Decision.Verdict}, {Latest.Decision.Reason}";
    }

    private void CarryOut(ScalingStep step)
    {
        Ring = step.RingUpdate?.Invoke(Ring) ?? Ring;
        if (!step.Counts.IsEmpty && ProviderError is { } error)
        {
            _controller.OnStepFailed(error, Milliseconds);
            return;
        }

        Assert.DoesNotContain(Ring.Members, member => member.IsPresent && step.Stopped.Contains(member.Name));
        for (var zone = 0; zone < step.Counts.Length; zone++) Scale(zone, step.Counts[zone]);
        if (Latest.Decision is { Verdict: ScaleVerdict.Grow or ScaleVerdict.Shrink, SpareFor: null }) Changes.Add(Latest.Decision);
        _controller.OnStepSucceeded();
    }

    /// <summary>Returns the member whose replacement is due but lacks a spare.</summary>
    private string? ReplaceLostMember()
    {
        var downtimes = _pods.Values.Where(pod => pod.LostAt is not null && MemberOf(pod) is { IsPresent: true })
            .ToDictionary(pod => pod.Replica, pod => Now - pod.LostAt!.Value);
        if (!downtimes.Values.Any(downtime => downtime >= ReplaceAfter)) return null;
        var witnesses = Reports(null).ToDictionary(
            report => report.Key, report => new WitnessReport(downtimes, report.Value.DataBytes, report.Value.AvailableBytes));
        var verdict = new ReplacementPolicy(new ReplacementEvidence(new Ring(Ring), witnesses, Waiting()), ReplaceAfter).Decide()!;
        Ring = verdict.Plan?.After ?? Ring;
        return verdict.Info.NeedsSpare ? verdict.Info.Member : null;
    }

    /// <summary>Each running member serves the traffic of the replicas that it holds.</summary>
    private Dictionary<ReplicaId, NodeLoad> Reports(string? needsSpareFor)
    {
        var held = Ring.Partitions.SelectMany(partition => partition.Readers)
            .CountBy(index => Ring.Members[index].ReplicaId).ToDictionary();
        var running = _pods.Values.Where(pod => IsRunning(pod) && MemberOf(pod) is { IsPresent: true }).ToList();
        var trafficPerReplica = Traffic(Now.TotalHours) / running.Sum(pod => held.GetValueOrDefault(pod.Replica));
        if (running.Max(pod => held.GetValueOrDefault(pod.Replica)) * trafficPerReplica > 1) Overload += Settings.Autoscale.Interval;
        return running.ToDictionary(pod => pod.Replica, pod =>
        {
            var replicas = held.GetValueOrDefault(pod.Replica);
            var busy = Math.Min(replicas * trafficPerReplica * Between(0.95, 1.05), 1);
            var free = pod.VolumeBytes - (replicas * PartitionBytes);
            return new NodeLoad(pod.Card.Name, busy * NodeCapacity, TimeSpan.FromMilliseconds(2), replicas * PartitionBytes, free)
            {
                CpuUtilization = busy,
                LoopUtilization = busy / 2,
                AvailableBytes = free,
                NeedsSpareFor = needsSpareFor,
            };
        });
    }

    private List<SpareNode> Waiting() =>
        [.. _pods.Values.Where(pod => IsRunning(pod) && MemberOf(pod) is null).Select(pod => new SpareNode(pod.Card, pod.VolumeBytes))];

    private void CheckPartitions()
    {
        var isRunning = Ring.Members.Select(member => IsRunning(member.ReplicaId)).ToList();
        foreach (var owners in Ring.Partitions.SelectMany(partition => new[] { partition.Owners, partition.Target }))
        {
            if (owners.Count(index => isRunning[index]) < 2) Assert.Fail($"At {Now}, a partition has no quorum.");
            if (owners.DistinctBy(index => Ring.Members[index].Name[0]).Count() < _sets.Length)
                Assert.Fail($"At {Now}, a partition has two replicas in one zone.");
        }
    }

    private RingMember? MemberOf(Pod pod) => Ring.Members.FirstOrDefault(member => member.ReplicaId == pod.Replica);

    private bool IsRunning(Pod pod) => Now >= pod.StartsAt && pod.LostAt is null && !Unschedulable.Contains(pod.Card.Name);

    private bool IsRunning(ReplicaId replica) => _pods.Values.Any(pod => pod.Replica == replica && IsRunning(pod));

    private sealed class Pod(MemberCard card, long volumeBytes)
    {
        public MemberCard Card { get; set; } = card;

        public long VolumeBytes => volumeBytes;

        public ReplicaId Replica => new(Card.Replica);

        public TimeSpan StartsAt { get; set; }

        public TimeSpan? LostAt { get; set; }
    }
}
