namespace AkkaKv.Cli;

/// <summary>Runs one import: writes the source's records, periodically saves the position, and prints the report.</summary>
internal sealed class ImportRun
{
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(1);

    private readonly Terminal _terminal;
    private readonly IRecordSource _source;
    private readonly ImportPosition _start;
    private ImportState? _state;

    /// <summary>Set while the file may hold the position of an earlier import that this one does not continue.</summary>
    private ImportState? _outdatedState;

    /// <param name="terminal">The streams of the process.</param>
    /// <param name="source">The records.</param>
    /// <param name="state">Stores the position; null if the import cannot be resumed.</param>
    /// <param name="resume">True to continue where the previous import stopped.</param>
    /// <exception cref="CliException">The saved position cannot be read.</exception>
    public ImportRun(Terminal terminal, IRecordSource source, ImportState? state, bool resume)
    {
        _terminal = terminal;
        _source = source;
        _state = state;
        var earlier = state?.Load() ?? default;
        _outdatedState = resume || earlier == default ? null : state;
        if (resume)
            _start = earlier;
        else if (earlier.Lines > 0)
        {
            terminal.Error.WriteLine(
                $"A previous import stopped after line {earlier.Lines:N0}. Starting over; use --resume to continue from there.");
        }
    }

    /// <inheritdoc cref="Importer.AllowsLoss"/>
    public bool AllowsLoss { get; init; }

    public async Task<ExitCode> ExecuteAsync(
        KvClient client, int writers, TimeSpan timeout, bool isJson, CancellationToken cancellationToken)
    {
        var started = _terminal.Time.GetTimestamp();
        using var importer = new Importer(client, writers, timeout, _start, _terminal.Time)
        {
            OnPartialWrite = DeleteOutdatedState,
            AllowsLoss = AllowsLoss,
        };
        var isRead = false;
        var hasWholeJournals = true;
        try
        {
            var import = importer.RunAsync(_source, cancellationToken);
            await Task.WhenAll(new ImportDisplay(_terminal, importer, _source).FollowAsync(import), KeepPositionAsync(importer, import));
            await import;
            if (importer.Failures.Count == 0)
            {
                var journals = new JournalConnection(client, timeout, _terminal, isJson);
                hasWholeJournals = await ImportedJournals.RepairAsync(importer.JournalKeys, journals, _terminal, cancellationToken);
            }
            else
            {
                ImportedJournals.WarnOfSkippedRepair(importer.JournalKeys, _terminal);
            }

            isRead = true;
        }
        finally
        {
            var isComplete = isRead && importer.Failures.Count == 0;
            if (isComplete)
                _state?.Delete();
            else
                Save(importer.Position);

            // If the source could not be read at all, only the error is reported.
            var report = new ImportReport(_source, importer, _terminal.Time.GetElapsedTime(started));
            if (isRead || importer.LinesRead > _start.Lines)
                report.Print(_terminal, isJson, isComplete ? null : _state);
        }

        // Some duplicates are found only after they have been written.
        var hasLostRecords = importer.Duplicates.Count > 0 && !AllowsLoss;
        return importer.Failures.Count == 0 && !hasLostRecords && hasWholeJournals ? ExitCode.Success : ExitCode.Failed;
    }

    /// <summary>The earlier position may be past a collection that this import replaces, and then fails to complete.</summary>
    private void DeleteOutdatedState()
    {
        try
        {
            _outdatedState?.Delete();
            _outdatedState = null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CliException(
                ExitCode.Failed, $"{_outdatedState!.Path} cannot be deleted.", "Delete it, or use --state FILE.", "BadState");
        }
    }

    private async Task KeepPositionAsync(Importer importer, Task import)
    {
        await foreach (var _ in Ticks.UntilAsync(import, SaveInterval, _terminal.Time))
            Save(importer.Position);
    }

    /// <summary>Saves the position. If that fails, for example in a read-only folder, the import continues without saving it.</summary>
    private void Save(ImportPosition position)
    {
        if (position == default)
            return;
        try
        {
            _state?.Save(position);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            _terminal.Error.WriteLine($"Progress is not saved: {_state!.Path} cannot be written. Use --state FILE to save it elsewhere.");
            _state = null;
        }
    }
}
