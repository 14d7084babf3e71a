using System.Collections.Immutable;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The routers of one actor system, one for each event loop.</summary>
/// <param name="byLoop">The router of each loop.</param>
/// <param name="stores">The number of the node's stores.</param>
internal sealed class Routers(ImmutableArray<IActorRef> byLoop, int stores)
{
    /// <summary><c>/user/kv</c>, the only router that splits multi-key requests.</summary>
    public IActorRef First => byLoop[0];

    public IActorRef OnLoop(int loop) => byLoop[loop];

    /// <summary>The router on the loop of a request's key, beside that key's coordinator and store.</summary>
    public IActorRef Of(IProtocolMessage request) =>
        byLoop.Length > 1 && Routing.TokenOf(request) is { } token ? byLoop[StoreIndex.LoopOf(token, stores, byLoop.Length)] : First;
}
