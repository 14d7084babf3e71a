using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Stores the logs that leaving members hand over, until they expire. Call it under the log's lock, unless it is async.</summary>
internal sealed class InheritedLogs(ChangeLogEnvironment environment, Lock logLock)
{
    /// <summary>Until when the log of each former member is kept, in Unix milliseconds.</summary>
    private readonly Dictionary<ReplicaId, long> _keepUntil = [];

    public bool IsEmpty => _keepUntil.Count == 0;

    public bool HasExpired => Expired.Any();

    private IEnumerable<ReplicaId> Expired => _keepUntil.Where(log => log.Value <= environment.WallTime).Select(log => log.Key);

    /// <summary>Adds a log that an earlier start has stored. Reads from disk on the calling thread.</summary>
    public void Load(ReplicaId origin) => _keepUntil[origin] = environment.Store.StateOf(origin)?.KeepUntil ?? 0;

    /// <summary>Stores rows from the log of a leaving member.</summary>
    public void Import(ChangeImport import, Action<ReplicaReply> respond)
    {
        var batch = new WriteBatch();
        foreach (var (key, value) in import.Rows.Where(row => ChangeRows.Contains(row.Key.Span)))
        {
            var (origin, journal, _) = ChangeRows.ReadKey(key.Span);
            if (origin == environment.Self) continue;
            if (journal == ChangeRows.StateJournal) _keepUntil[origin] = ChangeRows.ReadState(value.Span).KeepUntil;
            else _keepUntil.TryAdd(origin, 0);
            batch.Put(key.Span, value.Span);
        }

        environment.RunInBackground(async () => respond(await CommitAsync(batch).ConfigureAwait(false)));
    }

    public async Task DeleteExpiredAsync()
    {
        List<ReplicaId> expired;
        lock (logLock) expired = [.. Expired];
        foreach (var origin in expired)
        {
            await environment.Store.DeleteAsync(origin, fromJournal: ChangeRows.StateJournal).ConfigureAwait(false);
            lock (logLock) _keepUntil.Remove(origin);
        }
    }

    private async Task<ReplicaReply> CommitAsync(WriteBatch batch)
    {
        try
        {
            if (batch.Count > 0) await environment.Store.Stores[0].CommitAsync(batch).ConfigureAwait(false);
            return new ReplicaStored();
        }
        catch (Exception e) when (ChangeStore.IsDiskFailure(e))
        {
            return new ReplicaRefusal(RefusalReason.ReadOnly, "its store is not accepting writes");
        }
    }
}
