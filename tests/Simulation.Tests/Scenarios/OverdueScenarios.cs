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

    /// <summary>A can trust the timestamps of its own versions, but B's clock may be a second behind.</summary>
    [Theory]
    [InlineData("A", 10, 1)]
    [InlineData("B", 10, 2)]
    [InlineData("B", 2_000, 1)]
    public void Delayed_write_should_be_resent_only_if_the_key_may_have_a_later_version(string writer, int ageMilliseconds, int attempts)
    {
        var cluster = new ScriptedCluster(nodes: 5);
        var key = cluster.KeyOf("A", "B", "C");
        var first = cluster.Send<Written>("D", cluster.Put(key, "first", w: 3));
        cluster.Send<Written>(writer, cluster.Put(key, "second", first.Context, w: 3));
        cluster.Simulation.Wait(ageMilliseconds);
        cluster["A"].Pause();
        cluster.Simulation.Events.After(100_000, cluster["A"].Resume);

        var delayed = cluster.Put(key, "delayed");
        cluster.Send<Written>("D", delayed);

        Assert.Equal(Enumerable.Repeat("A", attempts), delayed.Attempts.Select(attempt => attempt.Node.Name));
        Assert.Equal(["delayed"], cluster.ReadAll("B", key));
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
