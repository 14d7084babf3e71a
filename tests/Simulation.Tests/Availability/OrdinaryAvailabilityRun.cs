using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded outage that leaves at least two of 5 to 15 nodes. An ordinary key must be readable exactly if a running node owns it or has a
/// copy. Every key must be writable, and no write that follows a degraded read may replace a value that the read missed.
/// </summary>
internal sealed class OrdinaryAvailabilityRun(Simulation simulation)
{
    private const int Keys = 12;

    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace)
    {
        var simulation = Simulation.With(Faults.None, seed, new Chance(seed).Between(5, 15), isTraced: trace is not null);
        try
        {
            new OrdinaryAvailabilityRun(simulation).Run();
            return simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in simulation.Trace.Lines) trace!(line);
        }
    }

    private void Run()
    {
        var keys = Enumerable.Range(0, Keys).Select(number => $"key{number}").ToList();
        var stored = keys.Where(_ => simulation.Chance.Of(0.7)).ToHashSet();
        foreach (var key in stored) Write(new Put(key, "before") { W = Consistency.All, IsStrict = true });
        simulation.RunUntilQuiet();

        var nodes = simulation.Nodes.ToList();
        simulation.Chance.Shuffle(nodes);
        var victims = nodes[..simulation.Chance.Between(2, nodes.Count - 2)];
        foreach (var node in victims) node.Crash();
        simulation.ReportsOutages = simulation.Chance.Of(0.5);
        simulation.DetectFailures();
        foreach (var key in keys) CheckDuringOutage(key, stored.Contains(key));
        var unread = stored.Where(key => simulation.OwnersOf(key).All(victims.Contains)).ToHashSet();

        foreach (var node in victims) node.Start();
        simulation.DetectFailures();
        foreach (var node in nodes) node.LookAfterHints();
        simulation.RunUntilQuiet();
        foreach (var key in keys)
        {
            string[] expected = unread.Contains(key) ? ["before", "updated"] : ["updated"];
            Assert.Equal(expected, ValuesOf(Read(new Get(key) { R = Consistency.All })));
        }
    }

    private void CheckDuringOutage(string key, bool isStored)
    {
        var owners = simulation.OwnersOf(key).Count(owner => owner.IsUp);
        simulation.Checker.Cover($"owners running: {owners}");
        Assert.Equal(owners < 2, Read(new Get(key) { IsStrict = true }) is NotEnoughReplicas);

        var read = Read(new Get(key));
        Assert.Equal(owners == 1, SloppyReads.IsSloppy(read));
        if (owners == 0) Assert.IsType<NotEnoughReplicas>(read);
        else if (isStored) Assert.Equal(["before"], ValuesOf(read));
        else Assert.IsType<NotFound>(read);

        Write(new Put(key, "during"));
        var found = Assert.IsType<Found>(Read(new Get(key)));
        Assert.Equal(["during"], ValuesOf(found));
        Write(new Put(key, "updated") { Context = found.Context });
    }

    private static IEnumerable<string> ValuesOf(ClientReply reply) => ScriptedCluster.ValuesOf(Assert.IsType<Found>(reply));

    private ClientReply Read(Get get) => Send(new Call { Request = get });

    private void Write(Put put) => Assert.IsType<Written>(Send(new Call { Request = put, Write = simulation.NewWrite(put.Value) }));

    private ClientReply Send(Call call) => simulation.Answer(simulation.Chance.OneOf([.. simulation.Nodes.Where(node => node.IsUp)]), call);
}
