using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>An Akka.Coordination lease on a strong key. Add it with <see cref="AkkaKvHostingExtensions.WithAkkaKvLease"/>.</summary>
/// <remarks>
/// <para>Each acquisition is an <see cref="AkkaKvLease"/> with a new holder ID, so a delayed request cannot affect a later acquisition,
/// and two processes with the same owner name exclude each other. Calls are thread-safe, and take effect in call order.</para>
/// <para>A holder that cannot renew the lease is notified by its own monotonic clock after three quarters of <c>heartbeat-timeout</c>. The
/// last quarter is its time to stop. When the actor system terminates, renewals end and the lease expires.</para>
/// </remarks>
public sealed class AkkaKvCoordinationLease : Lease
{
    /// <summary>The setting that marks the default lease of a node's actor system, which the application has not configured.</summary>
    internal const string IsNodeDefaultKey = "is-node-default";

    private const string DefaultKeyPrefix = "lock/akka/";
    private const int MaximumNameLength = 256;

    private readonly ExtendedActorSystem _system;
    private readonly ILoggingAdapter _log;
    private readonly IAkkaKvClient _client;
    private readonly string _key;

    /// <summary>True if the lease must work without any setup, and so makes its prefix strong itself.</summary>
    private readonly bool _declaresPrefix;
    private readonly LeaseTiming _timing;
    private readonly Lock _gate = new();

    /// <summary>Completes when all calls so far have taken effect. Guarded by the gate.</summary>
    private Task _calls = Task.CompletedTask;

    /// <summary>The latest acquisition, until its release is confirmed. Written only by the current call.</summary>
    private volatile LeaseGrant? _grant;

    /// <summary>Called by Akka's <see cref="LeaseProvider"/>.</summary>
    /// <exception cref="ConfigurationException">A timeout is out of range.</exception>
    public AkkaKvCoordinationLease(LeaseSettings settings, ExtendedActorSystem system)
        : base(settings)
    {
        var (config, timeouts) = (settings.LeaseConfig, settings.TimeoutSettings);
        CheckRange("heartbeat-timeout", timeouts.HeartbeatTimeout, TimeSpan.FromMilliseconds(100));
        CheckRange("heartbeat-interval", timeouts.HeartbeatInterval, TimeSpan.FromMilliseconds(10));
        CheckRange("lease-operation-timeout", timeouts.OperationTimeout, TimeSpan.FromMilliseconds(10));
        (_system, _log) = (system, Logging.GetLogger(system, typeof(AkkaKvCoordinationLease)));
        var isNodeDefault = config.GetBoolean(IsNodeDefaultKey, false);
        _client = ClientOf(system, config.GetString("service-key"), isNodeDefault);
        var prefix = config.GetString("key-prefix", DefaultKeyPrefix);
        _key = prefix + settings.LeaseName;
        _declaresPrefix = isNodeDefault && prefix == DefaultKeyPrefix;
        _timing = new LeaseTiming(timeouts.HeartbeatTimeout, timeouts.HeartbeatInterval, Margin: timeouts.HeartbeatTimeout / 4);
        // The host's client outlives the actor system, and would otherwise renew the lease forever.
        system.WhenTerminated.ContinueWith(_ => Enqueue(AbandonAsync), TaskScheduler.Default);
    }

    /// <summary>The <see cref="AkkaKvLease.FencingToken"/> of the current acquisition, or null if the lease is not held.</summary>
    public long? FencingToken => _grant?.Lease is { IsHeld: true } lease ? lease.FencingToken : null;

    /// <summary>Completes when all calls so far have taken effect.</summary>
    internal Task WhenIdle
    {
        get
        {
            lock (_gate) return _calls;
        }
    }

    private TimeSpan OperationTimeout => Settings.TimeoutSettings.OperationTimeout;

    private TimeProvider Time => _client.Options.TimeProvider;

    /// <inheritdoc/>
    public override bool CheckLease() => FencingToken is not null;

    /// <inheritdoc cref="Acquire(Action{Exception})"/>
    public override Task<bool> Acquire() => Acquire(null);

    /// <summary>Returns true if this owner now holds the lease, and false if another one does.</summary>
    /// <param name="leaseLostCallback">Called once if the lease is lost before it is released. Callbacks of earlier calls remain.</param>
    /// <exception cref="LeaseException">The cluster failed, or the key is not strong. This owner does not hold the lease.</exception>
    public override Task<bool> Acquire(Action<Exception>? leaseLostCallback)
    {
        // Akka requires that the caller's task completes before its callback can run.
        var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Enqueue(async earlier =>
        {
            try
            {
                var grant = await AcquireAsync(earlier).ConfigureAwait(false);
                result.SetResult(grant is not null);
                if (leaseLostCallback is not null) grant?.OnLost(leaseLostCallback);
            }
            catch (Exception e) when (e is OperationCanceledException or AkkaKvTimeoutException)
            {
                result.SetException(new LeaseTimeoutException(
                    $"Acquiring the lease '{_key}' timed out. Run 'akkakv status' to check the cluster, then try again."));
            }
            catch (Exception e)
            {
                result.SetException(new LeaseException($"Cannot acquire the lease '{_key}': {e.Message}", e));
            }
        });
        return result.Task;
    }

