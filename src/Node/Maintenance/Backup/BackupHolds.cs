using AkkaKv.Protocol;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Node;

/// <summary>Changes the list of <see cref="RunningBackups"/>. Pure.</summary>
internal static class BackupHolds
{
    /// <summary>Exceeds the six hours within which a backup resumes by more than the interval of its renewals.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(7);

    /// <summary>Each entry adds a hold to the keys of the actors that delete events.</summary>
    private const int Limit = 8;

    /// <summary>The unexpired backups of a read, without duplicates.</summary>
    public static List<ListedBackup> Current(ClientReply reply, DateTimeOffset now) =>
    [
        .. RunningBackups.Of(reply).Where(backup => backup.ExpiresAt > now.ToUnixTimeMilliseconds())
            .OrderByDescending(backup => backup.ExpiresAt)
            .DistinctBy(backup => backup.Id),
    ];

    /// <summary>Adds or renews a backup. Beyond the limit, drops the one that has not been renewed for longest.</summary>
    public static List<ListedBackup> With(List<ListedBackup> current, long id, DateTimeOffset now) =>
        [new ListedBackup { Id = id, ExpiresAt = (now + Lifetime).ToUnixTimeMilliseconds() }, .. Without(current, id).Take(Limit - 1)];

    public static List<ListedBackup> Without(List<ListedBackup> current, long id) => current.FindAll(backup => backup.Id != id);
}
