using System.CommandLine;
using System.CommandLine.Completions;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Provides completion values for arguments and options.</summary>
internal static class ValueSources
{
    /// <summary>Kept short, because the shell blocks while the user is typing.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Completes node names: waiting nodes for an argument that adds a node, otherwise members.</summary>
    /// <param name="command">A command whose <c>node</c> and <c>with</c> arguments are node names.</param>
    /// <param name="client">The command's connection options.</param>
    /// <param name="terminal">Provides connection settings from the environment.</param>
    public static void TakesNodes(this Command command, ClientOptions client, Terminal terminal)
    {
        foreach (var argument in command.Arguments.Where(argument => argument.Name is "node" or "with"))
        {
            var isWaiting = command.Name == "join" || argument.Name == "with";
            argument.CompletionSources.Add(context =>
                NodesAsync(client, terminal, context.ParseResult, isWaiting).GetAwaiter().GetResult());
        }
    }

    /// <summary>Completes setting names.</summary>
    /// <param name="sources">The sources of an argument or option.</param>
    /// <param name="end">The suffix to append to each name.</param>
    public static void AddSettings(this List<Func<CompletionContext, IEnumerable<CompletionItem>>> sources, string end = "") =>
        sources.Add(_ =>
            NodeSettings.FromHocon("akkakv.node.name = n1").Effective().Select(setting => new CompletionItem(setting.Key + end)));

    private static async Task<IEnumerable<CompletionItem>> NodesAsync(
        ClientOptions client, Terminal terminal, ParseResult parsed, bool isWaiting)
    {
        try
        {
            using var connection = client.Connect(parsed, terminal);
            var response = await connection.TryEachServerAsync(KvRequest.Admin("plan"), Timeout, terminal.Stop.Token);
            if (!response.IsSuccess) return [];
            var ring = AdminQuery.Read<PlanResponse>(response);
            return (isWaiting ? ring.Waiting : ring.Members.Select(member => member.Name)).Select(name => new CompletionItem(name));
        }
        catch (CliException)
        {
            // Do not print connection errors while the user is typing.
            return [];
        }
    }
}
