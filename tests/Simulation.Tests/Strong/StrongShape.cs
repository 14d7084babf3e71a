namespace AkkaKv.Simulation.Tests;

/// <summary>The parameters of a <see cref="StrongRun"/>: its cluster, faults and workload.</summary>
internal sealed record StrongShape
{
    public StrongWorkload Workload { get; init; }

    public required IReadOnlyList<string> Keys { get; init; }

    public required Faults Faults { get; init; }

    public required int Replicas { get; init; }

    public required int Nodes { get; init; }

    /// <summary>Nodes that may join. Without them, membership never changes.</summary>
    public int Spares { get; init; }

    /// <summary>The maximum number of members that join, leave or change at once.</summary>
    public int EditsAtOnce { get; init; } = 1;

    /// <summary>The probability that a ring change replaces several or all replicas.</summary>
    public double ReplaceChance { get; init; }

    /// <summary>True if one node never learns of new rings.</summary>
    public bool IsOneUninformed { get; init; }

    /// <summary>True if the founding members never learn of new rings.</summary>
    public bool AreFoundersUninformed { get; init; }

    /// <summary>True if former replicas hand off nothing. Strong keys do not depend on handoff.</summary>
    public bool HandsNothingOver { get; init; }

    /// <summary>The maximum delay before a client starts.</summary>
    public int StartsWithinMilliseconds { get; init; }

    /// <summary>The minimum and maximum number of requests per client.</summary>
    public (int Least, int Most) Requests { get; init; } = (2, 7);

    /// <summary>The ring's W and R. Strong keys always need majorities.</summary>
    public required (int Write, int Read) Quorums { get; init; }

    /// <summary>The mean time between purges, in milliseconds; 0 for never. The following intervals use the same convention.</summary>
    public int PurgeEvery { get; init; }

    /// <summary>The mean time between requests for a partition promise, besides those that the clients' writes cause.</summary>
    public int PreparePartitionEvery { get; init; }

    /// <summary>True if the first of those requests precede the clients' requests.</summary>
    public bool PreparesPartitionsFirst { get; init; } = true;

    /// <summary>The mean time between handoffs to a replica.</summary>
    public int GiveEvery { get; init; }

    /// <summary>The mean time between disk losses. None occurs during a partition move.</summary>
    public int LoseEvery { get; init; }

    /// <summary>The mean time between restores from a backup.</summary>
    public int RestoreEvery { get; init; }

    /// <summary>How many times members are lost and the operator recovers.</summary>
    public int Recoveries { get; init; }

    /// <summary>True if registers start with so many remembered writes that each new writer evicts one.</summary>
    public bool IsMemoryFull { get; init; }

    public static StrongShape Draw(int seed)
    {
        var chance = new Chance(seed ^ 0x5eed);
        var isMoving = chance.Of(0.4);
        var replicas = isMoving ? 3 : chance.OneOf([3, 3, 3, 4, 5]);
        return new StrongShape
        {
            Workload = new Chance(seed ^ 0xadd).OneOf(
                [StrongWorkload.Registers, StrongWorkload.Registers, StrongWorkload.Counters, StrongWorkload.Leases, StrongWorkload.Expiries]),
            Replicas = replicas,
            Faults = DrawFaults(chance) with { RingChangeEveryMilliseconds = isMoving ? chance.Between(20, 200) : 0 },
            Nodes = chance.Between(replicas, 6),
            Spares = isMoving ? chance.Between(1, 3) : 0,
            Quorums = (chance.OneOf([1, 2]), chance.OneOf([1, 2])),
            Keys = chance.Of(0.7) ? ["strong"] : ["strong", "strong too"],
            PurgeEvery = chance.Of(0.5) ? chance.Between(2, 60) : 0,
            GiveEvery = chance.Of(0.4) ? chance.Between(5, 100) : 0,
            LoseEvery = !isMoving && chance.Of(0.5) ? chance.Between(20, 200) : 0,
            IsMemoryFull = chance.Of(0.2),
            EditsAtOnce = chance.OneOf([1, 1, 4]),
            ReplaceChance = chance.OneOf([0, 0, 0.3]),
            IsOneUninformed = chance.Of(0.2),
            AreFoundersUninformed = chance.Of(0.1),
            HandsNothingOver = chance.Of(0.2),
        };
    }

