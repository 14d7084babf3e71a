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
    /// <inheritdoc cref="RestoreAttempt.Conflicts"/>
    public required ConflictingKeys Conflicts { get; init; }

    /// <exception cref="CliException">The restore has failed, or in a dry run, would fail.</exception>
    public async Task<RestoreReport> RunAsync(CancellationToken cancellation)
    {
        try
        {
            return await RunStepsAsync(cancellation);
        }
        catch (CliException e) when (e.Error == RestoreApi.NotEmptyError)
        {
            throw RestoreApi.NotEmpty(
                e.Message,
                "Add --missing-only to restore only the missing keys, or --overwrite to replace the keys that are in the backup.");
        }
    }

    private async Task<RestoreReport> RunStepsAsync(CancellationToken cancellation)
    {
        var check = await api.CheckAsync(cancellation);
        var started = terminal.Time.GetTimestamp();
        await VerifyAsync(cancellation);
        if (options is { Worker: not null, SkipExisting: true }) await RejectJournalsAsync(cancellation);
        var weakened = new WeakenedKeys(chain.Manifest.DecodeRing().ConflictRules, check.Rules, options.Prefix);
        if (chain.MayHaveCollections && weakened.Prefixes.Count > 0) await RejectOrdinaryCollectionsAsync(weakened, cancellation);
        var verifying = terminal.Time.GetElapsedTime(started);
        var report = await RestoreAsync(check, verifying, cancellation) with { Verifying = verifying };
        return report with { Elapsed = terminal.Time.GetElapsedTime(started), Warnings = [.. report.Warnings, .. weakened.Warnings] };
    }

    private async Task<RestoreReport> RestoreAsync(RestoreResponse check, TimeSpan verifying, CancellationToken cancellation)
    {
        if (options.Worker is not { } worker || options.IsDryRun) return await AttemptAsync(new SoleSession(api), check);

        // The other workers cannot report before they have verified their shares, which takes them about as long.
        using var shared = new WorkerSession(api, worker, api.Timeout + (2 * verifying), terminal.Time);
        return await shared.RunAsync(joined => AttemptAsync(shared, joined), cancellation);

        Task<RestoreReport> AttemptAsync(IRestoreSession session, RestoreResponse restore) =>
            new RestoreAttempt(chain, options, api, session, terminal, isJson) { Conflicts = Conflicts }.RunAsync(restore, cancellation);
    }

    private async Task VerifyAsync(CancellationToken cancellation)
    {
        var (total, verified) = (Math.Max(1, chain.StoredBytesIn(options.Span)), 0L);
        await BackupDisplay.FollowAsync(
            terminal,
            isJson,
            chain.VerifyAsync(options.Span, bytes => Interlocked.Add(ref verified, bytes), cancellation),
            () => ((double)verified / total, $"{Units.Bytes(verified)} verified"));
        if (options.Prefix.Length == 0 || await chain.ReadAsync(0, ulong.MaxValue, cancellation).AnyAsync(options.Selects, cancellation))
            return;
        throw new CliException(
            ExitCode.Failed,
            $"Backup {chain.Manifest.Id} has no keys that begin with '{Encoding.UTF8.GetString(options.Prefix)}', so nothing was restored.",
            "Prefixes are case-sensitive and do not support wildcards. To use an earlier backup, add --id.",
            "NoMatchingKeys");
    }

    /// <summary>The keys of a log lie in all shares, and the workers could disagree on whether the cluster's log is intact.</summary>
    private async Task RejectJournalsAsync(CancellationToken cancellation)
    {
        var entries = chain.ReadAsync(options.Span.First, options.Span.Last, cancellation).Where(options.Selects);
        var rows = entries.SelectMany(entry => entry.Rows);
        if (!await rows.AnyAsync(row => Protocol.LoadedKeys.LogOf(row.Key.Span) is not null, cancellation)) return;
        throw CliException.Usage(
            "Workers cannot restore Akka.Persistence journals with --missing-only, so no key was restored.",
            "Omit --worker, or choose a --prefix without journals.");
    }

    /// <summary>Asks the cluster, because expired collections and those that the restore skips are no obstacle.</summary>
    private async Task RejectOrdinaryCollectionsAsync(WeakenedKeys weakened, CancellationToken cancellation)
    {
        var upload = new RestoreUpload(chain, options, api.CompareAsync, (_, _) => Task.CompletedTask)
        {
            Selects = entry =>
                options.Selects(entry) && entry.Rows.Any(row => weakened.Contains(row.Key.Span)) && CollectionSelector.HasHead(entry),
        };
        await upload.ShowAsync(terminal, isJson, "of collections checked", cancellation);
        var totals = options.SkipExisting ? upload.Totals.WithoutExisting() : upload.Totals;
        if (totals.Collections > 0) throw weakened.Refusal(totals.Collections);
    }
}
