using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run in which a client fails over, while further faults overlap the outage of its home: other outages, cut links, backlogs of
/// hints, and a node that crashes or is lost. A second client is pinned to the home. <see cref="FailoverUser"/> checks what both observe.
/// </summary>
/// <remarks>The client must also reach the best running data center without an operator, and say why while it is away from home.</remarks>
internal sealed class FailoverRun
{
    private const string Home = "dc2";

    /// <summary>The data center that has the spare.</summary>
    private const string Standby = "dc1";

    private const int StepMilliseconds = 100;
    private const int ReturnLimitMilliseconds = 120_000;

    private readonly FailoverSites _sites;
    private readonly FailoverUser _user;
    private readonly FailoverUser _pinned;
    private readonly FailoverBug _bug;
    private SimNode? _lost;
    private bool _isWorking = true;

    private FailoverRun(int seed, FailoverBug bug, bool isTraced)
    {
        _bug = bug;
        int[] replicas = new Chance(seed ^ 0x5eed).OneOf<int[]>([[3, 3], [3, 3], [3, 3, 1], [3, 3, 1], [2, 2, 1], [3, 3, 3]]);
        _sites = new FailoverSites(replicas, seed, isTraced);
        foreach (var node in Simulation.Nodes)
        {
            node.StoresLostHints = bug != FailoverBug.LostHintsForgotten;
            node.ReportsCrashes = bug != FailoverBug.CrashIgnored;
        }

        Simulation.Trace.Add($"The data centers have {string.Join('+', replicas)} replicas");
        _user = new FailoverUser(_sites, "key", new AkkaKvOptions { DataCenter = Home }, Alter);
        _pinned = new FailoverUser(_sites, "pinned", new AkkaKvOptions { DataCenter = Home, DisableDataCenterFailover = true }, Alter);
    }

    private Simulation Simulation => _sites.Simulation;

    private Chance Chance => Simulation.Chance;

