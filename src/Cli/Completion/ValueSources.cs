using System.CommandLine;
using System.CommandLine.Completions;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Gives arguments and options the values that complete them.</summary>
internal static class ValueSources
{
    /// <summary>A shell waits for the answer while somebody types.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    /// <summary>Completes the names of nodes: of those that wait outside where one is to join, else of the members.</summary>
    /// <param name="command">A command whose arguments <c>node</c> and <c>with</c> name nodes.</param>
    /// <param name="client">Its options, which name the cluster.</param>
    /// <param name="terminal">The environment, which does so too.</param>
    public static void TakesNodes(this Command command, ClientOptions client, Terminal terminal)
    {
        foreach (var argument in command.Arguments.Where(argument => argument.Name is "node" or "with"))
        {
            var isWaiting = command.Name == "join" || argument.Name == "with";
            argument.CompletionSources.Add(context => NodesAsync(client, terminal, context.ParseResult, isWaiting).GetAwaiter().GetResult());
        }
    }

    /// <summary>Completes the keys of settings.</summary>
    /// <param name="sources">The sources of an argument or option.</param>
    /// <param name="end">What follows the key.</param>
    public static void AddSettings(this List<Func<CompletionContext, IEnumerable<CompletionItem>>> sources, string end = "") =>
        sources.Add(_ => NodeSettings.FromHocon("akkakv.node.name = n1").Effective().Select(setting => new CompletionItem(setting.Key + end)));

    private static async Task<IEnumerable<CompletionItem>> NodesAsync(ClientOptions client, Terminal terminal, ParseResult parsed, bool isWaiting)
    {
        try
        {
            using var connection = client.Connect(parsed, terminal);
            var answer = await connection.AskEachOnceAsync(KvRequest.Admin("plan"), Patience, terminal.Stop.Token);
            if (!answer.IsSuccess) return [];
            var ring = AdminQuery.Read<RingPlanAnswer>(answer);
            return (isWaiting ? ring.Waiting : ring.Members.Select(member => member.Name)).Select(name => new CompletionItem(name));
        }
        catch (CliException)
        {
            // Nobody is to read about a missing node while a command is typed.
            return [];
        }
    }
}
