using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>Tells the plugins which backups are running, so that they keep the rows that a backup may still need.</summary>
/// <remarks>
/// <para>A backup copies each key at a different moment. If an actor saves a snapshot and deletes the events before it, the backup can
/// miss both: the snapshot because it was not yet written, and the events because they were already removed.</para>
/// <para>A backup therefore lists itself under <see cref="Key"/> before it reads any key. While it is listed, a deletion takes effect for
/// readers at once, but its rows stay, and a <i>hold</i> records what a restore of that backup must undo. If a plugin finds no backup,
/// everything that it has written so far precedes the next backup and is part of it, so the rows can go.</para>
/// </remarks>
internal sealed class RunningBackups(PersistenceRequests requests)
{
    /// <summary>The only key of the nodes' own that clients may read. Its value is a <see cref="BackupList"/>.</summary>
    public static ReadOnlySpan<byte> Key => SharedKeys.RunningBackups;

    /// <summary>The backups in a read of <see cref="Key"/>. Concurrent versions merge into their union.</summary>
    public static IEnumerable<ListedBackup> Of(ClientReply reply) => reply is Found found
        ? found.Versions.Where(version => !version.IsDeleted).SelectMany(version => BackupList.Parser.ParseFrom(version.Value.Span).Backups)
        : [];

    /// <summary>The IDs of the running backups that include a key.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<IReadOnlyCollection<long>> ReadAsync(byte[] key, PersistenceOperation operation) =>
        ReservedKeys.IsInternal(key) ? [] : await ReadAsync(operation).ConfigureAwait(false);

    /// <summary>The IDs of the running backups.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<IReadOnlyCollection<long>> ReadAsync(PersistenceOperation operation)
    {
        var reply = await requests.GetAsync(Key.ToArray(), operation).ConfigureAwait(false);
        return Of(reply).Select(backup => backup.Id).ToHashSet();
    }
}
