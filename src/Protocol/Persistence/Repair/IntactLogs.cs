using System.Collections.Concurrent;

namespace AkkaKv.Protocol;

/// <summary>Finds the logs to which a restore of only the missing keys must add nothing.</summary>
/// <remarks>
/// A log that has no gap, and has a key that differs from the backup's, has continued since the backup or has another history. The backup's
/// other keys would be events that were deleted since, or that do not follow the log's own, and would disturb its running writer.
/// </remarks>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
/// <param name="scope">The keys of the backup.</param>
/// <param name="journals">The key prefixes of all known journals.</param>
internal sealed class IntactLogs(
    PersistenceRequests requests, PersistenceSettings settings, RepairScope scope, IEnumerable<string> journals)
{
    private readonly LogListing _listing = new(requests, settings, scope, journals);
    private readonly ConcurrentQueue<string> _found = new();

    /// <summary>Returns the key prefixes of the logs.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<IReadOnlyCollection<string>> FindAsync(CancellationToken cancellationToken)
    {
        var indexes = _listing.IndexesAsync(cancellationToken);
        await Concurrently.ForEachAsync(indexes, log => IgnoreOtherKeysAsync(CheckAsync(log, cancellationToken))).ConfigureAwait(false);
        var actors = _listing.ActorsAsync(cancellationToken);
        await Concurrently.ForEachAsync(actors, actor => IgnoreOtherKeysAsync(CheckAsync(actor, cancellationToken))).ConfigureAwait(false);
        return _found;
    }

    private static async Task IgnoreOtherKeysAsync(Task check)
    {
        try
        {
            await check.ConfigureAwait(false);
        }
        catch (InvalidDataException)
        {
            // The application keeps keys of its own here.
        }
    }

    private async Task CheckAsync(ListedLog index, CancellationToken cancellationToken)
    {
        if (!scope.Includes(index)) return;
        var scan = new LogScan(index, requests, settings, scope, isReplaced: false);
        await scan.ReadHeadAsync(cancellationToken).ConfigureAwait(false);
        var hasLiveKey = scan.HeadOrigin == KeyOrigin.Live;
        var end = 0L;
        await foreach (var row in scan.ReadRowsAsync(cancellationToken).ConfigureAwait(false))
        {
            if (row.Number > end + 1) return;
            hasLiveKey |= row.Origin == KeyOrigin.Live;
            end = Math.Max(end, row.Entry.Last);
        }

        if (hasLiveKey && scan.Head.Highest <= end) _found.Enqueue(index.KeyPrefix);
    }

    private async Task CheckAsync(ListedActor actor, CancellationToken cancellationToken)
    {
        var scan = new ActorScan(actor, requests, settings, scope);
        if (!scan.IsIncluded || !actor.Events.Exists) return;
        var keys = await scan.ReadAsync(cancellationToken).ConfigureAwait(false);
        if (keys is not null)
        {
            var hasLiveKey = keys.HeadOrigin == KeyOrigin.Live || keys.Rows.Any(row => row.Origin == KeyOrigin.Live);
            if (!hasLiveKey || !ActorCut.IsWhole(keys)) return;
        }

        _found.Enqueue(actor.Events.KeyPrefix);
        _found.Enqueue(actor.Backfills.KeyPrefix);
        // Snapshots that are gone altogether come back if the log began before the backup, and so has the same history.
        var sharesHistory = keys is not null && (keys.Head.DeletedTo > 0 || keys.Rows.Any(row => row.Origin != KeyOrigin.Live));
        if (actor.Snapshots.Exists || !sharesHistory) _found.Enqueue(actor.Snapshots.KeyPrefix);
    }
}
