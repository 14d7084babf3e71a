using System.CommandLine;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal static class DevCommand
{
    private const string Description =
        "Run a local development cluster. Stop it with Ctrl-C. Data is kept between runs; raise --nodes to add nodes. "
        + "Later runs keep the data centers and the Redis ports. If a node has left the cluster, it prints the commands that add it back. "
        + "With --json, the 'ready' event has the redis-cli command in 'redisCli', and each node's Redis URL in 'redis'.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("dev", Description);
        var nodes = IntegerOption.Create("--nodes", "Number of nodes", 1, DevPlan.NodesLimit, DevPlan.DefaultNodeCount);
        var data = new Option<string>("--data", "-d")
        {
            Description = "Directory for data, logs and configuration",
            HelpName = "DIR",
            DefaultValueFactory = _ => "akkakv-data",
        };
        var temporary = new Option<bool>("--temporary")
        {
            Description = "Use a new directory, and delete it when the cluster stops, unless an error refers to a log in it. After a kill, "
                + "the next such run deletes it",
        };
        var processes = new Option<bool>("--processes") { Description = "Run each node in its own operating system process" };
        var restart = new Option<bool>("--restart") { Description = "Restart a node one second after it exits" };
        var httpPort = IntegerOption.Create("--http-port", "First HTTP port (one per node)", 1, DevPlan.PortLimit, 8081);
        var remotePort = IntegerOption.Create("--remote-port", "First Akka port (one per node)", 1, DevPlan.PortLimit, 4053);
        var redisPort = new Option<string?>(DevRedis.Option)
        {
            Description = "First Redis port (one per node; busy ports are skipped), or off "
                + $"[default: {DevRedis.DefaultPort} for a new cluster, otherwise as before]",
            HelpName = "PORT|off",
        };
        var autoscale = new Option<string?>("--autoscale")
        {
            Description = "Add and remove nodes based on load; each runs in its own process",
            HelpName = "MIN..MAX",
        };
        var dataCenters = new Option<string?>(DevDataCenters.Option)
        {
            Description = "Spread a new cluster over data centers, as in east,west; without --nodes, each gets three nodes",
            HelpName = "NAMES",
        };
        var settings = new Option<string[]>("--set")
        {
            Description = "Override a setting on every node, as in akkakv.log-level=debug; repeatable",
            HelpName = "KEY=VALUE",
        };
        var json = new Option<bool>("--json") { Description = "Print events as JSON, one per line" };
        settings.CompletionSources.AddSettings("=");
        command.Add(nodes);
        command.Add(data);
        command.Add(temporary);
        command.Add(processes);
        command.Add(restart);
        command.Add(httpPort);
        command.Add(remotePort);
        command.Add(redisPort);
        command.Add(autoscale);
        command.Add(dataCenters);
        command.Add(settings);
        command.Add(json);

        command.SetAction(async (parsed, stop) =>
        {
            terminal.Pipe?.IsOptional = true;
            var range = parsed.GetValue(autoscale) is { } text ? DevScaling.Parse(text) : ((int Minimum, int Maximum)?)null;
            var isCountGiven = parsed.GetResult(nodes) is { Implicit: false };
            if (range is not null && isCountGiven)
                throw CliException.Usage("--nodes and --autoscale cannot be combined: the cluster starts at the minimum of --autoscale.");
            var isTemporary = parsed.GetValue(temporary);
            if (isTemporary && parsed.GetResult(data) is { Implicit: false })
                throw CliException.Usage("--data and --temporary cannot be combined: a directory that you name is never deleted.");
            await using var listener = range is null ? null : await ScalingListener.OpenAsync();
            using var temporaryFolder = isTemporary ? new TemporaryDevFolder() : null;
            var plan = DevPlan.Create(
                temporaryFolder?.Folder ?? parsed.GetRequiredValue(data),
                isCountGiven ? parsed.GetValue(nodes) : null,
                parsed.GetValue(httpPort),
                parsed.GetValue(remotePort),
                range is { } between ? new DevScaling(between.Minimum, between.Maximum, listener!.Address, listener.Token) : null,
                parsed.GetValue(dataCenters) is { } names ? DevDataCenters.Parse(names) : null) with
            {
                Settings = parsed.GetValue(settings) ?? [],
                IsTemporary = isTemporary,
            };
            plan = plan with { Redis = DevRedis.Choose(plan, parsed.GetValue(redisPort)) };
            DevPreflight.Run(plan);
            var hasOwnProcesses = parsed.GetValue(processes) || range is not null;
            try
            {
                await RunAsync(plan, listener, hasOwnProcesses, parsed.GetValue(restart), parsed.GetValue(json), terminal, stop);
            }
            catch (CliException failure)
            {
                temporaryFolder?.KeepIfNeededBy(failure);
                throw;
            }

            return (int)ExitCode.Success;
        });
        return command;
    }

    private static async Task RunAsync(
        DevPlan plan,
        ScalingListener? listener,
        bool hasOwnProcesses,
        bool restarts,
        bool isJson,
        Terminal terminal,
        CancellationToken stop)
    {
        using var log = hasOwnProcesses ? null : ConsoleLog.RedirectTo(plan.LogPath);
        var screen = new ScreenDevReport(terminal, hasOwnProcesses) { KeepsData = !plan.IsTemporary };
        IDevReport report = isJson ? new JsonDevReport(terminal) : screen;
        // Only nodes that run in separate processes read environment variables.
        var settings = NodeSettings.FromFile(plan.Nodes[0].ConfigPath, environment: hasOwnProcesses ? terminal.Variables : null);
        if (settings.UsesHttps)
            throw CliException.Usage("`dev` does not support akkakv.http.tls.", "To try HTTPS, start each node with `akkakv node`.");
        if (settings is { IsExposed: true, AdminToken: "" })
        {
            throw CliException.Usage(
                "`dev` needs an admin token, because these settings let other machines reach its nodes.",
                "Add --set akkakv.http.admin-token=TOKEN, with at least 16 characters.");
        }

        if (settings.RedisAddress?.Port != plan.Redis.PortOf(plan.Nodes[0]))
            throw CliException.Usage("`dev` sets akkakv.redis.port, because each node needs its own.", $"Use {DevRedis.Option} instead.");
        await using var cluster = new DevCluster(
            plan,
            hasOwnProcesses ? (node, _) => Task.FromResult<LocalNode>(ChildNode.Start(node, terminal.Time)) : EmbeddedNode.StartAsync,
            restarts,
            report,
            terminal.Time,
            new Access { Token = settings.AdminToken });
        try
        {
            if (isJson)
                await cluster.StartAsync(stop);
            else
                await screen.WhileStartingAsync(plan.Nodes.Count, () => cluster.StartAsync(stop));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return;
        }

        report.Ready(plan, [.. cluster.Nodes.Except(cluster.Outside)]);
        foreach (var node in cluster.Outside) report.Outside(node.Plan);
        listener?.Cluster = cluster;
        await cluster.WatchAsync(stop);
    }
}
