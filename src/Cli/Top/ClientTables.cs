using System.Globalization;
using AkkaKv.Node;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace AkkaKv.Cli;

/// <summary>Renders the busiest users and connections for <c>akkakv top</c>.</summary>
internal static class ClientTables
{
    /// <param name="clients">The clients.</param>
    /// <param name="rows">The most rows of each table.</param>
    public static IEnumerable<IRenderable> Of(ClientsResponse clients, int rows)
    {
        var tenants = clients.Tenants.Take(rows).Select(one => (one.User ?? one.Address ?? "", one.PerSecond));
        if (clients.Tenants.Count > 0) yield return TableOf("User or address", tenants, showsInFlight: true);
        if (clients.Connections.Count > 0)
            yield return TableOf("Connection", clients.Connections.Take(rows).Select(one => (Describe(one), one.PerSecond)));
        if (clients.MissingNodes.Count > 0) yield return new Text($"No clients reported by {string.Join(", ", clients.MissingNodes)}");
    }

    private static string Describe(ClientConnectionInfo connection) => string.Join(
        ' ', new[] { connection.Id, connection.Protocol, connection.Address, connection.User, connection.Name }.OfType<string>());

    private static Table TableOf(string subject, IEnumerable<(string Name, UsageInfo Rates)> clients, bool showsInFlight = false)
    {
        var table = new Table().Border(TableBorder.None).AddColumn($"[bold]{subject}[/]");
        List<string> columns = ["Requests/s", "Bytes/s", "Errors/s", "Throttled/s"];
        if (showsInFlight) columns.Add("In flight");
        foreach (var name in columns) table.AddColumn($"[bold]{name}[/]", column => column.RightAligned().NoWrap());
        foreach (var (name, rates) in clients)
        {
            List<string> figures = [Rate(rates.Requests), Units.Bytes((long)rates.Bytes), Rate(rates.Errors), Rate(rates.Throttled)];
            if (showsInFlight) figures.Add(Rate(rates.InFlight));
            table.AddRow([Markup.Escape(FieldText.Escape(name)), .. figures]);
        }

        return table;
    }

    private static string Rate(double rate) => rate.ToString(rate < 10 ? "0.#" : "N0", CultureInfo.InvariantCulture);
}
