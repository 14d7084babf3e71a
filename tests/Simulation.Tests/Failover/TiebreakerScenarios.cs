namespace AkkaKv.Simulation.Tests;

/// <summary>A client that has written in the standby data center during an outage of its home, and then loses the standby too.</summary>
public sealed class TiebreakerScenarios
{
    private const string Standby = "dc1";
    private const string Home = "dc2";
    private const string Tiebreaker = "dc3";

    private readonly FailoverSites _sites = new([3, 3, 1], seed: 1, isTraced: false);
    private readonly FailoverUser _user;

    public TiebreakerScenarios()
    {
        _user = new FailoverUser(_sites, "key", new AkkaKvOptions { DataCenter = Home }, message => message);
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

    /// <summary>The user checks its writes as soon as it notices a move.</summary>
    private string SiteAfter(int milliseconds)
    {
        for (var end = _sites.Now + milliseconds; _sites.Now < end; _sites.Simulation.Wait(20)) _user.Observe();
        return _user.Site;
    }
}
