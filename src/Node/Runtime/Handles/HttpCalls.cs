using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The requests that an HTTP loop has read in one iteration, as one message to the router. If they were sent one at a time, the first would
/// wake the router's thread, and the requests would not share frames and log batches.
/// </summary>
internal sealed class HttpCalls : INoSerializationVerificationNeeded
{
    /// <summary>The batch that this thread's loop sends at the end of its current iteration.</summary>
    [ThreadStatic]
    private static HttpCalls? _open;

    private readonly IActorRef _router;

    private HttpCalls(IActorRef router) => _router = router;

    /// <summary>The requests, each with the recipient of its reply.</summary>
    public List<(ClientRequest Request, HttpCall Call)> Items { get; } = [];

    /// <summary>Adds a request to the current batch of the calling thread's loop.</summary>
    public static void Add(EventLoop loop, IActorRef router, ClientRequest request, HttpCall call)
    {
        if (_open is null || !ReferenceEquals(_open._router, router))
            loop.Post(LoopStage.Send, static batch => Send((HttpCalls)batch), _open = new HttpCalls(router));
        _open.Items.Add((request, call));
    }

    private static void Send(HttpCalls batch)
    {
        if (_open == batch) _open = null;
        batch._router.Tell(batch, ActorRefs.NoSender);
    }
}