    /// <summary>Adds recoveries or restored disks to some seeds.</summary>
    public StrongShape WithOperator(int seed)
    {
        var chance = new Chance(seed ^ 0x0be7);
        if (chance.Of(0.15)) return Recovering(chance.Between(1, 2));
        // A purge needs all members, so it cannot run while those that would reject the disk are down.
        return PurgeEvery == 0 && chance.Of(0.5) ? this with { RestoreEvery = LoseEvery } : this;
    }

    /// <summary>Lets some seeds obtain partition promises before their keys are first written.</summary>
    public StrongShape WithNewKeys(int seed)
    {
        var chance = new Chance(seed ^ 0xc01d);
        if (IsMemoryFull || chance.Of(0.3)) return this;
        return this with
        {
            PreparePartitionEvery = chance.Between(5, 60),
            Keys = Recoveries == 0 && chance.Of(0.3) ? ["strong", "strong too", "third", "fourth"] : Keys,
        };
    }

    /// <summary>For a run that changes the ring itself. Clients start at different times, so that they cover the change.</summary>
    public StrongShape WithoutRingChanges() => this with
    {
        Faults = Faults with { RingChangeEveryMilliseconds = 0 },
        StartsWithinMilliseconds = 300,
        Recoveries = 0,
        LoseEvery = 0,
        RestoreEvery = 0,
    };

    /// <summary>Faults for strong keys.</summary>
    public static Faults DrawFaults(Chance chance)
    {
        int Every(int least, int most) => chance.Of(0.35) ? chance.Between(least, most) : 0;
        return new Faults
        {
            LossChance = chance.Of(0.4) ? chance.Between(1, 20) / 100.0 : 0,
            DuplicateChance = chance.Of(0.4) ? chance.Between(1, 20) / 100.0 : 0,
            SlowChance = chance.Of(0.5) ? chance.Between(1, 20) / 100.0 : 0,
            SlowMicroseconds = chance.OneOf([10_000, 100_000]),
            SyncMicroseconds = chance.OneOf([200, 1_000, 20_000]),
            SlowSyncChance = chance.Of(0.3) ? chance.Between(1, 20) / 100.0 : 0,
            RefusalChance = chance.Of(0.2) ? chance.Between(1, 10) / 100.0 : 0,
            OnDiskChance = chance.Of(0.3) ? chance.Between(1, 50) / 100.0 : 0,
            CutEveryMilliseconds = Every(20, 200),
            IsolationEveryMilliseconds = Every(50, 400),
            CrashEveryMilliseconds = chance.Of(0.5) ? chance.Between(20, 200) : 0,
            CleanStopEveryMilliseconds = Every(50, 200),
            SuspicionEveryMilliseconds = Every(20, 200),
            CompactEveryMilliseconds = Every(20, 150),
            ClockLagMilliseconds = chance.Of(0.5) ? StrongRun.ClockSpread / 1_000 : 0,
        };
    }

