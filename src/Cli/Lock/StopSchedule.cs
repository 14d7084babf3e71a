namespace AkkaKv.Cli;

/// <summary>When a command gets SIGTERM and SIGKILL. Both come before its lease expires. Times are monotonic milliseconds.</summary>
/// <param name="leaseMilliseconds">The duration of the lease.</param>
internal sealed class StopSchedule(long leaseMilliseconds)
{
    /// <summary>The time between SIGTERM and SIGKILL, if the lease lasts that long.</summary>
    public const long GraceMilliseconds = 10_000;

    /// <summary>The grace period when another holder may already be running.</summary>
    public const long LostGraceMilliseconds = 1_000;

    private readonly long _killMargin = Math.Min(leaseMilliseconds / 10, 1_000);
    private long _terminateAt = long.MaxValue;
    private long _killAt = long.MaxValue;

    /// <summary>When the lease expires unless it is renewed; in the past until it is known.</summary>
    public long LeaseExpiry { get; set; }

    public long TerminateAt => Math.Min(_terminateAt, LeaseExpiry - _killMargin - Math.Min(leaseMilliseconds / 5, GraceMilliseconds));

    public long KillAt => Math.Min(_killAt, LeaseExpiry - _killMargin);

    /// <summary>Schedules a stop that no renewal cancels. An earlier stop stays in force.</summary>
    public void Stop(long at, long graceMilliseconds = GraceMilliseconds) =>
        (_terminateAt, _killAt) = (Math.Min(_terminateAt, at), Math.Min(_killAt, at + graceMilliseconds));
}
