using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class CongestedRetryTests
{
    [Fact]
    public void Retry_of_an_ordinary_write_should_not_wait_for_a_congested_link()
    {
        var simulation = new SiteLayout(3, 3).Start(Faults.None, seed: 1);
        simulation.Network.WanMicroseconds = 3_000_000;
        var coordinator = simulation.OwnersOf("key")[0];
        var ids = new WriteIdSource(simulation.Chance.Guid()) { Time = coordinator.Time };
        var retry = new Put("key", "value") { WriteId = ids.NextStamp().AsRetry() };
        ClientReply? response = null;

        coordinator.Coordinate(new Call { Request = retry }, retry, 5_000, reply => response = reply);
        simulation.Wait(600);

        Assert.IsType<Written>(response);
    }
}
