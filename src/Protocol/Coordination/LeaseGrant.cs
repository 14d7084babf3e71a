using Akka.Coordination;
using Akka.Event;

namespace AkkaKv.Protocol;

/// <summary>One acquisition of an Akka.Coordination lease, and the callbacks that wait for its loss. Used by one call at a time.</summary>
internal sealed class LeaseGrant(AkkaKvLease lease, ILoggingAdapter log)
{
    private readonly Dictionary<Action<Exception>, CancellationTokenRegistration> _callbacks = [];

    public AkkaKvLease Lease => lease;

    /// <summary>True once the owner has asked for the release, even if the cluster has not confirmed it.</summary>
    public bool IsGivenUp { get; private set; }

    /// <summary>Adds a callback, unless it has been added before.</summary>
    public void OnLost(Action<Exception> callback)
    {
        if (!_callbacks.ContainsKey(callback)) _callbacks.Add(callback, lease.Lost.Register(() => Notify(callback)));
    }

    /// <summary>Removes the callbacks, ends the renewals, and returns true if the cluster has confirmed the release. Idempotent.</summary>
    public async Task<bool> TryReleaseAsync(CancellationToken cancellationToken)
    {
        IsGivenUp = true;
        foreach (var registration in _callbacks.Values) registration.Unregister();
        await lease.StopRenewingAsync().ConfigureAwait(false);
        var reply = await lease.SendReleaseAsync(cancellationToken).ConfigureAwait(false);
        // A failed precondition means that the key already has another holder.
        if (reply is not RequestFailure failure || failure is PreconditionFailed) return true;
        log.Warning("Could not release the lease '{0}', so it will expire: {1}", lease.Key, failure.Message);
        return false;
    }

    private void Notify(Action<Exception> callback)
    {
        try
        {
            callback(new LeaseException($"The lease '{lease.Key}' was lost: it was not renewed in time, or its key was deleted."));
        }
        // An exception on the timer's thread would end the process.
        catch (Exception e)
        {
            log.Error(e, "The callback for the loss of the lease '{0}' failed.", lease.Key);
        }
    }
}
