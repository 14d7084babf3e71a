using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run in which a member is lost and replaced while another data center is cut off. Each key is written once, and reaches few
/// more replicas than its level requires. At every stage, a read at the same level must find it or fail.
/// </summary>
/// <remarks>Hints are not replayed and each key is found only once, because repairs would hide a missing copy.</remarks>
internal sealed class SiteOutageRun
{
    private const int StepLimit = 500;

    private readonly Simulation _simulation;
    private readonly List<(string Key, Consistency Level)> _unread = [];
    private int _keys;

    private SiteOutageRun(int seed, bool isTraced)
    {
        _simulation = SiteLayout.Draw(seed).Start(Faults.None, seed, isTraced);
        _simulation.HandsOver = false;
        _simulation.Hedges = false;
    }

    private Chance Chance => _simulation.Chance;

    private SimNode Spare => _simulation.Nodes[^1];

    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace)
    {
        var run = new SiteOutageRun(seed, trace is not null);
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
        for (var write = 0; write < 60; write++) Write();
        _simulation.RunUntilQuiet();
        SiteLayout.SetReachable(_simulation, IsRemote, isReachable: false);
        _simulation.Moves.Uninformed = [.. _simulation.Nodes.Where(IsRemote)];
        SiteLayout.Replace(_simulation, _simulation.Nodes[0]);
        StepUntil(() => _simulation.Ring.PartitionsIn(MovePhase.Pending) == 0, "The rebuild waited for the other data center.");

        foreach (var node in _simulation.Nodes.Where(node => !IsRemote(node))) node.TakeRing(_simulation.Ring);
        _simulation.Wait(50);
        CheckLocalRedundancy();
        for (var read = 0; read < 20; read++) Read("found during the outage");

        SiteLayout.SetReachable(_simulation, IsRemote, isReachable: true);
        _simulation.Moves.Uninformed = [];
        foreach (var node in _simulation.Nodes) node.TakeRing(_simulation.Ring);
        StepUntil(() => _simulation.Moves.IsSettled, "The move did not end after the outage.");
        _simulation.Settle();
        for (var read = 0; read < StepLimit && _unread.Count > 0; read++) Read("found after the outage");
        if (_unread.Count > 0) throw new SimulationFault($"{_unread[0]} is unavailable after the outage.");
    }

    private void StepUntil(Func<bool> isDone, string fault)
    {
        for (var step = 0; !isDone(); step++)
        {
            if (step == StepLimit) throw new SimulationFault(fault);
            if (Chance.Of(0.3)) Write();
            if (Chance.Of(0.3)) Read("found during a pull");
            if (Chance.Of(0.05))
            {
                Spare.Crash();
                Spare.Start();
            }

            Spare.TakeRing(_simulation.Ring);
            _simulation.Moves.Step();
            _simulation.Wait(30);
        }
    }

    /// <summary>With three local replicas, the new owner must make up for a further failure.</summary>
    private void CheckLocalRedundancy()
    {
        if (_simulation.Ring.ReplicasIn(Spare.DataCenter) < 3) return;
        var failed = _simulation.Members.First(node => node.DataCenter == Spare.DataCenter);
        _simulation.Network.Drops = (_, to, message) => to == failed && message is ReplicaRequest;
        var reply = _simulation.Answer(Spare, new Call { Request = new Put("probe", "value") { IsStrict = true } });
        _simulation.Network.Drops = (_, _, _) => false;
        if (reply is not Written) throw new SimulationFault($"A write after the rebuild returned {Trace.Short(reply)}.");
    }

    private void Write()
    {
        var key = $"{Chance.OneOf(["strong", "key", "key", "key"])}{_keys++}";
        var level = Chance.OneOf([Consistency.LocalQuorum, Consistency.EachQuorum, Consistency.Quorum, Consistency.Quorum]);
        if (Send(key, new Put(key, "value") { W = level, IsStrict = true }) is Written) _unread.Add((key, level));
    }

    private void Read(string coverage)
    {
        if (_unread.Count == 0) return;
        var (key, level) = Chance.OneOf(_unread);
        var reply = Send(key, new Get(key) { R = level == Consistency.EachQuorum ? Consistency.LocalQuorum : level, IsStrict = true });
        if (reply is NotFound) throw new SimulationFault($"A read missed {key}, which was written at {level}.");
        if (reply is not Found) return;
        _unread.Remove((key, level));
        _simulation.Checker.Cover(coverage);
    }

    /// <summary>Sends a request to a local owner, while the messages to a random minority of the owners are lost.</summary>
    /// <returns>Null if another data center has coordinated the request, which changes the meaning of a local quorum.</returns>
    private ClientReply? Send(string key, ClientRequest request)
    {
        var owners = _simulation.OwnersOf(key).ToList();
        Chance.Shuffle(owners);
        var entry = owners.First(owner => owner.IsUp && owner.DataCenter == Spare.DataCenter);
        var missed = owners.Where(owner => owner != entry).Take(Chance.Of(0.2) ? 0 : (owners.Count - 1) / 2).ToList();
        var isForwarded = false;
        _simulation.Network.Drops = (_, to, message) =>
        {
            isForwarded |= message is ClientRequest && to.DataCenter != entry.DataCenter;
            return message is ReplicaRequest && missed.Contains(to);
        };
        var reply = _simulation.Answer(entry, new Call { Request = request with { Timeout = TimeSpan.FromMilliseconds(100) } });
        _simulation.Network.Drops = (_, _, _) => false;
        return isForwarded ? null : reply;
    }
}
