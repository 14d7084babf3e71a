using System.Collections.Immutable;
using System.Diagnostics;
using System.Text;
using Akka.Actor;
using AkkaKv.Hosting;

namespace AkkaKv.Protocol;

/// <summary>A request from an actor, in any of its message forms.</summary>
internal sealed class ActorRequest
{
    private readonly ActivityContext _parent;

    /// <summary>If the request is valid, an <see cref="IClientRequest"/> or a <see cref="ValueRequest"/>.</summary>
    private readonly object? _body;

    public ActorRequest(object message, IActorRef sender, long arrivedAt)
    {
        var traced = message as TracedRequest;
        Message = traced?.Request ?? message;
        Sender = sender;
        ArrivedAt = arrivedAt;
        _parent = traced?.Parent ?? default;
        _body = Message is CorrelatedRequest correlated ? correlated.Request : Message;
    }

    /// <summary>The message without its trace.</summary>
    public object Message { get; }

    public IActorRef Sender { get; }

    /// <summary>A timestamp of the client's <see cref="TimeProvider"/>.</summary>
    public long ArrivedAt { get; }

    public TimeSpan? Timeout => (_body as IClientRequest)?.Timeout ?? (_body as ValueRequest)?.Timeout;

    /// <summary>The keys, with duplicates. A listing has none.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Keys => _body switch
    {
        ClientRequest one => [one.Key],
        ValueRequest typed => [Encoding.UTF8.GetBytes(typed.Key)],
        MultiRequest several => several.Requests.Select(entry => entry.Key),
        Transact transaction => transaction.Keys,
        _ => [],
    };

    /// <summary>The approximate size. That of a typed value is unknown until it is encoded.</summary>
    public long Bytes => _body switch
    {
        ClientRequest one => MultiRequest.BytesOf(one),
        MultiRequest several => several.Requests.Sum(MultiRequest.BytesOf),
        Transact transaction => transaction.Operations.Sum(MultiRequest.BytesOf)
            + transaction.Conditions.Sum(condition => (long)MultiRequest.EntryBytes + condition.Key.Length),
        _ => MultiRequest.EntryBytes,
    };

    public static bool IsRequest(object message) => message is IClientRequest or ValueRequest or CorrelatedRequest or TracedRequest;

    /// <summary>A local actor can send anything, and must not restart the actor that serves all others.</summary>
    public BadRequest? Validate() => _body switch
    {
        IClientRequest request when !IsComplete(request) =>
            new BadRequest("The request has a default array or a null entry. Use [] for no entries."),
        ValueRequest { Key: null } => new BadRequest("The key is null. Set the request's Key."),
        Declare => new BadRequest("An actor does not accept declarations. Use a client, or akkakv.cluster.declarations."),
        IClientRequest or ValueRequest => null,
        _ => new BadRequest("The message does not contain a request. Wrap a request such as Get, Put or GetValue<T>."),
    };

    /// <summary>The message that reports a failure to the sender.</summary>
    public object ResponseOf(RequestFailure failure) => Wrap(_body switch
    {
        ClientRequest or ValueRequest { Key: not null } => ReplyAnnotations.WithKey(failure, Keys.Single()),
        _ => failure,
    });

    /// <summary>Runs a valid request, and returns the message for its sender. Does not throw.</summary>
    public async Task<object> RunAsync(IAkkaKvClient client)
    {
        ClientTelemetry.ContinueTrace(_parent);
        try
        {
            return _body is ValueRequest typed
                ? await RunTypedAsync(typed, client).ConfigureAwait(false)
                : Wrap(await RetryableSender.SendAsync(client, (IClientRequest)_body!, CancellationToken.None).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            return new Status.Failure(e, Message);
        }
    }

    private async Task<object> RunTypedAsync(ValueRequest request, IAkkaKvClient client)
    {
        try
        {
            // The application's serializer and update must not block the actor, which may be on a node's event loop.
            return await Task.Run(() => request.RunAsync(client)).ConfigureAwait(false);
        }
        catch (AkkaKvTimeoutException e) when (e.Failure is RequestTimeout timeout)
        {
            return ResponseOf(timeout with { Retry = e.Retry });
        }
        catch (AkkaKvException e) when (e.Failure is BadRequest && TypedAsk.Excludes(e.Failure, Sender))
        {
            // Unlike its failure, the exception has the siblings, or the cause of a decoding error.
            return new Status.Failure(e);
        }
        catch (AkkaKvException e)
        {
            return ResponseOf(e.Failure is Overloaded overloaded ? overloaded with { ClientMessage = e.Detail } : e.Failure);
        }
    }

    private object Wrap(ClientReply reply) =>
        Message is CorrelatedRequest correlated ? new CorrelatedReply(correlated.Request, reply, correlated.CorrelationId) : reply;

    private static bool IsComplete(IClientRequest request) => request switch
    {
        MultiGet reads => IsComplete(reads.Gets),
        MultiPut writes => IsComplete(writes.Writes),
        Transact transaction => IsComplete(transaction.Conditions) && IsComplete(transaction.Operations),
        _ => true,
    };

    private static bool IsComplete<T>(ImmutableArray<T> entries) => !entries.IsDefault && entries.All(entry => entry is not null);
}
