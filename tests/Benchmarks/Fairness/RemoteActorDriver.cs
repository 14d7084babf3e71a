using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>An actor system that asks the nodes' routers over Akka.Remote.</summary>
internal sealed class RemoteActorDriver(ActorSystem system, IActorRef[] routers) : IClusterDriver
{
    public int? Connections => null;

    /// <param name="access">The nodes.</param>
    /// <param name="host">A loopback address. Actors have no login, so nodes tell them apart by it.</param>
    public static async Task<IClusterDriver> ConnectAsync(ClusterAccess access, string host)
    {
        var serializer = SerializerRegistration.ConfigFor<ProtocolSerializer>("akkakv", [typeof(IProtocolMessage)]);
        var system = ActorSystem.Create("client", serializer.WithFallback($$"""
            akka { actor.provider = remote, loglevel = OFF, stdout-loglevel = OFF }
            akka.remote.dot-netty.tcp { hostname = {{host}}, port = 0 }
            """));
        var routers = access.Nodes.Select(node => system.ActorSelection($"akka.tcp://akkakv@{node.Contact}/user/kv").ResolveOne(ServerGroup.StartLimit));
        return new RemoteActorDriver(system, await Task.WhenAll(routers));
    }

    public ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w) =>
        AskAsync(lane, new Put(key, value) { W = Consistency.Of(w) });

    public ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r) => AskAsync(lane, new Get(key) { R = Consistency.Of(r) });

    public ValueTask DisposeAsync() => new(system.Terminate());

    private async ValueTask<Answer> AskAsync(int lane, ClientRequest request)
    {
        try
        {
            return AkkaKvDriver.AnswerOf(await routers[lane % routers.Length].Ask<ClientReply>(request, IClusterDriver.Timeout).ConfigureAwait(false));
        }
        catch (AskTimeoutException)
        {
            return Answer.Failed("Timeout");
        }
    }
}
