using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Checks the cluster, verifies the backup, and only then loads it. Each instance runs once.</summary>
/// <param name="chain">The backup.</param>
/// <param name="options">What to restore.</param>
/// <param name="api">The cluster.</param>
/// <param name="terminal">Shows the progress.</param>
/// <param name="isJson">True to show no progress.</param>
internal sealed class RestoreRun(BackupChain chain, RestoreOptions options, RestoreApi api, Terminal terminal, bool isJson)
{
    private readonly RestoredJournals _journals = new(chain, options, api.ConnectToJournals(terminal, isJson));
    private readonly StoredEntries _stored = new(chain, options, api, terminal.Time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>The repair of a journal changes restored keys, which a repeated restore would take for conflicts.</summary>
    private string HowToRepeat =>
        $"The restore is incomplete. Run the same command again, choosing the backup with --id {chain.Manifest.Id}"
        + $"{(_journals.HasBegunRepair && options.RejectsConflicts ? " and adding --missing-only" : "")}, or end it with --abort.";

    private bool MayHaveCollections => chain.Manifest.DecodeRing().Features.Contains(Protocol.NodeFeature.Transactions);

    /// <exception cref="CliException">The restore has failed, or in a dry run, would fail.</exception>
    public async Task<RestoreReport> RunAsync(CancellationToken cancellation)
    {
        try
        {
            return await RunStepsAsync(cancellation);
        }
        catch (CliException e) when (e.Error == RestoreApi.NotEmptyError)
        {
            throw RestoreApi.NotEmpty(e.Message, api.NotEmptyAdvice);
        }
    }

    private async Task<RestoreReport> RunStepsAsync(CancellationToken cancellation)
    {
        var check = await api.CheckAsync(cancellation);
        var started = terminal.Time.GetTimestamp();
        await VerifyAsync(cancellation);
        if (MayHaveCollections && !check.RestoresCollections) await RejectCollectionsAsync(cancellation);
        var weakened = new WeakenedKeys(chain.Manifest.DecodeRing().ConflictRules, check.Rules, options.Prefix);
        if (MayHaveCollections && weakened.Prefixes.Count > 0) await RejectOrdinaryCollectionsAsync(weakened, cancellation);
        var report = new RestoreReport(chain.Manifest.Id, options)
        {
            IsRepeat = check.IsRepeat == true,
            Local = chain.Manifest.Local,
            Verifying = terminal.Time.GetElapsedTime(started),
        };
        if (options.SkipExisting) await _journals.SpareIntactLogsAsync(cancellation);
        if (!options.IsDryRun && check.Parts is [_, ..] parts) await FindStoredAsync(parts, cancellation);
        // The node would reject a conflict anyway, but only after it has stored the chunks before it.
        if (options.IsDryRun || (report.IsRepeat && options.RejectsConflicts))
            report = await CompareAsync(report, canCompare: check.IsRepeat is not null, cancellation);
        if (!options.IsDryRun) report = await LoadAsync(report, cancellation);
        report = _journals.Describe(report);
        return report with { Elapsed = terminal.Time.GetElapsedTime(started), Warnings = [.. report.Warnings, .. weakened.Warnings] };
    }

    private async Task VerifyAsync(CancellationToken cancellation)
    {
        var (total, verified) = (Math.Max(1, chain.StoredBytes), 0L);
        await BackupDisplay.FollowAsync(
            terminal,
            isJson,
            chain.VerifyAsync(bytes => Interlocked.Add(ref verified, bytes), cancellation),
            () => ((double)verified / total, $"{Units.Bytes(verified)} verified"));
        if (options.Prefix.Length == 0 || await chain.ReadAsync(0, ulong.MaxValue, cancellation).AnyAsync(options.Selects, cancellation))
            return;
        throw new CliException(
            ExitCode.Failed,
            $"Backup {chain.Manifest.Id} has no keys that begin with '{Encoding.UTF8.GetString(options.Prefix)}', so nothing was restored.",
            "Prefixes are case-sensitive and do not support wildcards. To use an earlier backup, add --id.",
            "NoMatchingKeys");
    }

    private Task FindStoredAsync(IReadOnlyList<RestorePartInfo> parts, CancellationToken cancellation) => BackupDisplay.FollowAsync(
        terminal,
        isJson,
        _stored.FindAsync(parts, cancellation),
        () => (_stored.Progress, $"{RestoreReport.Keys(_stored.Confirmed)} already restored"));

    private async Task<RestoreReport> CompareAsync(RestoreReport report, bool canCompare, CancellationToken cancellation)
    {
        var upload = new RestoreUpload(chain, options, canCompare ? api.CompareAsync : CountAsync, (_, _) => Task.CompletedTask)
        {
            Selects = entry => options.Selects(entry) && (!options.IsDryRun || _journals.Admits(entry)) && !_stored.Contains(entry),
        };
        await FollowAsync(upload, "compared", cancellation);
        var totals = await new CollectionComparer(chain, api).DecideAsync(upload.Totals, cancellation);
        if (options.RejectsConflicts && totals.Conflicts > 0)
        {
            var isInJournal = Protocol.LoadedKeys.LogOf(Encoding.UTF8.GetBytes(totals.ConflictingKey ?? "")) is not null;
            var writers = isInJournal ? "clients or its repair of a journal" : "clients";
            throw RestoreApi.NotEmpty(
                $"Since the restore was interrupted, {writers} have written {RestoreReport.Keys(totals.Conflicts)} of the backup, such as "
                + $"'{totals.ConflictingKey}'. Nothing more was restored.");
        }

        return canCompare
            ? report with { Totals = options.SkipExisting ? totals.WithoutExisting() : totals }
            : report with { Totals = totals, Warnings = ["The node runs an earlier release, so the keys were counted but not compared."] };
    }

    private Task<RestoreChunkResponse> CountAsync(ReadOnlyMemory<byte> entries, CancellationToken cancellation)
    {
        var keys = 0;
        while (!entries.IsEmpty) keys += BackupEntry.Read(ref entries).Rows.Count(row => row.Key.Span.StartsWith(options.Prefix));
        return Task.FromResult(new RestoreChunkResponse { Keys = keys });
    }

    private async Task<RestoreReport> LoadAsync(RestoreReport report, CancellationToken cancellation)
    {
        var id = await api.BeginAsync(cancellation);
        // The node would take a collection that has the backup's elements in other pages for a conflict.
        var equal = report.Totals.EqualCollections;
        var upload = new RestoreUpload(
            chain, options, (entries, token) => api.WriteAsync(id, entries, token), (next, token) => api.CheckpointAsync(id, next, token))
        {
            Selects = entry => options.Selects(entry) && _journals.Admits(entry) && !_stored.TrySkip(entry)
                && (equal.IsEmpty || !entry.Rows.All(row => equal.Contains(Convert.ToBase64String(row.Key.Span)))),
        };
        try
        {
            var pageBytes = MayHaveCollections ? await LoadPagesAsync(id, cancellation) : 0;
            await FollowAsync(upload, "restored", cancellation);
            var totals = await new CollectionComparer(chain, api).DecideAsync(upload.Totals, cancellation);
            totals = (totals with { Keys = totals.Keys + equal.Count, Bytes = totals.Bytes + pageBytes }).With(_stored.Skipped);
            var journals = await _journals.RepairAsync(cancellation);
            var finished = await api.FinishAsync(id, cancellation);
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
        catch (CliException e) when (e.Error != "RestoreRefused")
        {
            // The advice for ordinary writes, to lower the quorum, does not apply.
            var nextStep = e.ExitCode == ExitCode.Unavailable ? "Every node must be up; check them with `akkakv status`." : e.NextStep;
            throw new CliException(e.ExitCode, e.Message, $"{nextStep} {HowToRepeat}".TrimStart(), e.Error);
        }
    }

    /// <summary>In this order, an interrupted restore leaves neither an incomplete collection nor a page that no sweep finds.</summary>
    /// <returns>The size of the pages.</returns>
    private async Task<long> LoadPagesAsync(long id, CancellationToken cancellation)
    {
        var selector = new CollectionSelector(options.Prefix, _stored.Collections);
        await SendAsync(selector.SelectsAnchor);
        return selector.HasAnchors ? await SendAsync(selector.SelectsPage) : 0;

        async Task<long> SendAsync(Func<BackupEntry, bool> selects)
        {
            RestoreUpload upload = new(chain, options, (entries, token) => api.WriteAsync(id, entries, token), (_, _) => Task.CompletedTask)
            {
                Selects = selects,
            };
            await FollowAsync(upload, "of collections restored", cancellation);
            return upload.Totals.Bytes;
        }
    }

    private async Task RejectCollectionsAsync(CancellationToken cancellation)
    {
        var entries = chain.ReadAsync(0, ulong.MaxValue, cancellation).Where(options.Selects);
        if (!await entries.AnyAsync(CollectionSelector.HasHead, cancellation)) return;
        throw new CliException(
            ExitCode.Failed, "The backup has Redis collections, which not every node can store, so nothing was restored.",
            "Upgrade all nodes, with akkakv.transactions on.", "RestoreRefused");
    }

    /// <summary>Asks the cluster, because expired collections and those that the restore skips are no obstacle.</summary>
    private async Task RejectOrdinaryCollectionsAsync(WeakenedKeys weakened, CancellationToken cancellation)
    {
        var upload = new RestoreUpload(chain, options, api.CompareAsync, (_, _) => Task.CompletedTask)
        {
            Selects = entry =>
                options.Selects(entry) && entry.Rows.Any(row => weakened.Contains(row.Key.Span)) && CollectionSelector.HasHead(entry),
        };
        await FollowAsync(upload, "of collections checked", cancellation);
        var totals = options.SkipExisting ? upload.Totals.WithoutExisting() : upload.Totals;
        if (totals.Collections > 0) throw weakened.Refusal(totals.Collections);
    }

    private Task FollowAsync(RestoreUpload upload, string verb, CancellationToken cancellation) => BackupDisplay.FollowAsync(
        terminal,
        isJson,
        upload.RunAsync(cancellation),
        () => (upload.Progress, $"{RestoreReport.Keys(upload.Totals.Keys)}, {Units.Bytes(upload.Totals.Bytes)} {verb}"));
}
