using System.Net.Sockets;

namespace AkkaKv.Cli;

/// <summary>Checks for common startup problems before the first node starts, so that each gets a short, specific error.</summary>
internal static class DevPreflight
{
    /// <exception cref="CliException">A port is in use, or the directory is not writable or contains a cluster of another size.</exception>
    public static void Run(DevPlan plan)
    {
        var onDisk = plan.CountNodesOnDisk();
        if (plan.Scaling is not null && onDisk > 0 && onDisk != plan.Nodes.Count)
            throw CliException.Usage(Size(onDisk), $"Include {onDisk} in the --autoscale range, or use another directory with --data.");
        var omitted = Enumerable.Range(0, onDisk).Skip(plan.Nodes.Count).Select(plan.NodeAt);
        if (omitted.LastOrDefault(node => !node.SeemsToHaveLeft) is { } member)
        {
            throw CliException.Usage(
                Size(onDisk),
                "Omit --nodes, or use another directory with --data. "
                + $"To shrink the cluster, start all nodes and use `akkakv cluster leave {member.Name}`.");
        }

        foreach (var node in plan.Nodes) CheckPorts(node);
        foreach (var node in plan.Nodes) WriteConfig(plan, node);

        string Size(int onDisk) => $"{plan.Folder} contains a cluster of {onDisk} nodes, not {plan.Nodes.Count}.";
    }

    /// <summary>Checks a node that is added to a running cluster.</summary>
    /// <exception cref="CliException">One of its ports is in use, or its folder cannot be written.</exception>
    public static void Run(DevPlan plan, NodePlan node)
    {
        CheckPorts(node);
        WriteConfig(plan, node);
    }

    private static void CheckPorts(NodePlan node)
    {
        CheckPort(node.HttpPort, $"the HTTP port of {node.Name}", "--http-port");
        CheckPort(node.RemotePort, $"the Akka port of {node.Name}", "--remote-port");
    }

    private static void CheckPort(int port, string purpose, string option)
    {
        try
        {
            PortProbe.Bind(port);
        }
        catch (SocketException exception)
        {
            var reason = exception.SocketErrorCode == SocketError.AddressAlreadyInUse
                ? "is in use"
                : "cannot be opened: " + exception.Message;
            throw new CliException(
                ExitCode.Failed,
                $"Port {port}, {purpose}, {reason}.",
                $"Stop the process using it (an earlier `akkakv dev`?), or choose other ports with {option}.",
                "PortInUse");
        }
    }

    private static void WriteConfig(DevPlan plan, NodePlan node)
    {
        plan.Redis.Assign(plan, node);
        try
        {
            PrivateFile.CreateFolder(node.Folder);
            plan.Redis.Save(plan);
            DevDataCenters.Save(plan);
            using var file = new StreamWriter(PrivateFile.Open(node.ConfigPath, FileMode.Create));
            file.Write(plan.ConfigOf(node));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CliException(
                ExitCode.Failed,
                $"The data directory {plan.Folder} cannot be written: {exception.Message}",
                plan.IsTemporary ? TemporaryDevFolder.Advice : "Choose another directory with --data.",
                "DataFolder");
        }
    }
}