    /// <summary>
    /// Gives up the lease. Returns false if the cluster has not confirmed that in time; the lease then expires, unless a later call
    /// releases it. The lease of a cluster singleton is kept until the singleton has stopped.
    /// </summary>
    public override async Task<bool> Release()
    {
        // After an earlier loss, the manager has sent the termination message, which the singleton must be allowed to handle.
        var lost = _grant?.Lease is { Lost.IsCancellationRequested: false } lease ? lease.Lost : CancellationToken.None;
        var stopped = SingletonWatch.WhenStoppedAsync(_system, Settings.LeaseName, lost);
        var isReleased = false;
        var call = Enqueue(async earlier =>
        {
            await Task.WhenAll(earlier, stopped).ConfigureAwait(false);
            using var deadline = new CancellationTokenSource(OperationTimeout, Time);
            isReleased = await TryReleaseAsync(deadline.Token).ConfigureAwait(false);
        });
        await call.WaitAsync(OperationTimeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return isReleased;
    }

    /// <summary>Checks that the cluster accepts locks on the key, by releasing one that nobody holds.</summary>
    /// <exception cref="ConfigurationException">The key is not strong, or the user may not write it.</exception>
    internal async Task VerifyKeyAsync()
    {
        if (await _client.SendAsync(new Release(_key, Guid.NewGuid())).ConfigureAwait(false) is not RequestFailure failure) return;
        if (failure is BadRequest or Forbidden or Unauthorized)
            throw new ConfigurationException($"The AkkaKv lease cannot use keys such as '{_key}': {failure.Message}");
        _log.Warning("Could not check that the lease key '{0}' is strong: {1}", _key, failure.Message);
    }

    /// <summary>A node's default lease ignores the host's client, which may belong to another cluster.</summary>
    private static IAkkaKvClient ClientOf(ActorSystem system, string? serviceKey, bool isNodeDefault)
    {
        if (serviceKey is not null || system.Settings.Setup.Get<EmbeddedClientSetup>() is not { HasValue: true } node)
            return AkkaKvHostingExtensions.ClientOf(system, serviceKey);
        return isNodeDefault ? node.Value.Client : AkkaKvHostingExtensions.FindClient(system, serviceKey) ?? node.Value.Client;
    }

    private static void CheckRange(string setting, TimeSpan value, TimeSpan least)
    {
        if (value >= least && value <= TimeSpan.FromDays(1)) return;
        throw new ConfigurationException(FormattableString.Invariant(
            $"The AkkaKv lease setting {setting} is {value.TotalMilliseconds} ms; it must be from {least.TotalMilliseconds} ms to 1 day."));
    }

    /// <summary>Starts a call, which must wait for the given task before it changes anything.</summary>
    private Task Enqueue(Func<Task, Task> call)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task earlier;
        lock (_gate) (earlier, _calls) = (_calls, done.Task);
        var running = call(earlier);
        // A call that times out can end before the earlier ones.
        Task.WhenAll(earlier, running).ContinueWith(_ => done.SetResult(), TaskScheduler.Default);
        return running;
    }

    private async Task<LeaseGrant?> AcquireAsync(Task earlier)
    {
        using var deadline = new CancellationTokenSource(OperationTimeout, Time);
        await earlier.WaitAsync(deadline.Token).ConfigureAwait(false);
        if (_system.WhenTerminated.IsCompleted) throw new InvalidOperationException("The actor system has terminated.");
        if (_grant is { Lease.IsHeld: true } held) return held;
        // An unconfirmed release is repeated. A lost lease is left to expire, because its work may still be stopping.
        if (_grant is { IsGivenUp: true }) await TryReleaseAsync(deadline.Token).ConfigureAwait(false);
        else await AbandonAsync(earlier).ConfigureAwait(false);

        var lease = await RequestAsync(deadline.Token).ConfigureAwait(false);
        if (lease is null) return null;
        ActorLeases.Of(_system).Add(this);
        return _grant = new LeaseGrant(lease, _log);
    }

    private async Task<AkkaKvLease?> RequestAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await SendAsync().ConfigureAwait(false);
        }
        // A cluster that was created before 0.6.0 has no rule for the default prefix.
        catch (AkkaKvException e) when (_declaresPrefix && e.Failure is BadRequest)
        {
            await _client.DeclareAsync(new AkkaKvDeclarations().Strong(DefaultKeyPrefix), null, cancellationToken).ConfigureAwait(false);
            return await SendAsync().ConfigureAwait(false);
        }

        async Task<AkkaKvLease?> SendAsync()
        {
            var name = Settings.OwnerName[..Math.Min(Settings.OwnerName.Length, MaximumNameLength)];
            var (lease, _) = await LeaseRequest.AcquireAsync(_client, _key, name, _timing, TimeSpan.Zero, cancellationToken)
                .ConfigureAwait(false);
            return lease;
        }
    }

    private async Task<bool> TryReleaseAsync(CancellationToken cancellationToken)
    {
        if (_grant is not { } grant) return true;
        if (!await grant.TryReleaseAsync(cancellationToken).ConfigureAwait(false)) return false;
        _grant = null;
        return true;
    }

    private async Task AbandonAsync(Task earlier)
    {
        await earlier.ConfigureAwait(false);
        if (_grant is { } grant) await grant.Lease.StopRenewingAsync().ConfigureAwait(false);
    }
}
