using System.CommandLine;
using System.Text.Json;
using AkkaKv.Node;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>The <c>akkakv cluster</c> commands that stage, preview and commit ring changes, and that control partition moves.</summary>
internal static class RingChangeCommands
{
    public static IEnumerable<Command> Of(Terminal terminal) =>
    [
        Staging(terminal, "join", "Stage adding a waiting node to the ring.", ("node", "The node's name")),
        Staging(terminal, "leave", "Stage decommissioning a member. It hands off its data first.", ("node", "The member's name")),
        Staging(terminal, "remove", "Stage removing a member whose data is lost.", ("node", "The member's name")),
        Replace(terminal),
        Staging(
            terminal, "weight", "Stage a change to a member's share of the data.",
            ("node", "The member's name"), ("weight", "At least 1; weight 2 owns twice as many partitions as weight 1")),
        Move(terminal),
        Staging(
            terminal, "partitions",
            "Stage a new partition count. Splitting takes one step; merging first moves adjacent partitions to the same owners.",
            ("count", "A power of two, which pins the count, or auto to let it grow with the cluster")),
        Staging(terminal, "regroup", "Stage a placement of at most ten peers per node."),
        Replicas(terminal),
        Staging(
            terminal, "rule", "Stage a consistency rule for a key prefix. The longest matching prefix applies.",
            ("prefix", "A key prefix, such as cart/; '' for all keys without another rule"),
            ("policy", "strong (every read sees the latest write), ordinary or siblings, last-write-wins, "
                + "keep-concurrent (a put without a context replaces nothing), or none to remove the rule")),
        Simple(terminal, "rules", "List the consistency rules.", HttpMethod.Get, "/cluster/rules"),
        Feed(terminal),
        Index(terminal),
        WithPlan(
            terminal, new Command("plan", "Show the staged changes and their full effect."), _ => (HttpMethod.Get, "/cluster/plan"),
            PlanView.PrintAll),
        Staging(terminal, new Command("clear", "Discard the staged changes."), _ => "/cluster/plan:clear"),
        CommitCommand.Create(terminal),
        MovesCommand.Create(terminal),
        MoveControl(terminal, "pause", "Pause a node's partition moves."),
        MoveControl(terminal, "resume", "Resume a node's partition moves."),
        Simple(
            terminal, "cancel", "Cancel unfinished partition moves. The old owners keep the data.",
            HttpMethod.Post, "/cluster/moves:cancel"),
        Simple(
            terminal, "suspend-replacement", "Stop replacing members that stay down. Use it during maintenance.",
            HttpMethod.Post, "/cluster/replacement:suspend",
            "Replacement is suspended. Afterward, run `akkakv cluster resume-replacement`."),
        Simple(
            terminal, "resume-replacement", "Resume replacing members that stay down.",
            HttpMethod.Post, "/cluster/replacement:resume", "Replacement is no longer suspended."),
        Autoscale(terminal),
        Recover(terminal),
        AffectedKeysCommand.Create(terminal),
        SalvageCommand.Create(terminal),
        DisconnectCommand.Create(terminal),
        FinalizeCommand.Create(terminal),
    ];

    private static Command Simple(
        Terminal terminal, string name, string description, HttpMethod method, string target, string? nextStep = null) =>
        WithRequest(terminal, new Command(name, description), _ => (method, target), nextStep);

    private static Command Staging(
        Terminal terminal, string name, string description, params (string Name, string Description)[] parameters)
    {
        var command = new Command(name, description);
        var arguments = parameters
            .Select(parameter => new Argument<string>(parameter.Name) { Description = parameter.Description }).ToList();
        foreach (var argument in arguments)
        {
            if (argument.Name == "policy")
                argument.CompletionSources.Add("strong", "ordinary", "siblings", "last-write-wins", "keep-concurrent", "none");
            command.Add(argument);
        }

        return Staging(terminal, command, parsed => $"/cluster/plan:{name}?" + string.Join(
            '&', arguments.Select(argument => $"{argument.Name}={Uri.EscapeDataString(parsed.GetRequiredValue(argument))}")));
    }

