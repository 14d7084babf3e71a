using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run in which a member leaves, and a spare may join, while another data center is cut off and clients keep writing. The change
/// must complete during the outage. Afterward, hinted handoff alone must bring every write to that data center.
/// </summary>
/// <remarks>Each key is written once and read once, because read repair would hide a missing copy.</remarks>
internal sealed class LeaveDuringOutageRun
{
    private const int StepLimit = 500;

    private readonly Simulation _simulation;
    private readonly List<string> _acknowledged = [];
    private int _keys;

    private LeaveDuringOutageRun(int seed, bool isTraced)
    {
        var layout = new SiteLayout(new Chance(seed ^ 0x5eed).OneOf<int[]>([[3, 1], [3, 3], [2, 2, 1], [3, 3, 3]]));
        _simulation = layout.Start(Faults.None, seed, isTraced);
    }

    private Chance Chance => _simulation.Chance;

    /// <param name="seed">The seed.</param>
    /// <param name="trace">Receives the trace, if it is set.</param>
    /// <param name="dropsDelegatedHints">A planted bug: owners acknowledge a delegated hint without storing it.</param>
    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace, bool dropsDelegatedHints = false)
    {
        var run = new LeaveDuringOutageRun(seed, trace is not null);
        foreach (var node in run._simulation.Nodes) node.StoresLostHints = !dropsDelegatedHints;
        try
        {
            run.Run();
            return run._simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in run._simulation.Trace.Lines) trace!(line);
        }
    }

    private static bool IsRemote(SimNode node) => node.DataCenter == "dc2";

    private void Run()
    {
        SiteLayout.SetReachable(_simulation, IsRemote, isReachable: false);
        _simulation.Moves.Uninformed = [.. _simulation.Nodes.Where(IsRemote)];
        for (var write = 0; write < 20; write++) Write();

        var leaving = _simulation.Nodes[0];
        RingEdit[] edits = [new JoinEdit(SimMoves.CardOf(_simulation.Nodes[^1])), new LeaveEdit(leaving.Name)];
        if (Chance.Of(0.5)) Complete(edits);
        else foreach (var edit in edits) Complete([edit]);
        leaving.Retire();
        foreach (var node in _simulation.Nodes) node.Believe(leaving, isReachable: false);

        SiteLayout.SetReachable(_simulation, IsRemote, isReachable: true);
        _simulation.Moves.Uninformed = [];
        _simulation.Settle();
        _simulation.RunUntilQuiet();
        foreach (var key in _acknowledged) CheckRemoteCopy(key);
    }

    private void Complete(RingEdit[] edits)
    {
        _simulation.Moves.Decide(RingChange.Apply(_simulation.Ring.Document, edits));
        for (var step = 0; !_simulation.Moves.IsSettled; step++)
        {
            if (step == StepLimit)
                throw new SimulationFault($"The change waited for the other data center. {_simulation.Nodes[0].StateOfHandoff}");
            if (step < 30 && Chance.Of(0.5)) Write();
            _simulation.Moves.Step();
            _simulation.Wait(30);
        }
    }

    private void Write()
    {
        var key = $"key{_keys++}";
        var entry = Chance.OneOf(_simulation.Members.Where(node => node.DataCenter == "dc1").ToList());
        if (_simulation.Answer(entry, new Call { Request = new Put(key, "value") }) is Written) _acknowledged.Add(key);
    }

    private void CheckRemoteCopy(string key)
    {
        var owner = Chance.OneOf(_simulation.OwnersOf(key).Where(IsRemote).ToList());
        var reply = _simulation.Answer(owner, new Call { Request = new Get(key) { R = Consistency.LocalQuorum, IsStrict = true } });
        if (reply is not Found) throw new SimulationFault($"After the outage, a read of {key} at {owner} returned {Trace.Short(reply)}.");
        _simulation.Checker.Cover("found after the outage");
    }
}