    /// <summary>
    /// Returns the shape with the features that expose a planted bug. For bugs that are hard to hit, it contains little else.
    /// </summary>
    public StrongShape For(StrongBug bug)
    {
        var drawn = this with { Workload = StrongWorkload.Registers };
        var calm = drawn with
        {
            Replicas = 3,
            Nodes = 3,
            Spares = 0,
            Requests = (8, 12),
            PurgeEvery = 0,
            GiveEvery = 0,
            LoseEvery = 0,
            Faults = Faults.None with { SlowChance = 0.1, SlowMicroseconds = 100_000 },
        };
        var lossy = calm with { Faults = Lossy(calm.Faults) };
        var crashing = calm with { Requests = (4, 8), Faults = calm.Faults with { CrashEveryMilliseconds = 15, SyncMicroseconds = 20_000 } };
        var moving = calm with { Requests = (4, 8), Spares = 5, EditsAtOnce = 4, ReplaceChance = 0.3, Faults = calm.Faults with { RingChangeEveryMilliseconds = 30 } };
        var cold = lossy with { PreparePartitionEvery = 3, StartsWithinMilliseconds = 50, IsMemoryFull = false };
        var racing = cold with
        {
            Workload = StrongWorkload.Counters,
            Keys = ["strong"],
            Requests = (1, 2),
            StartsWithinMilliseconds = 5,
            PreparePartitionEvery = 1_000,
            Faults = Faults.None with { SlowChance = 0.3, SlowMicroseconds = 15_000 },
        };
        return bug switch
        {
            StrongBug.FailedBallotReused =>
                cold with { Workload = StrongWorkload.Counters, Faults = cold.Faults with { RefusalChance = 0.3 } },
            StrongBug.ForeignPromiseUsed or StrongBug.QueryTrustsOneOwner => cold,
            StrongBug.ForeignFloorUsed or StrongBug.QueryOmitsPurgedRevisions => cold with { PurgeEvery = 2 },
            StrongBug.FloorHidesMovedKey => racing with
            {
                Spares = 5,
                EditsAtOnce = 4,
                ReplaceChance = 1,
                HandsNothingOver = true,
                PreparePartitionEvery = 10,
                StartsWithinMilliseconds = 800,
                Faults = Faults.None with { RingChangeEveryMilliseconds = 200 },
            },
            StrongBug.CreatedAboveReleasedBallot => racing,
            StrongBug.PromisedKeyCountsAsNew =>
                racing with { PreparePartitionEvery = 2, PreparesPartitionsFirst = false, StartsWithinMilliseconds = 20 },
            StrongBug.UnverifiedDiskQueried => cold with
            {
                Workload = StrongWorkload.Counters,
                Keys = ["strong", "strong too", "third", "fourth"],
                PreparePartitionEvery = 200,
                RestoreEvery = 60,
                Faults = Faults.None with { CutEveryMilliseconds = 20, RefusalChance = 0.1 },
            },
            StrongBug.LostAnswerCountsTwice => this with { Workload = StrongWorkload.Counters },
            StrongBug.LeaseEndsByWallClock => this with { Workload = StrongWorkload.Leases },
            StrongBug.PromiseToldBeforeSync or StrongBug.ShownBeforeSync => crashing,
            StrongBug.ReadJoinsEarlierOne => calm,
            StrongBug.ForgottenWithoutMark => lossy with { IsMemoryFull = true },
            StrongBug.ExpiryJudgedByReader => calm with
            {
                Workload = StrongWorkload.Expiries,
                Faults = calm.Faults with { ClockLagMilliseconds = StrongRun.ClockSpread / 1_000 },
            },
            StrongBug.RepairIgnoresPromises => lossy with { GiveEvery = 2 },
            StrongBug.OldOwnersDecide or StrongBug.OlderRingServed => moving with { Requests = (8, 12), IsOneUninformed = true },
            StrongBug.PulledBeforeFence => moving with
            {
                Keys = ["strong"],
                Requests = (1, 3),
                StartsWithinMilliseconds = 800,
                ReplaceChance = 1,
                AreFoundersUninformed = true,
                HandsNothingOver = true,
                IsMemoryFull = false,
                Faults = Faults.None with { RingChangeEveryMilliseconds = 400 },
            },
            StrongBug.ShorterListNotPulled => moving with { Replicas = 5, Nodes = 5, Spares = 0, HandsNothingOver = true, Faults = Lossy(moving.Faults) },
            StrongBug.NewOwnersDecide or StrongBug.MovedUnsettled => moving with { HandsNothingOver = true, Faults = Lossy(moving.Faults) },
            StrongBug.PurgedBesideStrayCopy => calm with
            {
                Nodes = 5,
                StartsWithinMilliseconds = 500,
                PurgeEvery = 3,
                HandsNothingOver = true,
                Faults = Faults.None with { RingChangeEveryMilliseconds = 100 },
            },
            >= StrongBug.PurgedByMajority and <= StrongBug.PurgedWithoutRevisions => lossy with { PurgeEvery = 2 },
            StrongBug.EmptyDiskVotes or StrongBug.RebuiltFromOneOwner => lossy with { LoseEvery = 30 },
            StrongBug.RestoredCopyKeepsRows => calm with { PurgeEvery = 2, LoseEvery = 60, Faults = Faults.None },
            StrongBug.UnverifiedDiskVotes => lossy with { RestoreEvery = 100 },
            StrongBug.RecoveredWithoutGathering or StrongBug.RecoveredWithoutRevisionFloor =>
                lossy.Recovering(1) with { Replicas = 6, Nodes = 6, Requests = (1, 3) },
            _ => drawn,
        };

        static Faults Lossy(Faults faults) => faults with { LossChance = 0.2 };
    }

    private StrongShape Recovering(int times) =>
        this with { Recoveries = times, Workload = StrongWorkload.Counters, Keys = ["strong"], LoseEvery = 0, PurgeEvery = 0 };
}