    private static Command Replace(Terminal terminal)
    {
        var command = new Command("replace", "Stage replacing a member with a waiting node.");
        var node = new Argument<string>("node") { Description = "The member to replace" };
        var with = new Argument<string>("with") { Description = "The waiting node that takes its place" };
        var lost = new Option<bool>("--lost") { Description = "The member and its data are permanently lost" };
        command.Add(node);
        command.Add(with);
        command.Add(lost);
        return Staging(terminal, command, parsed =>
            $"/cluster/plan:replace?node={Uri.EscapeDataString(parsed.GetRequiredValue(node))}"
            + $"&with={Uri.EscapeDataString(parsed.GetRequiredValue(with))}"
            + (parsed.GetValue(lost) ? "&lost=true" : ""));
    }

    private static Command Feed(Terminal terminal)
    {
        var command = new Command("feed", "Stage a feed of the changes to a prefix. The nodes log them, so that watches can resume later.");
        var prefix = new Argument<string>("prefix") { Description = "A key prefix, such as product/; '' for all keys" };
        var retention = new Argument<string>("time") { Description = "How long to keep changes, such as 24h; none drops the feed" };
        var size = new Option<string?>("--max-size") { Description = "The size limit on each node; 4GiB by default", HelpName = "SIZE" };
        command.Add(prefix);
        command.Add(retention);
        command.Add(size);
        return Staging(terminal, command, parsed => "/cluster/plan:feed?"
            + FeedText.QueryOf(parsed.GetRequiredValue(prefix), parsed.GetRequiredValue(retention), parsed.GetValue(size)));
    }

    private static Command Index(Terminal terminal)
    {
        var command = new Command("index", "Stage an index of a field of JSON values. The nodes build it in the background.");
        var name = new Argument<string>("name") { Description = "The name that queries use, such as by-customer" };
        var prefix = new Argument<string>("prefix") { Description = "A key prefix, such as order/; '' for all keys; none alone drops it" };
        var path = new Argument<string?>("path") { Description = "The field, such as '$.customer.id'", Arity = ArgumentArity.ZeroOrOne };
        command.Add(name);
        command.Add(prefix);
        command.Add(path);
        return Staging(terminal, command, parsed => "/cluster/plan:index?"
            + IndexText.QueryOf(parsed.GetRequiredValue(name), parsed.GetRequiredValue(prefix), parsed.GetValue(path)));
    }

    private static Command Replicas(Terminal terminal)
    {
        var command = new Command(
            "replicas",
            "Stage a new replication factor. Set it for all data centers (3) or for each (east=3 west=2). W and R are adjusted.");
        var counts = new Argument<string[]>("count") { Description = "COUNT or DATACENTER=COUNT", Arity = ArgumentArity.OneOrMore };
        command.Add(counts);
        return Staging(terminal, command, parsed =>
            "/cluster/plan:replicas?"
            + string.Join('&', parsed.GetRequiredValue(counts).Select(count => $"count={Uri.EscapeDataString(count)}")));
    }

    private static Command Move(Terminal terminal)
    {
        var command = new Command("move", "Stage a new rack or data center for a member.");
        var node = new Argument<string>("node") { Description = "The member's name" };
        var rack = new Option<string?>("--rack") { Description = "The new rack", HelpName = "NAME" };
        var dataCenter = new Option<string?>("--data-center") { Description = "The new data center", HelpName = "NAME" };
        command.Add(node);
        command.Add(rack);
        command.Add(dataCenter);
        return Staging(terminal, command, parsed =>
            $"/cluster/plan:move?node={Uri.EscapeDataString(parsed.GetRequiredValue(node))}"
            + (parsed.GetValue(rack) is { } name ? $"&rack={Uri.EscapeDataString(name)}" : "")
            + (parsed.GetValue(dataCenter) is { } place ? $"&dataCenter={Uri.EscapeDataString(place)}" : ""));
    }

