using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Injects a run's <see cref="Faults"/>, and heals them all at the end.</summary>
internal sealed class FaultSchedule
{
    private readonly Simulation _simulation;

    /// <summary>
    /// Nodes that a peer suspects although the link is healthy. A paused node stays suspected for a while after it resumes.
    /// </summary>
    private readonly HashSet<(SimNode By, SimNode Node)> _doubted = [];
    private SimReplacement? _replacement;
    private bool _isOver;

    public FaultSchedule(Simulation simulation) => _simulation = simulation;

    private Chance Chance => _simulation.Chance;

    private IReadOnlyList<SimNode> Nodes => _simulation.Nodes;

    public void Begin()
    {
        var faults = _simulation.Faults;
        Every(faults.CutEveryMilliseconds, CutLink);
        Every(faults.IsolationEveryMilliseconds, Isolate);
        Every(faults.CrashEveryMilliseconds, () => TakeDown(node => node.Crash()));
        Every(faults.CleanStopEveryMilliseconds, () => TakeDown(node => node.StopCleanly()));
        Every(faults.SuspicionEveryMilliseconds, () => Chance.OneOf(Nodes).Believe(Chance.OneOf(Nodes), isReachable: false));
        Every(faults.ClockJumpEveryMilliseconds, JumpClock);
        if (faults.ClockJumpEveryMilliseconds > 0) Every(100, Heartbeat);
        Every(faults.PauseEveryMilliseconds, Pause);
        foreach (var node in Nodes.Where(_ => faults.ClockLagMilliseconds > 0 && Chance.Of(0.5)))
            node.Time.Lead = -TimeSpan.FromMilliseconds(Chance.Between(20, faults.ClockLagMilliseconds));
        Every(faults.CompactEveryMilliseconds, () => Chance.OneOf(Nodes).Replica.Compact());
        Every(faults.StrayCopyEveryMilliseconds, LeaveStrayCopy);
        Every(faults.SpaceChangeEveryMilliseconds, ChangeFreeSpace);
        Every(faults.PurgeEveryMilliseconds, RaisePurgeNumber);
        Every(faults.RingChangeEveryMilliseconds, _simulation.Moves.Edit);
        if (faults.RingChangeEveryMilliseconds > 0) Every(15, _simulation.Moves.Step);
        if (!faults.AreNone) Every(20, () => Notice(chance: 0.5));
        if (faults.ReplaceAfterMilliseconds == 0) return;
        _replacement = new SimReplacement(_simulation);
        _simulation.Events.After(Chance.Between(0, 50_000), _replacement.IsolateNodes);
        Every(8 * faults.ReplaceAfterMilliseconds, _replacement.IsolateNodes);
        Every(15, _replacement.Tick);
    }

    /// <summary>Starts every node, heals every link and updates every node's view of its peers.</summary>
    public void End()
    {
        _isOver = true;
        _replacement?.End();
        foreach (var from in Nodes)
        {
            foreach (var to in Nodes) _simulation.Network.Heal(from, to);
            foreach (var to in Nodes) to.Space.Set(from.Id, SpaceLevel.Normal);
        }

        _doubted.Clear();
        foreach (var node in Nodes) node.Resume();
        foreach (var node in Nodes.Where(node => !node.IsUp)) node.Start();
        Notice(chance: 1);
        foreach (var node in Nodes) node.RepeatHandshakes();
        // Close all purges, so that tombstones are repaired like other records again.
        foreach (var purges in Nodes.Select(node => node.Replica.Purges))
        {
            foreach (var (range, state) in purges.Current.Parts) purges.Close(range, state.Number, state.Id);
        }

        foreach (var node in Nodes) node.Time.Lead = TimeSpan.Zero;
        ExchangeClocks();
    }

    /// <summary>Exchanges heartbeats until all older clock readings have aged out.</summary>
    public void ExchangeClocks()
    {
        for (var round = 0; round < 5; round++) _simulation.Events.After(round * 1_500_000, Heartbeat);
    }

    private void Heartbeat()
    {
        foreach (var from in Nodes.Where(node => node.IsUp))
        {
            foreach (var to in Nodes.Where(to => to != from)) _simulation.Network.Send(from, to, nameof(Heartbeat), () => { });
        }
    }

    /// <summary>Some peers miss the heartbeat that reports the change.</summary>
    private void ChangeFreeSpace()
    {
        var changed = Chance.OneOf(Nodes);
        var level = Chance.OneOf(Enum.GetValues<SpaceLevel>());
        foreach (var node in Nodes.Where(node => node == changed || Chance.Of(0.8))) node.Space.Set(changed.Id, level);
    }

