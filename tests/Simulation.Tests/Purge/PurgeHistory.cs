namespace AkkaKv.Simulation.Tests;

/// <content>
/// Generates a history from the seed: writes, deletes, reads, outages, handoffs, restarts, compactions, exchanges and purges, in any order.
/// </content>
internal sealed partial class PurgeWorld
{
    private static readonly string[] Keys = ["a", "b"];

    private readonly List<(string Key, Record? Record, ulong PurgeNumber)> _contexts = [];
    private readonly List<Task> _inFlight = [];
    private readonly List<PurgeNode> _replaced = [];

    /// <summary>Runs a history and checks the final state.</summary>
    /// <param name="seed">The seed.</param>
    /// <param name="bug">The bug to plant.</param>
    /// <param name="withReplacements">True to also replace owners, and to prune every entry that can be pruned.</param>
    /// <param name="withStrays">True to spread copies over the other members, which are often absent, become owners or are lost.</param>
    public static void Explore(
        int seed, PurgeBug bug = PurgeBug.None, bool withReplacements = false, bool withStrays = false)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var world = new PurgeWorld(seed, bug) { Loss = seed % 3 == 0 ? 0 : 0.05, AnswerChance = 0.7, FreezeChance = seed % 2 * 0.1 };
        try
        {
            var steps = world._random.Next(20, 90);
            world.PadsVectors = withReplacements;
            world.MinimumReportAge = seed % 5 == 0 ? 5_000 : 0;
            if (seed % 7 != 0) world.SkipFirstSurvey();
            if (withStrays) (world.SecondFallbackChance, world.SlowOwnerChance) = (0.5, 0.2);
            for (var step = 0; step < steps; step++)
            {
                if (withStrays) world.StepStrays();
                if (withReplacements) world.StepReplacements();
                world.Step();
            }

            world.HealAndCheck();
        }
        catch (Exception e) when (e is not SimulationFault)
        {
            // A crash must not count as the detection of a planted bug.
            throw new InvalidOperationException($"seed {seed} has crashed", e);
        }
        catch (SimulationFault e)
        {
            throw new SimulationFault($"seed {seed}: {e.Message}");
        }
    }

    private void Step()
    {
        foreach (var failed in _inFlight.Where(task => task.IsFaulted)) failed.GetAwaiter().GetResult();
        _inFlight.RemoveAll(task => task.IsCompleted);
        var key = Keys[_random.Next(Keys.Length)];
        switch (_random.Next(24))
        {
            case 0 or 1 or 2 when _writes.Count < 40:
                Put(key, OwnerThatIsUp(), expiresAt: Chance(0.2) ? Now + _random.Next(1, 100) : null);
                break;
            case 3 or 4 when _writes.Count < 40:
                Delete(key);
                break;
            case 5 when _writes.Count < 40 && _contexts.Count > 0:
                var (ofKey, record, number) = _contexts[_random.Next(_contexts.Count)];
                Put(ofKey, OwnerThatIsUp(), isDelete: Chance(0.5), seen: (record, number), context: true);
                break;
            case 6:
                var read = Read(key, OwnerThatIsUp(), OwnerThatIsUp());
                if (read.Record is not null) _contexts.Add((key, read.Record, read.PurgeNumber));
                break;
            case 7:
                ReadAndRepair(key, OwnerThatIsUp(), OwnerThatIsUp(), OwnerThatIsUp());
                break;
            case 8:
                var away = Any();
                away.IsUp = !away.IsUp || Owners.Count(node => !node.IsUp) > 1;
                break;
            case 9 when _writes.Count < 40 && D.IsUp && Chance(0.5):
                Put(key, D);
                break;
            case 10:
                foreach (var node in Members.Where(node => node.IsUp)) HandOffAll(node);
                break;
            case 11 when Chance(0.3):
                Any().Crash();
                break;
            case 12 when Chance(0.3):
                Any().Restart();
                break;
            case 13:
                Advance(_random.Next(1, 60));
                Any().Compact();
                break;
            case 14 or 15 when _inFlight.Count < 4:
                _inFlight.Add(ExchangeAsync(OwnerThatIsUp(), Owners[_random.Next(3)]));
                break;
            case 16 or 17 when _inFlight.Count < 4:
                _inFlight.Add(PurgeAsync(OwnerThatIsUp()));
                break;
            case 18:
                Any().Sync();
                break;
            case 19 when Chance(0.4):
                Run(() => PurgeAsync(OwnerThatIsUp()));
                break;
            case 20 when Chance(0.2):
                Thaw();
                break;
            default:
                for (var count = _random.Next(1, 6); count > 0; count--) Deliver();
                break;
        }
    }

    /// <summary>Sometimes replaces an owner, or lets a former member that is still running accept a write.</summary>
    private void StepReplacements()
    {
        if (Chance(0.06))
        {
            var owner = Owners[_random.Next(Owners.Length)];
            Replace(owner);
            _replaced.Add(owner);
        }
        else if (Chance(0.04) && _replaced.Count > 0 && _writes.Count < 40)
        {
            Put(Keys[_random.Next(Keys.Length)], _replaced[_random.Next(_replaced.Count)]);
        }
    }

    /// <summary>Takes one of the paths by which a record reaches a member that is not an owner, or stays there.</summary>
    private void StepStrays()
    {
        var key = Keys[_random.Next(Keys.Length)];
        var other = Others[_random.Next(Others.Length)];
        switch (_random.Next(40))
        {
            case 0 or 1 when _writes.Count < 40:
                Put(key, other);
                break;
            case 2 or 3 when _writes.Count < 40 && other.IsUp:
                PutAfterRead(key, other, Any());
                break;
            case 4 when _writes.Count < 40:
                PutInIsolation(key, other);
                break;
            case 5 when _writes.Count < 40:
                Put(key, OwnerThatIsUp(), isDelete: true, hasHorizon: true);
                break;
            case 6 or 7 when _writes.Count < 40:
                Put(key, OwnerThatIsUp(), isDelete: true, seen: Read(key, [.. Owners]));
                break;
            case 8 or 9 or 10:
                other.IsUp = !other.IsUp;
                break;
            case 11 when Chance(0.5) && other.IsUp:
                Move(OwnerThatIsUp(), other);
                break;
            case 12 when Chance(0.5):
                Lose(other);
                break;
            case 13 when Chance(0.3):
                Replace(Owners[_random.Next(Owners.Length)]);
                break;
            case 14 or 15:
                Settle();
                break;
            case 16 or 17 or 18 when _writes.Count < 40:
                DeleteAndPurge(key);
                break;
            case 19 when _writes.Count < 40 && other.IsUp:
                PutInIsolation(key, other, source: OwnerThatIsUp());
                break;
            case 20 when Chance(0.5):
                foreach (var node in Members) node.IsUp = true;
                foreach (var node in Members) HandOffAll(node);
                Settle();
                break;
        }
    }

    /// <summary>Deletes a key on all owners and purges it at once, before the other members have handed off their copies.</summary>
    private void DeleteAndPurge(string key)
    {
        foreach (var owner in Owners) owner.IsUp = true;
        Put(key, A, isDelete: true, seen: Read(key, [.. Owners]));
        Settle();
        foreach (var (near, far) in new[] { (A, B), (A, C), (A, B) }) Run(() => ExchangeAsync(near, far));
        Run(() => PurgeAsync(OwnerThatIsUp()));
    }

    /// <summary>A fallback coordinator reads another member, and later stores the versions that it has read with its own write.</summary>
    private void PutAfterRead(string key, PurgeNode coordinator, PurgeNode source)
    {
        if (!source.IsUp) return;
        var seen = ReadAsFallback(key, coordinator, source);
        var (starts, term) = (coordinator.Starts, Term);
        Post(() =>
        {
            if (_writes.Count < 60 && coordinator.Starts == starts && Term == term) Put(key, coordinator, seen: seen, keepsSeen: true);
        });
    }

    private (Record? Record, ulong PurgeNumber) ReadAsFallback(string key, PurgeNode coordinator, PurgeNode source)
    {
        var seen = Read(key, source);
        if (source == coordinator) return seen;
        var number = coordinator.Purges.NumberOf(default);
        if (Bug != PurgeBug.ReaderNotMarked) source.Purges.Mark(default, new StrayMark(coordinator.Id, number));
        return (seen.Record, Math.Min(seen.PurgeNumber, number));
    }

    /// <summary>A member that reaches no other one accepts a write, perhaps with the versions that it has just read from a source.</summary>
    public void PutInIsolation(string key, PurgeNode coordinator, PurgeNode? source = null)
    {
        var others = TakeWaiting();
        var freezeChance = FreezeChance;
        FreezeChance = 0;
        if (source is null) Put(key, coordinator);
        else Put(key, coordinator, seen: ReadAsFallback(key, coordinator, source), keepsSeen: true);
        TakeWaiting();
        others.ForEach(Later);
        FreezeChance = freezeChance;
        coordinator.Sync();
        coordinator.IsUp = false;
    }

    /// <summary>A delete first reads from up to R replicas. Its dot may be assigned much later.</summary>
    private void Delete(string key)
    {
        var (at, other) = (OwnerThatIsUp(), OwnerThatIsUp());
        var seen = Read(key, at, other);
        if (seen.Record is null) return;
        Later(() =>
        {
            if (_writes.Count < 60) Put(key, at, isDelete: true, seen: seen);
        });
    }

    private PurgeNode Any() => Members.ElementAt(_random.Next(Owners.Length + Others.Length));

    private PurgeNode OwnerThatIsUp()
    {
        var up = Owners.Where(owner => owner.IsUp).ToList();
        return up[_random.Next(up.Count)];
    }
}
