namespace AkkaKv.Simulation.Tests;

/// <summary>Paths to a stray copy that random histories rarely take. Each runs as shipped, and again with the bug that it must detect.</summary>
public sealed class StrayMarkScenarios
{
    private const string Key = "a";

    [Fact]
    public void Version_that_a_fallback_coordinator_has_read_should_not_return() => AssertDetectsOnly(PurgeBug.ReaderNotMarked, world =>
    {
        world.Put(Key, world.A);
        world.Settle();
        world.PutInIsolation(Key, world.D, source: world.A);
    });

    [Fact]
    public void Record_that_a_paused_coordinator_sends_after_a_purge_should_not_return() => AssertDetectsOnly(PurgeBug.StaleRecordSent, world =>
    {
        world.C.IsUp = false;
        world.FreezeChance = 1;
        world.Put(Key, world.A);
        world.FreezeChance = 0;
        world.C.IsUp = true;
        world.Settle();
    });

    private static void AssertDetectsOnly(PurgeBug bug, Action<PurgeWorld> write)
    {
        DeleteAndHeal(PurgeBug.None, write);
        var fault = Assert.Throws<SimulationFault>(() => DeleteAndHeal(bug, write));
        Assert.Contains("came back", fault.Message, StringComparison.Ordinal);
    }

    private static void DeleteAndHeal(PurgeBug bug, Action<PurgeWorld> write)
    {
        var world = new PurgeWorld(seed: 1, bug);
        world.SkipFirstSurvey();
        write(world);
        world.Put(Key, world.A, isDelete: true, seen: PurgeWorld.Read(Key, world.A));
        world.Settle();
        world.HealAndCheck();
    }
}
