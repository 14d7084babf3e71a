using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

internal static class EventsCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("events", "Show recent cluster events. Lists what one node has seen since it started, oldest first.");
        return AdminQuery.Of<EventsResponse>(command, terminal, _ => KvRequest.Admin("events"), (_, response, console) =>
        {
            foreach (var item in response.Events.Reverse())
                console.WriteLine($"{item.At.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)} UTC  {item.Text}");
        });
    }
}
