using System.CommandLine;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv cluster disconnect</c>: closes a client's connection.</summary>
internal static class DisconnectCommand
{
    public static Command Create(Terminal terminal)
    {
        var id = new Argument<string>("ID") { Description = "A connection that `akkakv top` shows, such as n1/17" };
        var command = new Command("disconnect", "Close a client's connection. Its requests in flight may still take effect.") { id };
        return AdminQuery.Of<DisconnectResponse>(
            command, terminal,
            parsed => new KvRequest
            {
                Method = HttpMethod.Post,
                Target = $"/cluster/clients:disconnect?id={KvRequest.PercentEncode(Encoding.UTF8.GetBytes(parsed.GetRequiredValue(id)))}",
            },
            (_, closed, _) => terminal.WriteLine($"Closed {closed.Id}. Most clients reconnect; `akkakv user limit` slows them down."));
    }
}
