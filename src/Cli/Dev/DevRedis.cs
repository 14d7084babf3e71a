using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;

namespace AkkaKv.Cli;

/// <summary>
/// The Redis ports of a local cluster. A real Redis server often has the default port, so each node takes the next free one. The choice of
/// the first port is saved with the cluster; a directory from an earlier release has none, and keeps the listener off.
/// </summary>
internal sealed class DevRedis
{
    public const string Option = "--redis-port";
    public const int DefaultPort = 6379;

    private const string FileName = "redis-port";
    private const string Off = "off";

    /// <summary>How many ports to try before the operating system chooses one.</summary>
    private const int SearchLimit = 100;

    private readonly ConcurrentDictionary<string, int> _ports = new();
    private readonly string? _unsaved;

    private DevRedis(int? firstPort, string? unsaved) => (FirstPort, _unsaved) = (firstPort, unsaved);

    public static DevRedis None => new(null, null);

    /// <summary>The port that the first node prefers; null if the listener is off.</summary>
    public int? FirstPort { get; }

    public bool IsFirstPortBusy => FirstPort is { } first && !_ports.Values.Contains(first);

    /// <param name="plan">The cluster.</param>
    /// <param name="option">The value of <see cref="Option"/>; null if it was not given.</param>
    /// <exception cref="CliException">The option or the saved choice is invalid.</exception>
    public static DevRedis Choose(DevPlan plan, string? option)
    {
        var path = Path.Combine(plan.Folder, FileName);
        if (option is null && plan.CountNodesOnDisk() > 0)
            return File.Exists(path) ? new DevRedis(Parse(File.ReadAllText(path).Trim(), $"The content of {path}"), null) : None;
        option ??= DefaultPort.ToString(CultureInfo.InvariantCulture);
        return new DevRedis(Parse(option, Option), option);
    }

    /// <summary>The port of a node; null if the listener is off.</summary>
    public int? PortOf(NodePlan node) => _ports.TryGetValue(node.Name, out var port) ? port : null;

    /// <summary>The command that connects to a node; null if the listener is off.</summary>
    public string? CommandOf(NodePlan node) => PortOf(node) is { } port ? $"redis-cli -p {port}" : null;

    /// <summary>Gives a node the first port that is free and is not meant for another listener of the cluster.</summary>
    public void Assign(DevPlan plan, NodePlan node)
    {
        if (FirstPort is not { } first) return;
        _ports.TryRemove(node.Name, out _);
        _ports[node.Name] = Enumerable.Range(first, Math.Min(SearchLimit, DevPlan.PortLimit + 1 - first))
            .Where(port => !plan.Reserves(port) && !_ports.Values.Contains(port))
            .Append(0).Select(TryBind).FirstOrDefault(port => port is not null) ?? 0;
    }

    public void Save(DevPlan plan)
    {
        if (_unsaved is not null) PrivateFile.WriteLines(Path.Combine(plan.Folder, FileName), [_unsaved]);
    }

    private static int? Parse(string text, string source) => text switch
    {
        Off => null,
        _ when ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0 => port,
        _ => throw CliException.Usage($"{source} must be {Off} or a port from 1 to {DevPlan.PortLimit}."),
    };

    private static int? TryBind(int port)
    {
        try
        {
            return PortProbe.Bind(port);
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
