using Medallion.Threading;

namespace AkkaKv.DistributedLock;

/// <summary>Makes locks of the keys with a prefix, which must be strong.</summary>
/// <param name="client">The client. The provider does not dispose it.</param>
/// <param name="prefix">Stands before the names of the locks.</param>
/// <param name="duration">How long a lock outlives its holder; 30 s by default.</param>
public sealed class AkkaKvLockProvider(IAkkaKvClient client, string prefix = "lock/", TimeSpan? duration = null) : IDistributedLockProvider
{
    /// <summary>A lock with a name. Locks with the same name exclude each other, in all processes.</summary>
    public AkkaKvLock CreateLock(string name) =>
        new(client, prefix + (name ?? throw new ArgumentNullException(nameof(name))), duration);

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);
}
