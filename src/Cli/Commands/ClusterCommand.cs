using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>
/// <c>akkakv cluster</c>. The commands in this file mirror the verbs and output of <c>pbm cluster</c>. They manage the Akka cluster and do
/// not affect data placement. <see cref="RingChangeCommands"/> has the commands that change the ring.
/// </summary>
internal static class ClusterCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("cluster", "Change the members, rules, feeds and indexes. Changes are staged until you commit.")
        {
            List(terminal),
            Show(
                terminal, "status", "Show one node's Akka.Cluster state.", "For the health of the cluster, run `akkakv status`.",
                cluster => cluster.Members.Where(member => member.Address == cluster.Self).Select(Line)),
            Show(
                terminal, "leader", "Print the node that admits Akka.Cluster members.",
                "It has no special role for keys: every node serves reads and writes.", response => [response.Leader ?? ""]),
            Submit(
                terminal, "down", "Down an Akka member. Use this if it is permanently lost or blocks joins. It keeps its partitions.",
                isAddressRequired: true),
            Submit(terminal, "down-unreachable", "Down all unreachable Akka members.", isAddressRequired: null),
            Tail(terminal),
        };
        foreach (var change in RingChangeCommands.Of(terminal)) command.Add(change);
        return command;
    }

    private static string Line(AkkaMemberInfo member) =>
        Line(member.Address, member.Roles, member.Status, member.IsUnreachable, member.AppVersion);

    /// <summary>Formats a member as pbm does. The fourth column is empty if the member is reachable.</summary>
    private static string Line(string address, IEnumerable<string> roles, string status, bool isUnreachable, string? appVersion) =>
        $"{address} | [{string.Join(", ", roles)}] | {status} | {(isUnreachable ? "unreachable" : "")} | {appVersion}";

    /// <summary>Lists the members as pbm does, plus the node name that other commands take, and its data center.</summary>
    private static Command List(Terminal terminal)
    {
        var command = new Command("show", "List the Akka.Cluster members.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to wait for each server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var response = await connection.TryEachServerAsync(KvRequest.Admin("akka"), client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            var status = client.IsJson(parsed)
                ? null
                : await connection.TryEachServerAsync(KvRequest.Status(), client.TimeoutOf(parsed), cancellationToken);
            client.Show(parsed, terminal, response, _ =>
            {
                var nodes = AdminQuery.Read<ClusterStatus>(status!).Members;
                var hasDataCenters = nodes.DistinctBy(node => node.DataCenter).Count() > 1;
                var names = nodes.ToLookup(
                    node => node.Address, node => $" | {node.Name}{(hasDataCenters ? $" | {node.DataCenter}" : "")}");
                var members = AdminQuery.Read<AkkaClusterResponse>(response).Members;
                foreach (var member in members) terminal.WriteLine(Line(member) + names[member.Address].FirstOrDefault());
                terminal.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Count: {members.Count} nodes"));
            });
            return (int)ExitCode.Success;
        });
        return command;
    }

    /// <summary>These commands sound more general than they are, so a person at a terminal also gets the remark.</summary>
    private static Command Show(
        Terminal terminal, string name, string summary, string remark, Func<AkkaClusterResponse, IEnumerable<string>> lines) =>
        AdminQuery.Of<AkkaClusterResponse>(
            new Command(name, $"{summary} {remark}"), terminal, _ => KvRequest.Admin("akka"), (parsed, cluster, _) =>
            {
                foreach (var line in lines(cluster))
                    terminal.WriteLine(line);
                if (terminal.OutputIsTerminal) terminal.Error.WriteLine(new CommandText(terminal.Program, parsed).Complete(remark));
            });

    private static Command Submit(Terminal terminal, string name, string description, bool? isAddressRequired)
    {
        var command = new Command(name, description);
        var address = new Argument<string>("ADDRESS") { Description = "An address from `akkakv cluster show`" };
        if (isAddressRequired is not null)
            command.Add(address);
        return AdminQuery.Of<AkkaCommandResponse>(
            command,
            terminal,
            parsed => KvRequest.AkkaCommand(name, isAddressRequired is null ? null : parsed.GetRequiredValue(address)),
            (_, response, _) =>
            {
                foreach (var member in response.Addresses)
                    terminal.WriteLine($"{name} {member}");
            });
    }

    private static Command Tail(Terminal terminal)
    {
        var command = new Command("tail", "Stream Akka cluster events until Ctrl-C.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to wait for a server to respond");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var tail = connection.TailAsync(
                KvRequest.Admin("akka/events"), client.TimeoutOf(parsed), line => Print(terminal, line, client.IsJson(parsed)),
                cancellationToken);
            // Exit as soon as the pipe closes. Otherwise the command would not notice until the next event.
            if (terminal.Pipe is not null && await Task.WhenAny(tail, PipedOutput.WhenClosedAsync()) != tail)
                throw new OutputClosedException();
            await tail;
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static void Print(Terminal terminal, string line, bool isJson)
    {
        if (isJson)
        {
            terminal.WriteLine(line);
            return;
        }

        var change = JsonSerializer.Deserialize(line, ApiJson.TypeInfo<AkkaEventInfo>())!;
        var subject = change.Status is { Length: > 0 } status
            ? Line(change.Address, change.Roles ?? [], status, change.IsUnreachable == true, change.AppVersion)
            : change.Address;
        terminal.WriteLine($"{change.Event}: {subject}");
    }
}
