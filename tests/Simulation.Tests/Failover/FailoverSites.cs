using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Two or three data centers, the faults that they can suffer, and the times of those faults in virtual milliseconds.</summary>
internal sealed class FailoverSites
{
    private const int TickMilliseconds = 250;

    private readonly Dictionary<string, long> _disturbedUntil = [];
    private readonly Dictionary<string, long> _downUntil = [];
    private readonly HashSet<(string From, string To)> _cutLinks = [];
    private readonly HashSet<string> _backloggedTargets = [];
    private SimNode? _congested;

    public FailoverSites(int[] replicas, int seed, bool isTraced)
    {
        Simulation = new SiteLayout(replicas).Start(Faults.None, seed, isTraced, lanes: new LaneSettings());
        Simulation.HasMerkleTrees = true;
        Simulation.Network.WanMicroseconds = Chance.Between(5_000, 40_000);
        Simulation.Network.Drops = Drops;
        Names = Simulation.Ring.DataCenters;
        Tick();
    }

    public Simulation Simulation { get; }

    public IReadOnlyList<string> Names { get; }

    public long Now => Simulation.Events.Now / 1_000;

    private Chance Chance => Simulation.Chance;

    public IReadOnlyList<SimNode> NodesIn(string site) => [.. Simulation.Members.Where(node => node.DataCenter == site && !node.IsRetired)];

    public int ReplicasIn(string site) => Simulation.Ring.ReplicasIn(site);

    public bool IsDown(string site) => _downUntil.GetValueOrDefault(site) == long.MaxValue;

    public bool WasDownSince(string site, long time) => _downUntil.GetValueOrDefault(site, long.MinValue) >= time;

    /// <summary>True if a write that began at this time or later has certainly been sent from one data center to the other.</summary>
    public bool WereConnectedSince(string source, string target, long time) =>
        _disturbedUntil.GetValueOrDefault(source) < time && _disturbedUntil.GetValueOrDefault(target) < time
        && !WasDownSince(source, time) && !WasDownSince(target, time) && _congested is null && !_cutLinks.Contains((source, target));

    /// <summary>Crashes or pauses all nodes of a data center, or all but some.</summary>
    public void Fail(string site, bool isPause = false, int survivors = 0)
    {
        Note($"{site} fails", site);
        _downUntil[site] = long.MaxValue;
        foreach (var node in NodesIn(site).Skip(survivors))
        {
            if (isPause) node.Pause();
            else node.Crash();
        }

        UpdateReachability();
    }

    public void Recover(string site)
    {
        Note($"{site} recovers", site);
        _downUntil[site] = Now;
        foreach (var node in NodesIn(site))
        {
            if (node.IsUp) node.Resume();
            else node.Start();
        }

        UpdateReachability();
    }

    /// <summary>Cuts the link between two data centers. Clients still reach both.</summary>
    public void Cut(string one, string other)
    {
        Note($"the link between {one} and {other} is cut", one, other);
        _cutLinks.UnionWith([(one, other), (other, one)]);
        UpdateReachability();
    }

    /// <summary>Stops the replay of hints to a data center, in place of a long backlog.</summary>
    public void DelayReplayTo(string site)
    {
        Note($"the replay to {site} is delayed");
        _backloggedTargets.Add(site);
    }

    /// <summary>Loses a node's writes to other data centers. They become hints only at their deadline.</summary>
    public void Congest(SimNode node)
    {
        Note($"{node} is congested", node.DataCenter);
        _congested = node;
    }

    public void HealLinks()
    {
        Note("all links heal", [.. _cutLinks.Select(link => link.From)]);
        _cutLinks.Clear();
        _backloggedTargets.Clear();
        UpdateReachability();
    }

    /// <summary>Crashes a node, and starts it again before any other takes it to be down.</summary>
    public void Restart(SimNode node)
    {
        EndProcess(node, node.Crash);
        node.Start();
        UpdateReachability();
    }

    /// <summary>Ends a node permanently.</summary>
    public void Lose(SimNode node) => EndProcess(node, node.Retire);

    /// <summary>Removes a lost member, or replaces it with the spare, as happens when it restarts with an empty disk.</summary>
    /// <returns>False if too few members are running to change the ring.</returns>
    public bool TryRemove(SimNode lost, bool isReplaced)
    {
        if (Simulation.Members.Count(node => node is { IsUp: true, IsPaused: false }) * 2 <= Simulation.Members.Count) return false;
        Note($"{lost} is {(isReplaced ? "replaced" : "removed")}", lost.DataCenter);
        if (isReplaced) SiteLayout.Replace(Simulation, lost);
        else Simulation.Moves.Decide(RingChange.Apply(Simulation.Ring.Document, [new RemoveEdit(lost.Name)]));
        return true;
    }

    private void EndProcess(SimNode node, Action end)
    {
        Note($"{node} fails", node.DataCenter);
        end();
        _congested = null;
        UpdateReachability();
    }

    private void Note(string fault, params string[] disturbed)
    {
        Simulation.Trace.Add($"FAULT {fault}");
        foreach (var site in disturbed) _disturbedUntil[site] = Now;
    }

    private bool Drops(SimNode from, SimNode to, object message) => from.DataCenter != to.DataCenter
        && (message is RecordPush ? _backloggedTargets.Contains(to.DataCenter) : message is ReplicaStore && from == _congested);

    private void UpdateReachability()
    {
        var pairs = Simulation.Nodes.SelectMany(from => Simulation.Nodes.Select(to => (from, to))).ToList();
        foreach (var (from, to) in pairs)
        {
            if (_cutLinks.Contains((from.DataCenter, to.DataCenter))) Simulation.Network.Cut(from, to);
            else Simulation.Network.Heal(from, to);
        }

        foreach (var (from, to) in pairs) from.Believe(to, to is { IsUp: true, IsPaused: false } && !Simulation.Network.IsCut(from, to));
    }

    private void Tick()
    {
        foreach (var node in Simulation.Nodes.Where(node => node is { IsUp: true, IsPaused: false }))
        {
            node.TakeRing(Simulation.Ring);
            if (node.Ring.MemberOf(node.Id) is not null) node.MeasureLag();
        }

        if (!Simulation.Moves.IsSettled) Simulation.Moves.Step();
        Simulation.Events.After(TickMilliseconds * 1_000, Tick);
    }
}
