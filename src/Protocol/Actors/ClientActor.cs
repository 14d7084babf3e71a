using Akka.Actor;
using Akka.Event;
using AkkaKv.Hosting;
using Sequencer = AkkaKv.Protocol.KeySequencer<(Akka.Actor.IActorRef Sender, AkkaKv.Protocol.Token Key), AkkaKv.Protocol.ActorRequest>;

namespace AkkaKv.Protocol;

/// <summary>Runs the requests of other actors through a client. One sender's requests for one key run in order.</summary>
/// <remarks>
/// <code>
/// any ActorRequest   runs now, waits for its keys, or is rejected   -> the response, to its sender
/// Finished           starts the requests that have waited for it
/// IWatchCommand      outside a node                                 -> SubscriptionsActor
/// </code>
/// <para>A request's timeout begins when it starts, so a long burst for one key succeeds. During an outage, each request of that burst
/// would use its whole timeout in turn. A transient failure therefore also rejects the successors that have waited for longer than their
/// own timeout. Keys are compared by token: a collision only orders two more requests.</para>
/// </remarks>
internal sealed class ClientActor : ReceiveActor
{
    private const int WaitingLimit = 50_000;
    private const long WaitingLimitBytes = 64 * 1024 * 1024;

    private static readonly Overloaded Full = new(TimeSpan.FromMilliseconds(100))
    {
        ClientMessage = "Too many requests are waiting for earlier requests for the same key. Wait for replies before sending more.",
    };

    private static readonly Overloaded Overdue = new(TimeSpan.FromMilliseconds(100))
    {
        ClientMessage = "The request was not sent: it waited for longer than its timeout behind a request that failed. Send it again.",
    };

    private static readonly NotReady Stopped = new("the client actor has stopped")
    {
        ClientMessage = "The request was not sent, because the client actor has stopped. Send it again once the actor is running.",
    };

    private readonly AkkaKvOptions _options;
    private readonly Func<ActorRequest, IAkkaKvClient> _clientOf;
    private readonly Sequencer _order = new(WaitingLimit, WaitingLimitBytes);
    private readonly Queue<Sequencer.Entry> _ready = new();

    /// <summary>The sender of all responses: the actor to which applications send their requests.</summary>
    private readonly IActorRef _responder;

    public ClientActor(IAkkaKvClient client)
        : this(client.Options, _ => client, Context.Self) =>
        Receive<IWatchCommand>(Context.ActorOf(SubscriptionsActor.Props(client), "watches").Forward);

    public ClientActor(AkkaKvOptions options, Func<ActorRequest, IAkkaKvClient> clientOf, IActorRef responder)
    {
        _options = options;
        _clientOf = clientOf;
        _responder = responder;
        Receive<object>(Accept, ActorRequest.IsRequest);
        Receive<Finished>(OnFinished);
    }

    private sealed record Finished(Sequencer Order, Sequencer.Entry Entry, bool HasFailed)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    public static Props Props(IAkkaKvClient client) =>
        Akka.Actor.Props.Create(() => new ClientActor(client)).WithDeploy(Deploy.Local);

    /// <summary>The actor behind a node's router, which forwards requests to it and handles watches itself.</summary>
    public static Props Props(AkkaKvOptions options, Func<ActorRequest, IAkkaKvClient> clientOf, IActorRef router) =>
        Akka.Actor.Props.Create(() => new ClientActor(options, clientOf, router)).WithDeploy(Deploy.Local);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var request in _order.Waiting) Reject(request, Stopped);
    }

    private void Accept(object message)
    {
        var request = new ActorRequest(message, Sender, _options.TimeProvider.GetTimestamp());
        if (request.Validate() is { } invalid)
        {
            Reject(request, invalid);
            return;
        }

        var entry = _order.TryAdd(request, [.. request.Keys.Select(key => (request.Sender, Token.Of(key.Span)))], request.Bytes);
        if (entry is null) Reject(request, Full);
        else if (entry.CanRun) _ = RunAsync(entry, Self);
    }

    /// <summary>Responds outside the actor, so that a running request gets its response even if the actor stops.</summary>
    private async Task RunAsync(Sequencer.Entry entry, IActorRef self)
    {
        var response = await entry.Request.RunAsync(_clientOf(entry.Request)).ConfigureAwait(false);
        try
        {
            Respond(entry.Request, response);
        }
        finally
        {
            self.Tell(new Finished(_order, entry, IsTransientFailure(response)), self);
        }
    }

    private void OnFinished(Finished finished)
    {
        // The request may have started before this actor restarted.
        if (finished.Order != _order) return;
        _order.Complete(finished.Entry, _ready);
        while (_ready.TryDequeue(out var next))
        {
            if (finished.HasFailed && IsOverdue(next.Request))
            {
                Reject(next.Request, Overdue);
                _order.Complete(next, _ready);
            }
            else
            {
                _ = RunAsync(next, Self);
            }
        }
    }

    private bool IsOverdue(ActorRequest request) =>
        _options.TimeProvider.GetElapsedTime(request.ArrivedAt) >= (request.Timeout ?? _options.Timeout);

    private void Reject(ActorRequest request, RequestFailure failure) => Respond(request, request.ResponseOf(failure));

    private void Respond(ActorRequest request, object response) =>
        request.Sender.Tell(TypedAsk.Adapt(response, request.Sender), _responder);

    private static bool IsTransientFailure(object response) => response switch
    {
        CorrelatedReply correlated => IsTransientFailure(correlated.Reply),
        MultiReply several => several.Replies.Any(IsTransientFailure),
        _ => response is RequestFailure { IsTransient: true },
    };
}
