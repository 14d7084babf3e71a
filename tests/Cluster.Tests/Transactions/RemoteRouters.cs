using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Sends each request once, as an actor message, so that the test chooses the node that executes it.</summary>
internal sealed class RemoteRouters(ProcessCluster cluster) : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(6);

    private readonly string[] _contacts = cluster.Contacts;
    private readonly ActorSystem _system = ActorSystem.Create("client", $$"""
        akka { actor.provider = remote, loglevel = OFF, stdout-loglevel = OFF }
        akka.actor.serializers.akkakv = "{{typeof(ProtocolSerializer).AssemblyQualifiedName}}"
        akka.actor.serialization-bindings { "{{typeof(IProtocolMessage).AssemblyQualifiedName}}" = akkakv }
        akka.remote { retry-gate-closed-for = 200ms, dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }
        """);

    public async Task<ClientReply> SendAsync(int node, IClientRequest request)
    {
        try
        {
            return await _system.ActorSelection($"akka.tcp://akkakv@{_contacts[node % _contacts.Length]}/user/kv").Ask<ClientReply>(request, Timeout);
        }
        catch (AskTimeoutException)
        {
            return new RequestTimeout(0, 0);
        }
    }

    /// <summary>Repeats a request until its response is not a transient failure.</summary>
    public async Task<ClientReply> RepeatAsync(IClientRequest request)
    {
        ClientReply? reply = null;
        await Eventually.HoldsAsync(async () => (reply = await SendAsync(0, request)) is not RequestFailure { IsTransient: true }, () => $"a response other than {reply}");
        return reply!;
    }

    public ValueTask DisposeAsync() => new(_system.Terminate());
}
