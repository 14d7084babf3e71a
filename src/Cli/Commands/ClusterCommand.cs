using System.CommandLine;
using System.Globalization;
using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>
/// <c>akkakv cluster</c>. One part has the verbs and output lines of <c>pbm cluster</c>, for people and scripts that know them, and is about the Akka
/// cluster, on which data does not depend. The other part changes the ring, which defines the owners of all data (<see cref="RingChangeCommands"/>).
/// </summary>
internal static class ClusterCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("cluster", "Manage membership, the ring and consistency rules.")
        {
            List(terminal),
            Show(terminal, "status", "Show the Akka status of the responding node.", answer => answer.Members.Where(member => member.Address == answer.Self).Select(Line)),
            Show(terminal, "leader", "Print the address of the Akka leader.", answer => [answer.Leader ?? ""]),
            Order(
                terminal, "down", "Down an Akka member. Use this if it is permanently lost or blocks joins. It keeps its partitions.",
                isAddressRequired: true),
            Order(terminal, "down-unreachable", "Down all unreachable Akka members.", isAddressRequired: null),
            Tail(terminal),
        };
        foreach (var change in RingChangeCommands.Of(terminal)) command.Add(change);
        return command;
    }

    /// <summary>A member as pbm prints it: the fourth column is empty if the member is reachable.</summary>
    private static string Line(AkkaMemberAnswer member) =>
        $"{member.Address} | [{string.Join(", ", member.Roles)}] | {member.Status} | {(member.IsUnreachable ? "unreachable" : "")} | {member.AppVersion}";

    /// <summary>Lists the members as pbm does, with one column more: the node's name, by which other commands know it.</summary>
    private static Command List(Terminal terminal)
    {
        var command = new Command("show", "List the Akka cluster members.");
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to wait for each server");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var answer = await connection.AskEachOnceAsync(KvRequest.Admin("akka"), client.TimeoutOf(parsed), cancellationToken);
            if (!answer.IsSuccess) throw AdminQuery.Refusal(answer);
            var status = client.IsJson(parsed)
                ? null
                : await connection.AskEachOnceAsync(KvRequest.Status(), client.TimeoutOf(parsed), cancellationToken);
            client.Show(parsed, terminal, answer, _ =>
            {
                var names = AdminQuery.Read<ClusterStatus>(status!).Members.ToLookup(member => member.Address, member => " | " + member.Name);
                var members = AdminQuery.Read<AkkaAnswer>(answer).Members;
                foreach (var member in members) terminal.WriteLine(Line(member) + names[member.Address].FirstOrDefault());
                terminal.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Count: {members.Count} nodes"));
            });
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static Command Show(Terminal terminal, string name, string description, Func<AkkaAnswer, IEnumerable<string>> lines) =>
        AdminQuery.Of<AkkaAnswer>(new Command(name, description), terminal, _ => KvRequest.Admin("akka"), (_, answer, _) =>
        {
            foreach (var line in lines(answer))
                terminal.WriteLine(line);
        });

    private static Command Order(Terminal terminal, string name, string description, bool? isAddressRequired)
    {
        var command = new Command(name, description);
        var address = new Argument<string>("ADDRESS") { Description = "An address from `akkakv cluster show`" };
        if (isAddressRequired is not null)
            command.Add(address);
        return AdminQuery.Of<OrderResponse>(
            command,
            terminal,
            parsed => KvRequest.AkkaOrder(name, isAddressRequired is null ? null : parsed.GetRequiredValue(address)),
            (_, answer, _) =>
            {
                foreach (var told in answer.Addresses)
                    terminal.WriteLine($"{name} {told}");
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
                KvRequest.Admin("akka/events"), client.TimeoutOf(parsed), line => Print(terminal, line, client.IsJson(parsed)), cancellationToken);
            // The next event may come in a year, and the reader has gone now.
            if (terminal.Pipe is not null && await Task.WhenAny(tail, PipedOutput.WhenClosedAsync()) != tail) throw new OutputClosedException();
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

        var happened = JsonSerializer.Deserialize<AkkaMemberAnswer>(line, JsonSerializerOptions.Web)!;
        terminal.WriteLine($"{happened.Event}: {(happened.Status.Length > 0 ? Line(happened) : happened.Address)}");
    }

    private sealed record AkkaAnswer(string Self, string? Leader, IReadOnlyList<AkkaMemberAnswer> Members);

    private sealed record OrderResponse(IReadOnlyList<string> Addresses);

    private sealed record AkkaMemberAnswer
    {
        public string Event { get; init; } = "";

        public string Address { get; init; } = "?";

        public IReadOnlyList<string> Roles { get; init; } = [];

        public string Status { get; init; } = "";

        public bool IsUnreachable { get; init; }

        public string AppVersion { get; init; } = "";
    }
}
