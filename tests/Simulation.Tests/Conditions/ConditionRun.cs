using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>One seed with competing conditional writes and late retries, judged only by what the clients were told.</summary>
/// <remarks>
/// Half of the seeds have two data centers, and a third move partitions. One in five is calm: nothing fails, so the results must also be
/// free of errors and siblings. The others have random faults and partitions, and some run without the advisory locks.
/// </remarks>
internal static class ConditionRun
{
    private static readonly string[] Prefixes = ["key", "key", "key", "each", "last"];

    public static IReadOnlyDictionary<string, int> Run(int seed, ConditionBug bug, Action<string>? trace)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var isCalm = seed % 5 == 0;
        var dataCenters = shape.Between(1, 2);
        var isMoving = !isCalm && shape.Of(0.4);
        var faults = isCalm ? Faults.None : DrawFaults(seed, shape, isMoving);
        var nodes = dataCenters == 1 ? shape.Between(3, 5) : shape.Between(6, 8);
        var simulation = Simulation.With(
            faults, seed, nodes, isTraced: trace is not null, spares: isMoving ? 2 : 0, isModelled: false,
            partitions: PartitionCut.Least, dataCenters: dataCenters);
        simulation.Moves.MaximumPartitions = 2 * PartitionCut.Least;
        simulation.Network.WanMicroseconds = shape.Between(0, 3_000);
        var locking = !isCalm && shape.Of(0.3) ? ConditionBug.KeyNotLocked : ConditionBug.None;
        simulation.Alter = (_, request) => ConditionBugs.Alter(bug, ConditionBugs.Alter(locking, request));
        simulation.Trace.Add($"{nodes} nodes in {dataCenters} data centers, {faults}");
        try
        {
            Run(simulation, isCalm);
            return simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in simulation.Trace.Lines) trace!(line);
        }
    }

    private static Faults DrawFaults(int seed, Chance shape, bool isMoving) => Faults.Draw(new Chance(seed)) with
    {
        IsolationEveryMilliseconds = shape.Of(0.6) ? shape.Between(100, 500) : 0,
        CutLinksHoldFrames = shape.Of(0.3),
        PauseEveryMilliseconds = shape.Of(0.4) ? shape.Between(150, 600) : 0,
        ArePausesShort = true,
        RingChangeEveryMilliseconds = isMoving ? shape.Between(60, 400) : 0,
        StrayCopyEveryMilliseconds = 0,
    };

    private static void Run(Simulation simulation, bool isCalm)
    {
        string NewKey(int number) => $"{simulation.Chance.OneOf(Prefixes)}{number}";
        var contended = Enumerable.Range(0, 3).Select(number => new ContendedKey(simulation, NewKey(number), isCalm)).ToList();

        // No offset of a clock that jumps tells when it stamped a version.
        var retriedCount = simulation.Faults.ClockJumpEveryMilliseconds == 0 ? 6 : 0;
        var retried = Enumerable.Range(3, retriedCount).Select(number => new RetriedKey(simulation, NewKey(number), isCalm)).ToList();
        var faults = new FaultSchedule(simulation);
        faults.Begin();
        foreach (var key in contended) key.Start();
        foreach (var key in retried) key.Start();
        simulation.RunUntil(() => contended.TrueForAll(key => key.IsDone) && retried.TrueForAll(key => key.IsDone), "all clients were done");

        simulation.Faults = Faults.None;
        faults.End();
        simulation.Settle();
        simulation.RunUntilQuiet();
        foreach (var key in contended) key.CheckFinalRead(ReadAll);
        foreach (var key in retried) key.CheckFinalRead(ReadAll);

        ClientReply ReadAll(string key)
        {
            var read = simulation.Answer(simulation.Members[0], new Call { Request = new Get(key) { R = Consistency.All } });
            return read is RequestFailure ? throw new SimulationFault($"A final read of {key} returned {Trace.Short(read)}.") : read;
        }
    }
}
