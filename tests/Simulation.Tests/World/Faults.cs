namespace AkkaKv.Simulation.Tests;

/// <summary>
/// The faults of a run and their frequencies. Each seed draws its own mix with most kinds disabled (swarm testing: Groce et al., 2012),
/// because enabling every fault at once hides bugs that only a few of them expose.
/// </summary>
internal sealed record Faults
{
    /// <summary>No faults.</summary>
    public static Faults None { get; } = new();

    public double LossChance { get; init; }

    /// <summary>Proposer ids differ only in their low bits, which version vectors do not store.</summary>
    public bool HasSimilarProposers { get; init; }

    public double DuplicateChance { get; init; }

    /// <summary>The probability that a message takes up to <see cref="SlowMicroseconds"/>.</summary>
    public double SlowChance { get; init; }

    /// <summary>Added to the delay of every message between nodes.</summary>
    public int LatencyMicroseconds { get; init; }

    public int SlowMicroseconds { get; init; } = 400_000;

    public int SyncMicroseconds { get; init; } = 1_000;

    /// <summary>The probability that an fsync takes up to 200 ms.</summary>
    public double SlowSyncChance { get; init; }

    /// <summary>The probability that a row must be read from disk.</summary>
    public double OnDiskChance { get; init; }

    /// <summary>The probability that a replica rejects a request.</summary>
    public double RefusalChance { get; init; }

    /// <summary>The mean interval between link failures, or 0 for none. The intervals below work the same way.</summary>
    public int CutEveryMilliseconds { get; init; }

    public int IsolationEveryMilliseconds { get; init; }

    /// <summary>A cut link holds its frames and delivers them when it heals, as a TCP connection that outlasts the outage does.</summary>
    public bool CutLinksHoldFrames { get; init; }

    public int CrashEveryMilliseconds { get; init; }

    public int CleanStopEveryMilliseconds { get; init; }

    /// <summary>A node wrongly suspects a peer for a while.</summary>
    public int SuspicionEveryMilliseconds { get; init; }

    public int ClockJumpEveryMilliseconds { get; init; }

    /// <summary>Only one clock jumps, but by up to a year.</summary>
    public bool IsOneClockWrong { get; init; }

    /// <summary>A process pauses for one to five seconds, then resumes.</summary>
    public int PauseEveryMilliseconds { get; init; }

    /// <summary>Pauses last only 50 to 500 ms: long enough for hedging, but usually too short for the failure detector.</summary>
    public bool ArePausesShort { get; init; }

    /// <summary>The maximum initial lag of some clocks, which is within the permitted skew.</summary>
    public int ClockLagMilliseconds { get; init; }

    public int CompactEveryMilliseconds { get; init; }

    /// <summary>A record is copied to a node that does not own it.</summary>
    public int StrayCopyEveryMilliseconds { get; init; }

    /// <summary>Members join and leave, and partitions move.</summary>
    public int RingChangeEveryMilliseconds { get; init; }

    /// <summary>Nodes are cut off, and a member that is down for this long is replaced.</summary>
    public int ReplaceAfterMilliseconds { get; init; }

    /// <summary>How many of those nodes are cut off at once. They can still reach each other.</summary>
    public int IsolatedTogether { get; init; } = 1;

    /// <summary>A purge of a partition starts, finds nothing to remove, and stays open.</summary>
    public int PurgeEveryMilliseconds { get; init; }

    /// <summary>A disk fills up, or gets space again.</summary>
    public int SpaceChangeEveryMilliseconds { get; init; }

    /// <summary>
    /// The size above which a node collapses hints into ranges. A hint takes about 100 bytes, and its copy as much again.
    /// </summary>
    public long HintLimitBytes { get; init; } = long.MaxValue;

    /// <summary>If not 0, this many clients compete for each key, so that it gets many siblings.</summary>
    public int CrowdSize { get; init; }

    /// <summary>Rows count as this many times their size, so that coordinators pace them as they would pace large ones.</summary>
    public int RowSizeFactor { get; init; } = 1;

    /// <summary>How often another tenant fills a node that has client lanes, so that their requests wait for fair admission.</summary>
    public int OverloadEveryMilliseconds { get; init; }

    /// <summary>True if no faults are enabled. Ring changes do not count as faults.</summary>
    public bool AreNone => this with { RingChangeEveryMilliseconds = 0 } == None;

    /// <summary>Adds enough contention for coordinators to pace writes.</summary>
    public Faults WithCrowd(Chance chance) => this with { CrowdSize = chance.Between(12, 20), RowSizeFactor = chance.OneOf([30, 300, 1_000]) };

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