    private void JumpClock()
    {
        if (_simulation.Faults.IsOneClockWrong)
        {
            Nodes[0].Time.Lead = Chance.OneOf<TimeSpan>(
                [TimeSpan.Zero, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(-5), TimeSpan.FromHours(2), TimeSpan.FromHours(-2), TimeSpan.FromDays(365)]);
        }
        else
        {
            Chance.OneOf(Nodes).Time.Lead = TimeSpan.FromMilliseconds(Chance.Between(-5_000, 5_000));
        }
    }

    private void Every(int milliseconds, Action action)
    {
        if (milliseconds == 0) return;
        _simulation.Events.After(Chance.Between(0, milliseconds * 2_000), () =>
        {
            if (_isOver) return;
            action();
            Every(milliseconds, action);
        });
    }

    /// <summary>Updates each node's view of which peers are reachable, with random delays.</summary>
    private void Notice(double chance)
    {
        foreach (var node in Nodes)
        {
            foreach (var other in Nodes)
            {
                var isWhole = !_simulation.Network.IsCut(node, other) && !_simulation.Network.IsCut(other, node);
                if (Chance.Of(chance)) node.Believe(other, other.IsUp && isWhole && !_doubted.Contains((node, other)), isLaneOpen: other.IsUp && isWhole);
            }
        }
    }

    private void CutLink()
    {
        var (from, to) = (Chance.OneOf(Nodes), Chance.OneOf(Nodes));
        if (from == to) return;
        _simulation.Network.Cut(from, to);
        if (Chance.Of(0.5)) _simulation.Network.Cut(to, from);
        _simulation.Trace.Add($"cut {from} -> {to}");
        After(20, 300, () =>
        {
            _simulation.Network.Heal(from, to);
            _simulation.Network.Heal(to, from);
        });
    }

    private void Isolate()
    {
        var side = Nodes.Where(_ => Chance.Of(0.4)).ToHashSet();
        var links = Nodes.SelectMany(from => Nodes.Select(to => (From: from, To: to)))
            .Where(link => side.Contains(link.From) != side.Contains(link.To)).ToList();
        foreach (var (from, to) in links) _simulation.Network.Cut(from, to);
        _simulation.Trace.Add($"cut off {string.Join(' ', side)}");
        After(50, 500, () =>
        {
            foreach (var (from, to) in links) _simulation.Network.Heal(from, to);
        });
    }

    /// <summary>
    /// Pauses a process. Each peer independently may or may not suspect it, and clears the suspicion some time after it resumes. The lane
    /// may stay open throughout.
    /// </summary>
    private void Pause()
    {
        var node = Chance.OneOf(Nodes);
        if (!node.IsUp || node.IsPaused) return;
        node.Pause();
        var length = _simulation.Faults.ArePausesShort ? Chance.Between(50, 500) : Chance.Between(1_000, 5_000);
        After(length, length, node.Resume);
        foreach (var other in Nodes.Where(other => other != node))
        {
            After(100, 1_500, () =>
            {
                if (node.IsPaused && !other.IsPaused) _doubted.Add((other, node));
            });
            After(length, length + 2_000, () => _doubted.Remove((other, node)));
        }
    }

    private void TakeDown(Action<SimNode> end)
    {
        var node = Chance.OneOf(Nodes);
        if (!node.IsUp) return;
        end(node);
        After(5, 300, () =>
        {
            if (!node.IsUp) node.Start();
        });
    }

    private void LeaveStrayCopy()
    {
        var key = Chance.OneOf(_simulation.Keys);
        var owners = _simulation.OwnersOf(key);
        var strangers = Nodes.Where(node => node.IsUp && !owners.Contains(node)).ToList();
        if (strangers.Count == 0 || Chance.OneOf(owners).Disk.RowOf(key) is not { } row) return;
        var store = new ReplicaStore(Encoding.UTF8.GetBytes(key), row.Value) { PurgeNumber = long.MaxValue };
        Chance.OneOf(strangers).Replica.Handle(store, null, row.Known, (_, _) => { });
    }

    private void RaisePurgeNumber()
    {
        var keys = _simulation.Checker.Histories.Select(history => history.Key).ToList();
        if (keys.Count == 0) return;
        var key = Chance.OneOf(keys);
        var range = _simulation.Ring.RangeOf(_simulation.Ring.PartitionOf(Simulation.TokenOf(key)));
        // The preconditions of a real purge: every node is up, and only owners hold a copy.
        var owners = _simulation.OwnersOf(key);
        if (!Nodes.All(node => node.IsUp && (owners.Contains(node) || !node.Disk.Rows.Keys.Any(held => range.Contains(Simulation.TokenOf(held)))))) return;
        var number = Nodes.Max(node => node.Replica.Purges.Of(range).Number) + 1;
        foreach (var node in Nodes) node.Replica.Purges.TryRaise(range, number, id: number);
    }

    private void After(int leastMilliseconds, int mostMilliseconds, Action action) =>
        _simulation.Events.After(Chance.Between(leastMilliseconds * 1_000, mostMilliseconds * 1_000), () =>
        {
            if (!_isOver) action();
        });
}
