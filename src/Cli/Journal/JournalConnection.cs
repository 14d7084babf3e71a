using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Runs the <see cref="JournalTools"/> over the CLI's connection. Failures throw <see cref="CliException"/>.</summary>
internal sealed class JournalConnection
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);

    private readonly KvClient _client;
    private readonly TimeSpan _timeout;
    private readonly Terminal _terminal;
    private readonly bool _isJson;
    private readonly JournalTools _tools;

    /// <param name="client">The connection.</param>
    /// <param name="timeout">How long each request is retried.</param>
    /// <param name="terminal">Shows the progress.</param>
    /// <param name="isJson">True to show no progress.</param>
    public JournalConnection(KvClient client, TimeSpan timeout, Terminal terminal, bool isJson)
    {
        _client = client;
        _timeout = timeout;
        _terminal = terminal;
        _isJson = isJson;
        _tools = new JournalTools(new BatchStore(PostAsync), timeout, TimeProvider.System);
    }

    /// <summary>True if an operation failed because the user lacks rights, or the cluster lacks what the tools need.</summary>
    public static bool IsUnsupported(CliException failure) =>
        failure.Error is nameof(Forbidden) or nameof(Unauthorized) or nameof(IndexNotReady);

    public async Task<JournalResults> RepairAsync(IReadOnlyList<string> journals, RepairScope scope, CancellationToken cancellation)
    {
        var repair = RunAsync(() => _tools.RepairAsync(journals, scope, cancellation));
        await foreach (var _ in Ticks.UntilAsync(repair, ProgressInterval, _terminal.Time, CancellationToken.None))
        {
            if (_isJson || _tools.Current is not { } report) continue;
            await _terminal.Error.WriteLineAsync(
                $"{report.Actors:N0} actors of the journal {JournalResults.NameOf(report)} checked", CancellationToken.None);
        }

        var areGapsHarmless = scope.Mode != RepairMode.Requested && scope.Backup is not { IsLocal: true };
        return new JournalResults(await repair, scope.IsDryRun) { AreGapsHarmless = areGapsHarmless };
    }

    /// <inheritdoc cref="JournalTools.SpareIntactLogsAsync"/>
    public Task SpareIntactLogsAsync(LoadedKeys keys, CancellationToken cancellation) =>
        RunAsync(() => _tools.SpareIntactLogsAsync(keys, cancellation));

    /// <inheritdoc cref="JournalTools.CompleteExportAsync"/>
    public Task CompleteExportAsync(ExportedJournals exported, Action<byte[], byte[]> append, CancellationToken cancellation) =>
        RunAsync(async () =>
        {
            await _tools.CompleteExportAsync(exported, append, cancellation);
            return exported;
        });

    public Task<IndexTrim> TrimAsync(string keyPrefix, CancellationToken cancellation) =>
        RunAsync(() => _tools.TrimAsync(keyPrefix, cancellation));

    private static async Task<T> RunAsync<T>(Func<Task<T>> operation)
    {
        try
        {
            return await operation();
        }
        catch (AkkaKvException e)
        {
            throw CliException.Of(e);
        }
        catch (Exception e) when (e is JournalInUseException or SecondWriterException or TagBusyException)
        {
            var cause = e is JournalInUseException ? e.Message : "An application is writing to the part of a journal that needs repair.";
            throw new CliException(ExitCode.Failed, cause, "Stop the applications that use the journal.", "JournalInUse");
        }
        catch (InvalidDataException e)
        {
            throw new CliException(ExitCode.Failed, e.Message, "Check that only the journal writes under its key prefix.", "BadJournal");
        }
    }

    private async Task<byte[]> PostAsync(ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        var request = new KvRequest
        {
            Method = HttpMethod.Post,
            Target = BatchStore.Path,
            Body = body,
            ContentType = BatchStore.ContentType,
        };
        var response = await _client.SendAsync(request, _timeout, cancellation);
        return response.IsSuccess ? response.Body : throw response.ToException();
    }
}
