using System.Globalization;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Runs the stations of the tour, pausing between them unless input or output is redirected.</summary>
/// <param name="terminal">The user's terminal.</param>
/// <param name="httpPort">The first HTTP port.</param>
/// <param name="remotePort">The first Akka port.</param>
/// <param name="stop">Cancels the tour.</param>
internal sealed class TourRunner(Terminal terminal, int httpPort, int remotePort, CancellationToken stop) : IAsyncDisposable
{
    private readonly IAnsiConsole _console = terminal.OutputConsole();

    /// <summary>The cluster that most stations share. It is started on first use.</summary>
    private TourCluster? _shared;

    /// <summary>Runs the stations in sequence, or in the order that the user chooses.</summary>
    public async Task RunAsync(IReadOnlyList<Station> stations)
    {
        using var input = new StreamReader(terminal.Input, leaveOpen: true);
        for (var at = 0; at < stations.Count;)
        {
            var station = stations[at];
            _console.MarkupLineInterpolated(CultureInfo.InvariantCulture, $"\n[bold underline]{at + 1}. {station.Title}[/]\n");
            _console.WriteLine(station.Idea);
            await using var own = station.DataCenters.Count > 0 ? await StartOwnAsync(station.DataCenters) : null;
            await station.ShowAsync(new Guide(terminal, own ?? (_shared ??= await StartSharedAsync()), stop));
            _console.MarkupLineInterpolated($"\n[bold]Try it:[/] {station.Try}");
            at = terminal is { InputIsTerminal: true, OutputIsTerminal: true } && stations.Count > 1
                ? await NextAsync(at, stations.Count, input)
                : at + 1;
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_shared is not null) await _shared.DisposeAsync();
    }

    private async Task<TourCluster> StartSharedAsync()
    {
        _console.WriteLine("\nStarting three nodes, each in its own process.");
        return Introduce(await TourCluster.StartAsync(httpPort, remotePort, [], terminal.Time, stop));
    }

    /// <summary>Starts a dedicated cluster for one station, on the ports after the shared cluster's.</summary>
    private async Task<TourCluster> StartOwnAsync(IReadOnlyList<string> dataCenters)
    {
        var places = dataCenters.Select((dataCenter, place) => $"n{place + 1} in {dataCenter}");
        _console.WriteLine($"\nStarting a separate cluster for this station: {string.Join(", ", places)}.");
        var (http, remote) = (httpPort + TourCluster.Spare, remotePort + TourCluster.Spare);
        return Introduce(await TourCluster.StartAsync(http, remote, dataCenters, terminal.Time, stop));
    }

    private TourCluster Introduce(TourCluster cluster)
    {
        _console.WriteLine(
            $"The cluster is ready. To use it from another terminal: export {ServerSet.EnvironmentVariable}={cluster.Servers}");
        _console.WriteLine($"Web console: {cluster[1].HttpAddress}");
        return cluster;
    }

    /// <summary>Prompts for the next station.</summary>
    private async Task<int> NextAsync(int at, int count, StreamReader input)
    {
        _console.WriteLine($"\nEnter: next, b: back, 1-{count}: jump to a station, q: quit");
        return await input.ReadLineAsync(stop) switch
        {
            null or "q" => count,
            "b" => Math.Max(0, at - 1),
            var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && number >= 1 && number <= count => number - 1,
            _ => at + 1,
        };
    }
}
