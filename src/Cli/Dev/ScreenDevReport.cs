using System.Globalization;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Reports events as text. On a terminal, startup progress is one line that updates in place.</summary>
internal sealed class ScreenDevReport : IDevReport
{
    private const int WidthOfFullTable = 100;

    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, string> _states = new(StringComparer.Ordinal);
    private readonly Terminal _terminal;
    private readonly bool _hasOwnProcesses;
    private StatusContext? _live;

    /// <summary>The option that points suggested commands at this cluster.</summary>
    private string _server = "";

    public ScreenDevReport(Terminal terminal, bool hasOwnProcesses)
    {
        _terminal = terminal;
        _hasOwnProcesses = hasOwnProcesses;
    }

    public bool KeepsData { get; init; } = true;

    /// <summary>Shows the progress line while the cluster starts.</summary>
    public async Task WhileStartingAsync(int nodes, Func<Task> start)
    {
        if (!_terminal.OutputIsTerminal)
        {
            await start();
            return;
        }

        await _terminal.OutputConsole().Status().StartAsync($"Starting {nodes} nodes", async context =>
        {
            _live = context;
            await start();
        });
        _live = null;
    }

    public void State(NodePlan node, string state)
    {
        lock (_lock)
        {
            if (_states.TryGetValue(node.Name, out var shown) && shown == state)
                return;
            _states[node.Name] = state;
            if (_live is null)
                _terminal.WriteLine($"{node.Name}: {state}");
            else
                _live.Status(Markup.Escape(ReadableText.Of(string.Join(" · ", _states.Select(each => $"{each.Key} {each.Value}")))));
        }
    }

    public void Ready(DevPlan plan, IReadOnlyList<LocalNode> nodes)
    {
        var console = _terminal.OutputConsole();
        var isWide = console.Profile.Width >= WidthOfFullTable;
        string[] columns = isWide ? ["Node", "HTTP", "Akka", "Process", "Data"] : ["Node", "Where"];
        var table = new NodeTable([.. columns.Select(column => new TableColumn(column))]);
        foreach (var node in nodes)
        {
            string[] places =
            [
                Address(node.Plan),
                node.Plan.AkkaAddress,
                node.ProcessId.ToString(CultureInfo.InvariantCulture),
                Paths.Short(node.Plan.DataDirectory),
            ];
            if (!isWide)
                places = [$"{places[0]}\n{places[1]}\nprocess {places[2]}\n{places[3]}"];
            table.Add(plan.DataCenterOf(node.Plan), [Markup.Escape(node.Plan.Name), .. places.Select(Markup.Escape)]);
        }

        console.Write(table.ToTable());
        var other = nodes[^1].Plan;
        var logs = _hasOwnProcesses ? Path.Combine(plan.Folder, "n*", "node.log") : plan.LogPath;
        var server = nodes[0].Plan.HttpAddress;
        _server = ServerSet.Defaults.Contains(server) ? "" : $" --server {Address(nodes[0].Plan)}";
        _terminal.WriteLine(
            $"""

            Try:
              curl -X PUT '{Address(nodes[0].Plan)}/kv/name?value=john'
              curl {Address(other)}/kv/name
              {Command("status")}{(plan.Redis.CommandOf(nodes[0].Plan) is { } redis ? $"\n  {redis}" : "")}

            {RedisPorts(plan.Redis, nodes)}In a browser: {Address(nodes[0].Plan)}/console
            Logs are in {Paths.Short(logs)}. Ctrl-C stops the cluster and {(KeepsData ? "keeps" : "deletes")} its data.
            """);
    }

    public void Outside(NodePlan node) =>
        Say($"{node.Name} is {(node.SeemsToHaveLeft ? "no longer" : "not")} a member of the cluster. "
            + $"To add it: {Command($"cluster join {node.Name}")} && {Command("cluster commit")}");

    public void Ended(LocalNode node, NodeEnd end, bool willRestart)
    {
        var start = $"{_terminal.Program} node --config {CommandText.Quote(Paths.Short(node.Plan.ConfigPath))}";
        Say($"{node.Plan.Name} (process {node.ProcessId}) {end.Reason}. " + (willRestart, end.HasLeft) switch
        {
            (true, _) => "It will be restarted in a second.",
            (_, true) => $"To add it back: {start}; once it is running, "
                + $"{Command($"cluster join {node.Plan.Name}")} && {Command("cluster commit")}",
            _ => $"Start it again with: {start}",
        });
    }

    public void Restarted(LocalNode node) => Say($"{node.Plan.Name} restarted as process {node.ProcessId}.");

    public void Stopping() => Say("Stopping...");

    public void Stopped() => Say(KeepsData ? "Stopped. The data is kept." : "Stopped.");

    private string Command(string words) => $"{_terminal.Program} {words}{_server}";

    private void Say(string line)
    {
        lock (_lock)
            _terminal.WriteLine(line);
    }

    /// <summary>Returns a whole line, or nothing if the listener is off.</summary>
    private static string RedisPorts(DevRedis redis, IReadOnlyList<LocalNode> nodes)
    {
        if (redis.FirstPort is not { } first) return "";
        var addresses = string.Join(',', nodes.Select(node => $"127.0.0.1:{redis.PortOf(node.Plan)}"));
        return $"Redis clients: {addresses}{(redis.IsFirstPortBusy ? $" (port {first} is in use by another listener)" : "")}\n";
    }

    private static string Address(NodePlan node) => node.HttpAddress.ToString().TrimEnd('/');
}
