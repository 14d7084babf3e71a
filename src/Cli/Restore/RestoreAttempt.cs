using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Compares and loads this process's share of a verified backup, under one restore ID. Each instance runs once.</summary>
/// <param name="chain">The backup.</param>
/// <param name="options">What to restore.</param>
/// <param name="api">The cluster.</param>
/// <param name="session">Begins and ends the restore.</param>
/// <param name="terminal">Shows the progress.</param>
/// <param name="isJson">True to show no progress.</param>
internal sealed class RestoreAttempt(
    BackupChain chain, RestoreOptions options, RestoreApi api, IRestoreSession session, Terminal terminal, bool isJson)
{
    private readonly RestoredJournals _journals = new(chain, options, api.ConnectToJournals(terminal, isJson));
    private readonly StoredEntries _stored = new(chain, options, api, terminal.Time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Receives the conflicts of the last pass over the backup.</summary>
    public required ConflictingKeys Conflicts { get; init; }

    /// <summary>The repair of a journal changes restored keys, which a repeated restore would take for conflicts.</summary>
    private string HowToRepeat =>
        $"The restore is incomplete. Run the same command again, choosing the backup with --id {chain.Manifest.Id}"
        + $"{(_journals.HasBegunRepair && options.RejectsConflicts ? " and adding --missing-only" : "")}, or end it with --abort.";

    /// <param name="restore">Tells whether the restore repeats an interrupted one, and what that has stored.</param>
    /// <param name="cancellation">Cancels the restore.</param>
    public async Task<RestoreReport> RunAsync(RestoreResponse restore, CancellationToken cancellation)
    {
        var report = new RestoreReport(chain.Manifest.Id, options, Conflicts)
        {
            IsRepeat = restore.IsRepeat == true,
            Local = chain.Manifest.Local,
        };
        if (options.SkipExisting) await _journals.SpareIntactLogsAsync(cancellation);
        if (!options.IsDryRun && restore.Parts is [_, ..] parts) await FindStoredAsync(parts, cancellation);
        // The node would reject a conflict anyway, but only after it has stored the chunks before it.
        if (options.IsDryRun || (report.IsRepeat && options.RejectsConflicts))
            report = await CompareAsync(report, cancellation);
        if (!options.IsDryRun) report = await LoadAsync(report, cancellation);
        if (_journals.HasSparedKeys) report = await CompareSparedLogsAsync(report, cancellation);
        return _journals.Describe(report);
    }

    private Task FindStoredAsync(IReadOnlyList<RestorePartInfo> parts, CancellationToken cancellation) => BackupDisplay.FollowAsync(
        terminal,
        isJson,
        _stored.FindAsync(parts, cancellation),
        () => (_stored.Progress, $"{RestoreReport.Keys(_stored.Confirmed)} already restored"));

    private async Task<RestoreReport> CompareAsync(RestoreReport report, CancellationToken cancellation)
    {
        Conflicts.Clear();
        var upload = new RestoreUpload(chain, options, CompareChunkAsync, (_, _) => Task.CompletedTask)
        {
            Selects = entry => options.Selects(entry) && (!options.IsDryRun || _journals.Admits(entry)) && !_stored.Contains(entry),
        };
        await upload.ShowAsync(terminal, isJson, "compared", cancellation);
        var totals = await DecideAsync(upload.Totals, cancellation);
        if (options.RejectsConflicts && totals.Conflicts > 0)
        {
            var isInJournal = Protocol.LoadedKeys.LogOf(Encoding.UTF8.GetBytes(totals.ConflictingKey ?? "")) is not null;
            var writers = isInJournal ? "clients or its repair of a journal" : "clients";
            throw RestoreApi.NotEmpty(
                $"Since the restore was interrupted, {writers} have written {RestoreReport.Keys(totals.Conflicts)} of the backup, such as "
                + $"'{totals.ConflictingKey}'. Nothing more was restored.");
        }

        return report with { Totals = options.SkipExisting ? totals.WithoutExisting() : totals };
    }

    /// <summary>An actor that has started over after a deletion has an intact log, but other events than the backup.</summary>
    private async Task<RestoreReport> CompareSparedLogsAsync(RestoreReport report, CancellationToken cancellation)
    {
        var upload = new RestoreUpload(chain, options, CompareChunkAsync, (_, _) => Task.CompletedTask)
        {
            Selects = entry => options.Selects(entry) && _journals.IsSpared(entry),
        };
        await upload.ShowAsync(terminal, isJson, "of journals compared", cancellation);
        return report with { Totals = report.Totals with { Conflicts = report.Totals.Conflicts + upload.Totals.Conflicts } };
    }

    private async Task<RestoreChunkResponse> CompareChunkAsync(ReadOnlyMemory<byte> entries, CancellationToken cancellation) =>
        Conflicts.Add(await api.CompareAsync(entries, cancellation));

    private async Task<RestoreChunkResponse> WriteChunkAsync(long id, ReadOnlyMemory<byte> entries, CancellationToken cancellation) =>
        Conflicts.Add(await api.WriteAsync(id, entries, cancellation));

    private async Task<RestoreTotals> DecideAsync(RestoreTotals totals, CancellationToken cancellation)
    {
        var decided = await new CollectionComparer(chain, api).DecideAsync(totals, cancellation);
        Conflicts.Add(totals.Undecided.Except(decided.EqualCollections));
        return decided;
    }

    private async Task<RestoreReport> LoadAsync(RestoreReport report, CancellationToken cancellation)
    {
        var id = await session.BeginAsync(cancellation);
        // The node would take a collection that has the backup's elements in other pages for a conflict.
        var equal = report.Totals.EqualCollections;
        Conflicts.Clear();
        var upload = new RestoreUpload(chain, options, (entries, token) => WriteChunkAsync(id, entries, token), session.CheckpointAsync)
        {
            Selects = entry => options.Selects(entry) && _journals.Admits(entry) && !_stored.TrySkip(entry)
                && (equal.IsEmpty || !entry.Rows.All(row => equal.Contains(Convert.ToBase64String(row.Key.Span)))),
        };
        try
        {
            var pageBytes = chain.MayHaveCollections ? await LoadPagesAsync(id, cancellation) : 0;
            await upload.ShowAsync(terminal, isJson, "restored", cancellation);
            var totals = await DecideAsync(upload.Totals, cancellation);
            totals = (totals with { Keys = totals.Keys + equal.Count, Bytes = totals.Bytes + pageBytes }).With(_stored.Skipped);
            var (journals, finished) = await session.FinishAsync(_journals, cancellation);
            report = report with { AlreadyRestored = _stored.Skipped.Existing };
            return report with { Totals = totals, Journals = journals, Finished = finished, Warnings = finished.Warnings };
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            throw new CliException(ExitCode.Interrupted, "Interrupted.", HowToRepeat, "Interrupted");
        }
        catch (CliException e) when (e.Error == RestoreApi.NotEmptyError)
        {
            throw RestoreApi.NotEmpty($"{e.Message} The restore is incomplete.");
        }
        catch (CliException e) when (e.Error != RestoreApi.RefusedError)
        {
            // The advice for ordinary writes, to lower the quorum, does not apply.
            var isCausedByNodes = e.ExitCode == ExitCode.Unavailable && e.Error != Worker.MissingError;
            var nextStep = isCausedByNodes ? "Check the nodes with `akkakv status`." : e.NextStep;
            throw new CliException(e.ExitCode, e.Message, $"{nextStep} {HowToRepeat}".TrimStart(), e.Error);
        }
    }

    /// <summary>In this order, an interrupted restore leaves neither an incomplete collection nor a page that no sweep finds.</summary>
    /// <returns>The size of the pages.</returns>
    private async Task<long> LoadPagesAsync(long id, CancellationToken cancellation)
    {
        var selector = await CreateSelectorAsync(cancellation);
        await SendAsync(selector.SelectsAnchor);
        await session.ReachAsync(RestoreStage.AnchorsStored, cancellation);
        var bytes = selector.HasAnchors || options.Worker is not null ? await SendAsync(selector.SelectsPage) : 0;
        await session.ReachAsync(RestoreStage.PagesStored, cancellation);
        return bytes;

        async Task<long> SendAsync(Func<BackupEntry, bool> selects)
        {
            RestoreUpload upload = new(chain, options, (entries, token) => api.WriteAsync(id, entries, token), (_, _) => Task.CompletedTask)
            {
                Selects = selects,
            };
            await upload.ShowAsync(terminal, isJson, "of collections restored", cancellation);
            return upload.Totals.Bytes;
        }
    }

    /// <summary>A collection's head, anchors and pages lie in different shares, so a worker omits none of them on its own.</summary>
    private async Task<CollectionSelector> CreateSelectorAsync(CancellationToken cancellation)
    {
        if (options.Worker is null) return new CollectionSelector(options.Prefix, _stored.Collections);
        var selector = new CollectionSelector(options.Prefix, new HashSet<Guid>());
        if (options.Prefix.Length == 0) return selector;

        // Only its anchor tells whether a page belongs to the prefix.
        await foreach (var entry in chain.ReadAsync(0, ulong.MaxValue, cancellation)) selector.SelectsAnchor(entry);
        return selector;
    }
}
