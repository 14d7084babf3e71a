using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides how long background work must pause to stay within its share of a node's time. Pure: callers pass monotonic milliseconds.
/// </summary>
/// <remarks>
/// <para>Work runs in short slices. A class is charged for the elapsed time in which at least one of its slices runs, whether that slice
/// computes, waits for the disk or waits for an event loop. The pauses therefore leave the rest of the time to clients,
/// whichever resource is scarce.</para>
/// <para>A class may use all the time in which clients are idle, and <see cref="BusyShareOf"/> the rest. What the classes of higher
/// priority have recently used is deducted, down to <see cref="GuaranteedPart"/>. <see cref="YieldShare"/> can lower the result.</para>
/// </remarks>
internal sealed class TimeShares
{
    /// <summary>A longer slice is probably waiting for a failed node, and must not hold up the others.</summary>
    public const double LongestChargeMilliseconds = 2_000;

    /// <summary>Well below the timeouts of the peers that wait for the work.</summary>
    public const double LongestPauseMilliseconds = 5_000;

    /// <summary>The unused time that a class can save up. A pause restores it, so that not every slice needs a timer.</summary>
    private const double BurstMilliseconds = 20;

    private const double GuaranteedPart = 0.25;
    private const double UsageWindowMilliseconds = 1_000;

    /// <summary>In order of priority.</summary>
    private readonly Account[] _accounts =
        [new(WorkClass.Recovery), new(WorkClass.Move), new(WorkClass.Backup), new(WorkClass.Repair), new(WorkClass.Sweep)];

    private double _now;

    /// <summary>The fraction of the time in which no client request is in progress.</summary>
    public double ClientIdleShare { get; set; } = 1;

    /// <inheritdoc cref="YieldLimit.Share"/>
    public double YieldShare { get; set; } = 1;

    /// <summary>The share that a class keeps however much it slows requests down. Recoveries and sweeps must not fall behind.</summary>
    public static double LowestYieldOf(WorkClass work) => work switch
    {
        WorkClass.Move or WorkClass.Backup or WorkClass.Repair => YieldLimit.Lowest,
        _ => 1,
    };

    /// <summary>The share that a class gets while clients saturate the node.</summary>
    public static double BusyShareOf(WorkClass work) => work switch
    {
        WorkClass.Recovery => 0.5,
        WorkClass.Repair => 0.15,
        _ => 1.0 / 3,
    };

    /// <summary>The fraction of the time for which a class may run now.</summary>
    public double ShareOf(WorkClass work, double now) => AccountAt(work, now).Share;

    /// <summary>The total time that a class has been charged for.</summary>
    public double MillisecondsOf(WorkClass work, double now) => AccountAt(work, now).Total;

    /// <summary>The time to wait before the next slice. The caller need not ask again: an overdraft lengthens later pauses.</summary>
    public double PauseBefore(WorkClass work, double now)
    {
        var account = AccountAt(work, now);
        if (account.Share == 1) return 0;
        // The tasks of a class resume together, so that their slices overlap.
        if (now >= account.ResumesAt && account.Credit < 0)
            account.ResumesAt = now + Math.Min(LongestPauseMilliseconds, (BurstMilliseconds - account.Credit) / account.Share);
        return Math.Max(0, account.ResumesAt - now);
    }

    public void Begin(WorkClass work, double now) => AccountAt(work, now).Starts.Add(now);

    public void End(WorkClass work, double startedAt, double now)
    {
        var wasRunning = AccountAt(work, now).Starts.Remove(startedAt);
        Invariant.Assert(wasRunning);
    }

    /// <summary>Charges all classes for the time since the last call.</summary>
    private Account AccountAt(WorkClass work, double now)
    {
        var (elapsed, usedByHigher) = (Math.Max(0, now - _now), 0.0);
        foreach (var account in _accounts)
        {
            var share = 1 - ((1 - ClientIdleShare) * (1 - BusyShareOf(account.Work)));
            var yielded = Math.Max(YieldShare, LowestYieldOf(account.Work));
            account.Share = Math.Min(yielded, Math.Max(GuaranteedPart * share, share - usedByHigher));
            var ran = account.Starts is [.., var latest] ? Math.Clamp(latest + LongestChargeMilliseconds - _now, 0, elapsed) : 0;
            account.Pass(ran, usage: 1);
            account.Pass(elapsed - ran, usage: 0);
            usedByHigher += account.RecentUsage;
        }

        _now += elapsed;
        return _accounts.First(account => account.Work == work);
    }

    private sealed class Account(WorkClass work)
    {
        public WorkClass Work => work;

        /// <summary>When the running slices began, in ascending order.</summary>
        public List<double> Starts { get; } = [];

        public double Share { get; set; }

        public double ResumesAt { get; set; }

        public double Credit { get; private set; } = BurstMilliseconds;

        public double RecentUsage { get; private set; }

        public double Total { get; private set; }

        public void Pass(double milliseconds, int usage)
        {
            Credit = Math.Clamp(Credit + ((Share - usage) * milliseconds), -Share * LongestPauseMilliseconds, BurstMilliseconds);
            RecentUsage = usage + ((RecentUsage - usage) * Math.Exp(-milliseconds / UsageWindowMilliseconds));
            Total += usage * milliseconds;
        }
    }
}
