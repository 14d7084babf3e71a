using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A client that has written in the standby data center during an outage of its home, and then loses the standby too.</summary>
public sealed class TiebreakerScenarios
{
    private const string Standby = "dc1";
    private const string Home = "dc2";
    private const string Tiebreaker = "dc3";

    private readonly FailoverSites _sites = new([3, 3, 1], seed: 1, isTraced: false);
    private readonly FailoverUser _user;
    private bool _forgetsEarlierDataCenters;

    public TiebreakerScenarios()
    {
        _user = new FailoverUser(_sites, "key", new AkkaKvOptions { DataCenter = Home }, Alter);
        _sites.Simulation.Wait(2_000);
        _sites.Fail(Home);
        Assert.Equal(Standby, SiteAfter(2_000));
        for (var write = 0; write < 20; write++) _user.Put();
        _sites.DelayReplayTo(Home);
        Assert.Equal(Standby, SiteAfter(5_000));
    }

    [Fact]
    public void Client_should_leave_the_tiebreaker_for_the_standby_and_wait_there_for_the_backlog()
    {
        _sites.Fail(Standby, isPause: true);
        Assert.Equal(Tiebreaker, SiteAfter(3_000));

        _sites.Recover(Standby);
        _sites.Recover(Home);
        Assert.Equal(Standby, SiteAfter(15_000));

        _sites.HealLinks();
        Assert.Equal(Home, SiteAfter(15_000));
    }

    [Fact]
    public void Client_should_avoid_a_lagging_home_and_return_to_it_with_its_writes_while_the_standby_stays_down()
    {
        _sites.Recover(Home);
        _sites.Simulation.Wait(1_000);

        _sites.Fail(Standby);
        Assert.Equal(Tiebreaker, SiteAfter(10_000));

        _sites.HealLinks();
        Assert.Equal(Home, SiteAfter(15_000));
        Assert.Equal(40, _sites.Simulation.Checker.Coverage["read a write from another data center"]);
    }

    [Fact]
    public void Client_should_stay_at_the_tiebreaker_while_the_standby_holds_hints_that_cannot_reach_its_home()
    {
        StrandHintsAtStandby();

        Assert.Equal(Tiebreaker, SiteAfter(15_000));
        Assert.Contains("in dc1 is unreachable from dc2", _user.Client.DataCenter!.StayReason, StringComparison.Ordinal);

        _sites.HealLinks();
        Assert.Equal(Home, SiteAfter(15_000));
    }

    [Fact]
    public void Planted_bug_that_forgets_the_standby_should_be_detected()
    {
        _forgetsEarlierDataCenters = true;
        StrandHintsAtStandby();

        var fault = Assert.Throws<SimulationFault>(() => SiteAfter(15_000));

        Assert.Contains("a read in dc2 missed the put", fault.Message, StringComparison.Ordinal);
    }

    /// <summary>Leaves one node of the standby, which only the tiebreaker can reach.</summary>
    private void StrandHintsAtStandby()
    {
        _sites.Fail(Standby, survivors: 1);
        Assert.Equal(Tiebreaker, SiteAfter(3_000));
        _sites.HealLinks();
        _sites.Cut(Standby, Home);
        _sites.Recover(Home);
    }

    private IProtocolMessage Alter(IProtocolMessage message) =>
        _forgetsEarlierDataCenters && message is DataCenterQuery query ? query with { EarlierSources = [] } : message;

    /// <summary>The user checks its writes as soon as it notices a move.</summary>
    private string SiteAfter(int milliseconds)
    {
        for (var end = _sites.Now + milliseconds; _sites.Now < end; _sites.Simulation.Wait(20)) _user.Observe();
        return _user.Site;
    }
}