    private List<string> RunningSites => [.. _sites.Names.Where(site => !_sites.IsDown(site))];

    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace, FailoverBug bug = FailoverBug.None)
    {
        var run = new FailoverRun(seed, bug, trace is not null);
        try
        {
            run.Run();
            return run.Simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in run.Simulation.Trace.Lines) trace!(line);
        }
    }

    private void Run()
    {
        Simulation.Wait(200);
        Work();
        Simulation.Wait(1_500);
        if (Chance.Of(0.15)) LoseNodeIn(Standby);
        if (Chance.Of(0.4)) CutOff(Home);
        Simulation.Wait(Chance.Between(0, 3_000));
        Fail(Home);
        Simulation.Wait(Chance.Between(1_500, 4_000));
        for (var faults = Chance.Between(2, 6); faults > 0; faults--)
        {
            AddFault();
            Simulation.Wait(Chance.Between(100, 4_000));
        }

        var abandoned = Chance.Of(0.3) ? Standby : null;
        foreach (var site in _sites.Names.Where(site => _sites.IsDown(site) && site != abandoned)) _sites.Recover(site);
        if (Chance.Of(0.4)) RestartCongestedNode();
        if (Chance.Of(0.7)) Simulation.Wait(5_000);
        AwaitBestSite();
        if (_sites.IsDown(Standby)) Simulation.Checker.Cover("returned while a data center stays down");
        if (_lost is not null) Simulation.Checker.Cover(Simulation.Members.Contains(_lost) ? "returned while a node stays down" : "returned after a removal");
        Finish();
    }

    private void Finish()
    {
        _isWorking = false;
        Simulation.RunUntil(() => _user.RequestsInFlight + _pinned.RequestsInFlight == 0, "the last requests ended");
        var quietSince = _sites.Now;
        Await(() => RunningSites.TrueForAll(site => HomeHasWritesFrom(site, quietSince)), "The lag did not end");
        _user.ExpectAllWrites();
        _pinned.ExpectAllWrites();
        Simulation.RunUntil(() => _user.RequestsInFlight + _pinned.RequestsInFlight == 0, "the last reads ended");
    }

    private bool HomeHasWritesFrom(string site, long time) => site == Home
        || _sites.NodesIn(Home).All(node => _sites.Now - node.Lag.LagOf(site)!.Value.Inbound.TotalMilliseconds > time);

    private void Work()
    {
        if (!_isWorking) return;
        _user.Step();
        if (Chance.Of(0.5)) _pinned.Step();
        Simulation.Events.After(Chance.Between(0, 2 * StepMilliseconds) * 1_000L, Work);
    }

    private void AddFault()
    {
        var down = _sites.Names.Where(_sites.IsDown).ToList();
        switch (Chance.Between(0, 9))
        {
            case 0 or 1 or 2 when RunningSites.Count > 1:
                Fail(_user.Site);
                break;
            case 0 or 1 or 2 or 3 when down.Count > 0:
                _sites.Recover(Chance.OneOf(down));
                break;
            case 4 or 5:
                LoseNodeIn(Chance.Of(0.8) ? _user.Site : Chance.OneOf(RunningSites));
                break;
            case 6:
                _sites.DelayReplayTo(Home);
                break;
            case 7:
                CutOff(_user.Site);
                break;
            case 8:
                RemoveLostNode();
                break;
            default:
                AwaitBestSite();
                break;
        }
    }

    /// <summary>An outage that leaves one node is one in which that node may pass requests to another data center.</summary>
    private void Fail(string site)
    {
        if (_sites.IsDown(site)) return;
        _sites.Fail(site, isPause: Chance.Of(0.4), survivors: _sites.ReplicasIn(site) == 3 && Chance.Of(0.3) ? 1 : 0);
    }

    private void CutOff(string site) => _sites.Cut(site, Chance.OneOf([.. _sites.Names.Where(other => other != site)]));

    /// <summary>A run loses at most one node, and none whose data center has only one replica.</summary>
    private void LoseNodeIn(string site)
    {
        if (_lost is not null || _sites.IsDown(site) || _sites.ReplicasIn(site) < 2) return;
        _lost = Chance.OneOf(_sites.NodesIn(site));
        _sites.Lose(_lost);
        if (Chance.Of(0.4)) RemoveLostNode();
    }

    private void RemoveLostNode()
    {
        if (_lost is not null && Simulation.Members.Contains(_lost))
            _sites.TryRemove(_lost, isReplaced: _lost.DataCenter == Standby && Chance.Of(0.5));
    }

    private void RestartCongestedNode()
    {
        if (_sites.IsDown(_user.Site) || _sites.ReplicasIn(_user.Site) < 2 || _lost?.DataCenter == _user.Site) return;
        var node = Chance.OneOf(_sites.NodesIn(_user.Site));
        _sites.Congest(node);
        for (var write = 0; write < 10; write++) _user.Put();
        Simulation.Wait(150);
        _sites.Restart(node);
        Simulation.Checker.Cover("crashed before storing hints");
    }

    /// <summary>Heals the links, and waits until the client is at home or, if that is down, in a largest running data center.</summary>
    private void AwaitBestSite()
    {
        _sites.HealLinks();
        var most = RunningSites.Max(_sites.ReplicasIn);
        Await(
            () => _sites.IsDown(Home) ? !_sites.IsDown(_user.Site) && _sites.ReplicasIn(_user.Site) == most : _user.Site == Home,
            "The client did not move on");
        _user.Observe();
    }

    private void Await(Func<bool> isDone, string fault)
    {
        for (var limit = _sites.Now + ReturnLimitMilliseconds; !isDone(); Simulation.Wait(StepMilliseconds))
        {
            var selection = _user.Client.DataCenter!;
            if (selection.IsFailedOver && string.IsNullOrEmpty(selection.StayReason)) throw new SimulationFault($"{selection} has no reason.");
            if (_sites.Now > limit) throw new SimulationFault($"{fault}: {selection}. {DescribeHandoffs()}");
        }
    }

    private string DescribeHandoffs() => string.Join("; ", Simulation.Members.Where(node => node.IsUp).Select(node => node.StateOfHandoff));

    private IProtocolMessage Alter(IProtocolMessage message) => (_bug, message) switch
    {
        (FailoverBug.StaysAtTiebreaker, DataCenterStatus status) => status with { Replicas = 0 },
        (FailoverBug.PinIgnored, ClientRequest request) => request with { IsPinned = false },
        _ => message,
    };
}
