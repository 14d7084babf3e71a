namespace AkkaKv.Simulation.Tests;

/// <summary>
/// What may go wrong in a run, and how often. Each seed draws its own mixture, with most kinds off (swarm testing: Groce et al., 2012),
/// because faults that are always on together hide what a few of them do.
/// </summary>
internal sealed record Faults
{
    /// <summary>Nothing goes wrong, and nobody is in a hurry.</summary>
    public static Faults None { get; } = new();

    public double LossChance { get; init; }

    /// <summary>Proposer ids differ only in their low bits, which version vectors do not store.</summary>
    public bool HasSimilarProposers { get; init; }

    public double DuplicateChance { get; init; }

    /// <summary>Chance of a message to take up to <see cref="SlowMicroseconds"/>.</summary>
    public double SlowChance { get; init; }

    /// <summary>Added to the delay of every message between nodes.</summary>
    public int LatencyMicroseconds { get; init; }

    public int SlowMicroseconds { get; init; } = 400_000;

    public int SyncMicroseconds { get; init; } = 1_000;

    /// <summary>Chance of a sync to take up to 200 ms.</summary>
    public double SlowSyncChance { get; init; }

    /// <summary>Chance of a row not to be in memory.</summary>
    public double OnDiskChance { get; init; }

    /// <summary>Chance of a replica to refuse what it is asked.</summary>
    public double RefusalChance { get; init; }

    /// <summary>Mean time between links being cut, one way; 0 for never. So with all that follow.</summary>
    public int CutEveryMilliseconds { get; init; }

    public int IsolationEveryMilliseconds { get; init; }

    public int CrashEveryMilliseconds { get; init; }

    public int CleanStopEveryMilliseconds { get; init; }

    /// <summary>A node believes for a while that it cannot reach another, for no reason.</summary>
    public int SuspicionEveryMilliseconds { get; init; }

    public int ClockJumpEveryMilliseconds { get; init; }

    /// <summary>One clock only jumps, and then by hours and years as well.</summary>
    public bool IsOneClockWrong { get; init; }

    /// <summary>A process stands still for one to five seconds, and goes on where it was.</summary>
    public int PauseEveryMilliseconds { get; init; }

    /// <summary>Some clocks are behind from the beginning, by so much at most: less than is tolerated.</summary>
    public int ClockLagMilliseconds { get; init; }

    public int CompactEveryMilliseconds { get; init; }

    /// <summary>A record comes to lie on a node that is no owner.</summary>
    public int StrayCopyEveryMilliseconds { get; init; }

    /// <summary>Members come and go, and partitions move.</summary>
    public int RingChangeEveryMilliseconds { get; init; }

    /// <summary>A purge of a partition begins, finds nothing to remove, and never ends.</summary>
    public int PurgeEveryMilliseconds { get; init; }

    /// <summary>Beyond it a node's hints become ranges; each takes about 100 bytes, and as many with a copy.</summary>
    public long HintLimitBytes { get; init; } = long.MaxValue;

    /// <summary>True if nothing goes wrong; members may come and go.</summary>
    public bool AreNone => this with { RingChangeEveryMilliseconds = 0 } == None;

    public static Faults Draw(Chance chance)
    {
        if (chance.Of(0.05)) return None;
        int Every(int least, int most) => chance.Of(0.35) ? chance.Between(least, most) : 0;
        return new Faults
        {
            LossChance = chance.Of(0.4) ? chance.Between(1, 20) / 100.0 : 0,
            DuplicateChance = chance.Of(0.4) ? chance.Between(1, 20) / 100.0 : 0,
            SlowChance = chance.Of(0.5) ? chance.Between(1, 20) / 100.0 : 0,
            SyncMicroseconds = chance.OneOf([200, 1_000, 20_000]),
            SlowSyncChance = chance.Of(0.4) ? chance.Between(1, 30) / 100.0 : 0,
            RefusalChance = chance.Of(0.25) ? chance.Between(1, 10) / 100.0 : 0,
            CutEveryMilliseconds = Every(50, 400),
            IsolationEveryMilliseconds = Every(200, 800),
            CrashEveryMilliseconds = chance.Of(0.5) ? chance.Between(80, 600) : 0,
            CleanStopEveryMilliseconds = Every(200, 800),
            SuspicionEveryMilliseconds = Every(50, 400),
            ClockJumpEveryMilliseconds = Every(50, 400),
            StrayCopyEveryMilliseconds = Every(30, 200),
            IsOneClockWrong = chance.Of(0.6),
            CompactEveryMilliseconds = chance.Of(0.5) ? chance.Between(20, 150) : 0,
            PurgeEveryMilliseconds = Every(100, 600),
            OnDiskChance = chance.Of(0.5) ? chance.Between(1, 50) / 100.0 : 0,
            HintLimitBytes = chance.Of(0.3) ? chance.OneOf<long>([0, 150, 400]) : long.MaxValue,
            PauseEveryMilliseconds = chance.Of(0.1) ? chance.Between(300, 2_000) : 0,
            ClockLagMilliseconds = chance.Of(0.3) ? chance.Between(20, 800) : 0,
        };
    }
}
