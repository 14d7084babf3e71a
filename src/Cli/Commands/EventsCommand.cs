using System.CommandLine;
using System.Globalization;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class EventsCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("events", "Show recent cluster events. Lists what one node has seen since it started, oldest first.");
        return AdminQuery.Of<Answer>(command, terminal, _ => KvRequest.Admin("events"), (_, answer, console) =>
        {
            foreach (var happened in answer.Events.Reverse())
                console.WriteLine($"{happened.At.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)} UTC  {happened.Text}");
        });
    }

    private sealed record Answer(IReadOnlyList<Happened> Events);

    private sealed record Happened(DateTimeOffset At, string Text);
}
