using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Shows import progress on standard error: a bar on a terminal, otherwise a line every ten seconds.</summary>
internal sealed class ImportDisplay
{
    private static readonly TimeSpan BarInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(10);

    private readonly Terminal _terminal;
    private readonly Importer _importer;
    private readonly IRecordSource _source;

    public ImportDisplay(Terminal terminal, Importer importer, IRecordSource source)
    {
        _terminal = terminal;
        _importer = importer;
        _source = source;
    }

    private string Counts => $"{_importer.Acknowledged:N0} acknowledged, {_importer.Failures.Count:N0} failed"
        + (_importer.Elements.IsEmpty ? "" : $"; {_importer.Elements}");

    /// <summary>Updates the display until the import has ended, successfully or not.</summary>
    public async Task FollowAsync(Task import)
    {
        if (!_terminal.ErrorIsTerminal)
        {
            await foreach (var _ in Ticks.UntilAsync(import, LineInterval, _terminal.Time))
                _terminal.Error.WriteLine(Counts);
            return;
        }

        await _terminal.ErrorConsole().Progress()
            .Columns(new ProgressBarColumn(), new PercentageColumn(), new TaskDescriptionColumn(), new RemainingTimeColumn())
            .StartAsync(async context =>
            {
                var bar = context.AddTask(Counts, maxValue: 1);
                void Show()
                {
                    bar.IsIndeterminate = _source.Progress is null;
                    bar.Value = _source.Progress ?? 0;
                    bar.Description = Counts;
                }

                await foreach (var _ in Ticks.UntilAsync(import, BarInterval, _terminal.Time))
                    Show();
                Show();
            });
    }
}
