using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A, B and C own the key, and D and E do not. Cut links hold their frames until they heal.</summary>
public sealed class OverdueScenarios
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Attempt_that_waited_out_a_partition_should_not_replace_a_later_write(bool isDelete) =>
        Assert.Equal([isDelete ? "(deleted)" : "earlier", "later"], WriteOnBothSides(PlantedBug.None, isDelete));

    [Fact]
    public void Retry_marks_alone_should_not_protect_the_later_write() =>
        Assert.Equal(["earlier"], WriteOnBothSides(PlantedBug.OverdueAttemptAccepted, isDelete: false));

    [Fact]
    public void Delayed_write_whose_sender_still_waits_should_replace_the_recent_one()
    {
        var cluster = new ScriptedCluster(nodes: 5);
        var key = cluster.KeyOf("A", "B", "C");
        cluster.Send<Written>("D", cluster.Put(key, "first"));
        cluster["A"].Pause();
        cluster.Simulation.Events.After(100_000, cluster["A"].Resume);

        var second = cluster.Put(key, "second");
        cluster.Send<Written>("D", second);

        Assert.Equal(["A", "A"], second.Attempts.Select(attempt => attempt.Node.Name));
        Assert.Equal(["second"], cluster.ReadAll("B", key));
    }

    [Fact]
    public void Delayed_write_should_replace_an_old_version_without_being_resent()
    {
        var cluster = new ScriptedCluster(nodes: 5);
        var key = cluster.KeyOf("A", "B", "C");
        cluster.Send<Written>("D", cluster.Put(key, "first"));
        cluster.Simulation.Wait(2_000);
        cluster["A"].Pause();
        cluster.Simulation.Events.After(100_000, cluster["A"].Resume);

        var second = cluster.Put(key, "second");
        cluster.Send<Written>("D", second);

        Assert.Single(second.Attempts);
    }

    /// <summary>D forwards a write to A, notices the partition, and completes the write on fallback nodes.</summary>
    private static IEnumerable<string> WriteOnBothSides(PlantedBug bug, bool isDelete)
    {
        var cluster = new ScriptedCluster(nodes: 5, bug: bug);
        var key = cluster.KeyOf("A", "B", "C");
        cluster.Simulation.Faults = new Faults { CutLinksHoldFrames = true };
        cluster.Network.Cut(cluster["D"], cluster["A"]);
        cluster.Simulation.Events.After(50_000, () => cluster.CutOff("D", "E"));
        Assert.IsAssignableFrom<WriteDone>(cluster.Send("D", isDelete ? cluster.Delete(key) : cluster.Put(key, "earlier")));
        cluster.Send<Written>("B", cluster.Put(key, "later"));

        cluster.Heal();
        cluster.Settle();
        cluster.HandOver();
        return cluster.ReadAll("B", key);
    }
}
