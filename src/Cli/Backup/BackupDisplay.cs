using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Shows progress on standard error: a bar on a terminal, otherwise a line every ten seconds.</summary>
internal static class BackupDisplay
{
    private static readonly TimeSpan BarInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(10);

    /// <summary>Updates the display until a task has ended, and then rethrows its failure.</summary>
    /// <param name="terminal">The standard streams.</param>
    /// <param name="isJson">True to show nothing, because standard error is then reserved for the error object.</param>
    /// <param name="work">The task.</param>
    /// <param name="progress">Returns the fraction that is done, and a short description.</param>
    public static async Task FollowAsync(Terminal terminal, bool isJson, Task work, Func<(double Fraction, string Text)> progress)
    {
        if (!isJson) await (terminal.ErrorIsTerminal ? ShowBarAsync(terminal, work, progress) : ShowLinesAsync(terminal, work, progress));
        await work;
    }

    private static async Task ShowLinesAsync(Terminal terminal, Task work, Func<(double Fraction, string Text)> progress)
    {
        await foreach (var _ in Ticks.UntilAsync(work, LineInterval, terminal.Time))
        {
            var (fraction, text) = progress();
            await terminal.Error.WriteLineAsync($"{100 * fraction:0}% {text}");
        }
    }

    private static Task ShowBarAsync(Terminal terminal, Task work, Func<(double Fraction, string Text)> progress) => terminal.ErrorConsole()
        .Progress()
        .Columns(new ProgressBarColumn(), new PercentageColumn(), new TaskDescriptionColumn(), new RemainingTimeColumn())
        .StartAsync(async context =>
        {
            var bar = context.AddTask(Markup.Escape(progress().Text), maxValue: 1);
            await foreach (var _ in Ticks.UntilAsync(work, BarInterval, terminal.Time)) Show();
            Show();

            void Show()
            {
                var (fraction, text) = progress();
                (bar.Value, bar.Description) = (work.IsCompletedSuccessfully ? 1 : fraction, Markup.Escape(text));
            }
        });
}
