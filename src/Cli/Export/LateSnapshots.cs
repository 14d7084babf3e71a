using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Completes an export in token order with the snapshots that persistent actors have saved while it ran.</summary>
/// <remarks>
/// An actor saves a snapshot before it deletes the events that the snapshot replaces. Reading the snapshots after the events therefore
/// finds one for every deletion. An export in key order does that by itself.
/// </remarks>
/// <param name="readPrefix">Reads the keys with a prefix.</param>
internal sealed class LateSnapshots(Func<string, IAsyncEnumerable<KvRow>> readPrefix)
{
    private const string Events = "journal/";
    private const string Snapshots = "snapshot/";

    private readonly LoadedKeys _logs = new(hasOtherKeys: false);
    private readonly HashSet<ulong> _exportedSnapshots = [];

    /// <summary>Returns the rows, followed by the snapshots that they lack. Each instance runs once.</summary>
    public async IAsyncEnumerable<KvRow> AppendAsync(IAsyncEnumerable<KvRow> rows, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            Note(row);
            yield return row;
        }

        foreach (var journal in _logs.FindJournals())
        {
            await foreach (var row in readPrefix(journal + Snapshots).WithCancellation(cancellation))
            {
                if (IsSnapshotOfExportedActor(row, journal) && _exportedSnapshots.Add(XxHash3.HashToUInt64(row.Key))) yield return row;
            }
        }
    }

    private void Note(KvRow row)
    {
        if (LoadedKeys.LogOf(row.Key) is not { } log) return;
        foreach (var version in row.Versions) _logs.Add(row.Key, version.Value);
        if (log.Contains(Snapshots, StringComparison.Ordinal)) _exportedSnapshots.Add(XxHash3.HashToUInt64(row.Key));
    }

    private bool IsSnapshotOfExportedActor(KvRow row, string journal)
    {
        if (LogKey.Parse(row.Key) is not { Number: not null } key) return false;
        var log = Encoding.UTF8.GetString(row.Key, 0, key.PrefixLength);
        return _logs.HasLog(journal + Events + log[(journal.Length + Snapshots.Length)..]);
    }
}