    private static Command Autoscale(Terminal terminal)
    {
        var command = new Command("autoscale", "Set the minimum and maximum number of nodes.");
        var limits = new Argument<string>("limits") { Description = "MIN..MAX, such as 6..12, or reset to use the settings again" };
        command.Add(limits);
        return WithRequest(terminal, command, parsed => (HttpMethod.Post, parsed.GetRequiredValue(limits).Split("..") switch
        {
            ["reset"] => "/cluster/autoscale:reset",
            [var least, var most] => $"/cluster/autoscale:limit?least={Uri.EscapeDataString(least)}&most={Uri.EscapeDataString(most)}",
            _ => throw CliException.Usage($"'{parsed.GetRequiredValue(limits)}' is not a range MIN..MAX, such as 6..12, or 'reset'."),
        }), "The autoscaler's limits have changed. Run `akkakv status` to see them and what it does next.");
    }

    private static Command Recover(Terminal terminal)
    {
        var command = new Command(
            "recover",
            "Recover after permanently losing a majority. Writes stored only on the lost members are gone. If those members are still "
            + "running, the cluster splits in two. This cannot be undone.");
        var lost = new Option<string[]>("--lost")
        {
            Description = "A lost member; repeatable",
            HelpName = "NODE",
            AllowMultipleArgumentsPerToken = true,
        };
        var restored = new Option<bool>("--restored") { Description = "The whole cluster was restored from a backup" };
        command.Add(lost);
        command.Add(restored);
        return WithRequest(
            terminal, command, parsed => (HttpMethod.Post, $"/cluster/recover?{QueryOf(parsed)}"), AffectedKeysCommand.AfterRecovery);

        string QueryOf(ParseResult parsed) => parsed.GetValue(restored)
            ? "restored=true"
            : $"lost={string.Join(',', (parsed.GetValue(lost) ?? []).Select(Uri.EscapeDataString))}";
    }

    /// <summary>Changes are staged on a single node: the first server that accepts the request.</summary>
    private static Command Staging(Terminal terminal, Command command, Func<ParseResult, string> target) =>
        WithPlan(terminal, command, parsed => (HttpMethod.Post, target(parsed)), PlanView.PrintChanges);

    private static Command WithPlan(
        Terminal terminal, Command command, Func<ParseResult, (HttpMethod, string)> request, Action<PlanResponse, IAnsiConsole> print) =>
        Define(terminal, command, request, (response, console) =>
        {
            var plan = AdminQuery.Read<PlanResponse>(response);
            print(plan, console);
            return PlanView.NextSteps(plan);
        });

    private static Command WithRequest(
        Terminal terminal, Command command, Func<ParseResult, (HttpMethod, string)> request, string? nextStep = null) =>
        Define(terminal, command, request, (response, console) =>
        {
            FieldsView.Print(AdminQuery.Read<JsonElement>(response), console);
            return nextStep is null ? [] : [nextStep];
        });

    /// <summary>Defines a command that sends one request. The function that prints the response returns the next steps.</summary>
    private static Command Define(
        Terminal terminal,
        Command command,
        Func<ParseResult, (HttpMethod Method, string Target)> request,
        Func<KvResponse, IAnsiConsole, IEnumerable<string>> print)
    {
        var client = new ClientOptions(command, TimeSpan.FromSeconds(30), "How long to wait for the server");
        command.TakesNodes(client, terminal);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var (method, target) = request(parsed);
            var response = await connection.TryEachServerAsync(
                new KvRequest { Method = method, Target = target, AttemptLimit = TimeSpan.FromSeconds(30) },
                client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess) throw AdminQuery.Refusal(response);
            client.Show(parsed, terminal, response, console =>
            {
                foreach (var step in print(response, console))
                    terminal.Error.WriteLine(new CommandText(terminal.Program, parsed).Complete(step));
            });
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static Command MoveControl(Terminal terminal, string name, string description) => Define(
        terminal, new Command(name, description), _ => (HttpMethod.Post, $"/cluster/moves:{name}"), (response, console) =>
        {
            MovesCommand.Print(response, console);
            return [];
        });
}
