using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Finds the Akka.Persistence journals in a restore, and repairs them once their keys are loaded.</summary>
/// <param name="chain">The backup.</param>
/// <param name="options">What to restore.</param>
/// <param name="connection">The cluster.</param>
internal sealed class RestoredJournals(BackupChain chain, RestoreOptions options, JournalConnection connection)
{
    private const string PartialWarning = "The backup is partial, so persistent actors may lack acknowledged events. Projections may have "
        + "applied those events; rebuild them if that matters.";

    private readonly LoadedKeys _keys = new(hasOtherKeys: !options.RejectsConflicts);

    /// <summary>The number of keys that were left out, because the cluster has their logs.</summary>
    private long _sparedKeys;

    public bool HasBegunRepair { get; private set; }

    public bool HasSparedKeys => _sparedKeys > 0;

    /// <summary>True if any entry so far belongs to a journal.</summary>
    public bool HasKeys { get; private set; }

    /// <summary>For a restore of only the missing keys, decides which logs stay as they are.</summary>
    public async Task SpareIntactLogsAsync(CancellationToken cancellation)
    {
        await AddAsync(options.Span, cancellation);
        await connection.SpareIntactLogsAsync(_keys, cancellation);
    }

    /// <summary>Reads the journals' keys that other workers have restored, because a log's keys are spread over all shares.</summary>
    public async Task AddOtherSharesAsync(CancellationToken cancellation)
    {
        var own = options.Span;
        if (own.First > 0) await AddAsync(new TokenSpan(0, own.First - 1), cancellation);
        if (own.Last < ulong.MaxValue) await AddAsync(new TokenSpan(own.Last + 1, ulong.MaxValue), cancellation);
    }

    /// <summary>True if an entry is to be sent to the cluster. Call it once for each selected entry of the pass that counts.</summary>
    public bool Admits(BackupEntry entry)
    {
        if (!options.SkipExisting)
        {
            Add(entry);
            return true;
        }

        if (!IsSpared(entry)) return true;
        _sparedKeys += entry.Rows.Count();
        return false;
    }

    /// <summary>True if an entry belongs to a log that stays as it is.</summary>
    public bool IsSpared(BackupEntry entry) => entry.Rows.All(row => _keys.IsSpared(row.Key.Span));

    public Task<JournalResults> RepairAsync(CancellationToken cancellation)
    {
        var manifest = chain.Manifest;
        var scope = new RepairScope(options.Overwrite ? RepairMode.Replaced : RepairMode.Added)
        {
            Loaded = _keys,
            Backup = new RestoredBackup(CompleteUntil(manifest), manifest.HoldId == 0 ? null : manifest.HoldId)
            {
                IsLocal = !manifest.CoversAllNodes,
            },
            Prefix = System.Text.Encoding.UTF8.GetString(options.Prefix),
        };
        var journals = _keys.FindJournals();
        HasBegunRepair = journals.Count > 0;
        return connection.RepairAsync(journals, scope, cancellation);
    }

    /// <summary>A local backup can have gaps in later events. The margin covers the imprecision of the lag.</summary>
    private static DateTimeOffset CompleteUntil(BackupManifest manifest)
    {
        if (manifest.CoversAllNodes) return manifest.StartedAt;
        return manifest is { Gaps: null, Local.CaughtUpTo: { } time } ? time.AddMinutes(-1) : DateTimeOffset.UnixEpoch;
    }

    /// <summary>Adds what the cluster's counts do not show.</summary>
    public RestoreReport Describe(RestoreReport report)
    {
        report = report with { Totals = report.Totals with { Existing = report.Totals.Existing + _sparedKeys } };
        if (!chain.Manifest.CoversAllNodes && _keys.Actors > 0) report = report with { Warnings = [.. report.Warnings, PartialWarning] };
        if (!options.IsDryRun || !options.Overwrite || _keys.Actors == 0) return report;
        var warning = $"Persistent actors that would return to the state of the backup, and lose any later events: {_keys.Actors:N0}.";
        return report with { Warnings = [.. report.Warnings, warning] };
    }

    private async Task AddAsync(TokenSpan span, CancellationToken cancellation)
    {
        await foreach (var entry in chain.ReadAsync(span.First, span.Last, cancellation).Where(options.Selects)) Add(entry);
    }

    private void Add(BackupEntry entry)
    {
        foreach (var row in entry.Rows.Where(row => LoadedKeys.LogOf(row.Key.Span) is not null))
        {
            HasKeys = true;
            foreach (var version in RecordCodec.Decode(row.Record).Versions.Where(version => !version.IsTombstone))
                _keys.Add(row.Key.Span, version.Value);
        }
    }
}
