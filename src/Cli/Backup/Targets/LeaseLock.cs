namespace AkkaKv.Cli;

/// <summary>A lock on an object store, which needs no conditional writes.</summary>
/// <remarks>
/// <para>A process writes its own object under <c>locks/</c> and then lists that folder. It holds the lock if no other object is recent. Of
/// two processes that start together, at least one sees the other, so both may fail but both cannot succeed.</para>
/// <para>The holder rewrites its object regularly. Ages are differences between the store's own timestamps, so clock skew does not matter.
/// The holder gives up after half of the lease, measured on its own clocks, which leaves the other half for requests in flight.</para>
/// </remarks>
internal sealed class LeaseLock : IBackupLock
{
    public static readonly TimeSpan Lease = TimeSpan.FromMinutes(2);

    private const string Folder = "locks";

    private static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(10);

    private readonly IBackupTarget _target;
    private readonly TimeProvider _time;
    private readonly string _name = $"{Folder}/{Guid.NewGuid():N}";
    private readonly CancellationTokenSource _released = new();
    private Task _renewing = Task.CompletedTask;
    private volatile Moment _renewedAt;

    private LeaseLock(IBackupTarget target, TimeProvider time) => (_target, _time, _renewedAt) = (target, time, Moment.Now(time));

    private bool IsHeld => _renewedAt.Age(_time) < Lease / 2;

    public static async Task<IBackupLock> AcquireAsync(IBackupTarget target, TimeProvider time, CancellationToken cancellation)
    {
        var held = new LeaseLock(target, time);
        await held.WriteAsync(cancellation);
        try
        {
            await held.ExcludeOthersAsync(cancellation);
            held._renewing = held.RenewAsync();
            return held;
        }
        catch
        {
            await held.DisposeAsync();
            throw;
        }
    }

    public void EnsureHeld()
    {
        if (IsHeld) return;
        throw new CliException(
            ExitCode.Unavailable, $"The lock on {_target.Location} could not be renewed in time.", "Run the backup again to resume it.",
            "LockLost");
    }

    public async ValueTask DisposeAsync()
    {
        await _released.CancelAsync();
        await _renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _released.Dispose();
        // If this fails, the object expires.
        using var timeout = new CancellationTokenSource(RenewalInterval, _time);
        await _target.DeleteAsync(_name, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ExcludeOthersAsync(CancellationToken cancellation)
    {
        var locks = await _target.ListAsync(Folder, cancellation);
        if (locks.FirstOrDefault(listed => listed.Name == _name) is not { Name: not null } own)
        {
            throw new CliException(
                ExitCode.Failed, $"{_target.Location} does not list an object that was just written.",
                "Use a storage service with strongly consistent listings.", "TargetFailed");
        }

        foreach (var other in locks)
        {
            if (other.Name == _name || !Guid.TryParseExact(other.Name[(Folder.Length + 1)..], "N", out _)) continue;
            var left = Lease - (own.Modified - other.Modified);
            if (left > TimeSpan.Zero)
            {
                throw new CliException(
                    ExitCode.Unavailable, $"Another backup is writing to {_target.Location}.",
                    $"Wait for it to finish. If it was killed, its lock expires in {Math.Ceiling(left.TotalSeconds)} s.", "TargetLocked");
            }

            await _target.DeleteAsync(other.Name, cancellation);
        }
    }

    private async Task RenewAsync()
    {
        using var timer = new PeriodicTimer(RenewalInterval, _time);
        while (await timer.WaitForNextTickAsync(_released.Token) && IsHeld)
        {
            try
            {
                var startedAt = Moment.Now(_time);
                await WriteAsync(_released.Token);
                // A late renewal does not count, because another process may have held the lock in between.
                if (IsHeld) _renewedAt = startedAt;
            }
            catch (Exception e) when (e is CliException or IOException)
            {
                // The next tick retries.
            }
        }
    }

    private Task WriteAsync(CancellationToken cancellation) => _target.WriteAsync(_name, "akkakv\n"u8.ToArray(), cancellation);

    /// <summary>Uses both clocks, because the monotonic one stops while a machine is suspended.</summary>
    private sealed record Moment(long Timestamp, DateTimeOffset Time)
    {
        public static Moment Now(TimeProvider time) => new(time.GetTimestamp(), time.GetUtcNow());

        public TimeSpan Age(TimeProvider time) => new(Math.Max(time.GetElapsedTime(Timestamp).Ticks, (time.GetUtcNow() - Time).Ticks));
    }
}
