using System.CommandLine;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal static class WhoAmICommand
{
    public static Command Create(Terminal terminal) => AdminQuery.Of<IdentityResponse>(
        new Command("whoami", "Show your user and its rights."),
        terminal,
        _ => new KvRequest { Method = HttpMethod.Get, Target = Access.IdentityPath },
        (_, identity, _) =>
        {
            terminal.WriteLine($"Caller:         {identity.User ?? identity.Kind}");
            terminal.WriteLine($"Keys:           {GrantText.Of(identity.Grants)}");
            terminal.WriteLine($"Cluster:        {identity.Cluster}");
            terminal.WriteLine($"Access control: {identity.Mode}");
        });
}
