using Medallion.Threading;

namespace AkkaKv.DistributedLock;

/// <summary>Creates locks under a key prefix, which must be configured as strong.</summary>
/// <param name="client">The client. The provider does not dispose it.</param>
/// <param name="prefix">Prepended to each lock name to form its key.</param>
/// <param name="duration">How long a lock stays held after its holder stops renewing it; 30 s by default.</param>
public sealed class AkkaKvLockProvider(IAkkaKvClient client, string prefix = "lock/", TimeSpan? duration = null) : IDistributedLockProvider
{
    /// <summary>Creates a named lock. Locks with the same name are mutually exclusive across all processes.</summary>
    public AkkaKvLock CreateLock(string name) =>
        new(client, prefix + (name ?? throw new ArgumentNullException(nameof(name))), duration);

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
