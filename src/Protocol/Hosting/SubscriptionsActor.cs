using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>Runs the watches of other actors through a client.</summary>
/// <remarks>
/// <code>
/// WatchKeys       starts or replaces a watch of the sender   -> WatchUpdate
/// ContinueWatch   the sender has processed an update         -> the next WatchUpdate
/// CancelWatch     ends a watch
/// Terminated      ends all watches of a subscriber
/// </code>
/// <para>A watch has at most one unacknowledged update, so a slow subscriber's mailbox does not grow. Updates pass through this
/// actor, so that one from a replaced watch cannot follow one from its replacement.</para>
/// </remarks>
internal sealed class SubscriptionsActor : ReceiveActor
{
    private readonly IAkkaKvClient _client;
    private readonly Dictionary<IActorRef, Dictionary<string, Subscription>> _subscribers = [];

    public SubscriptionsActor(IAkkaKvClient client)
    {
        _client = client;
        Receive<WatchKeys>(Start, _ => !Sender.IsNobody() && !Sender.Equals(Context.System.DeadLetters));
        Receive<ContinueWatch>(next => Find(Sender, next.Id)?.Continue());
        Receive<CancelWatch>(cancel => End(Sender, cancel.Id));
        Receive<Next>(OnNext);
        Receive<Terminated>(terminated =>
        {
            if (!_subscribers.Remove(terminated.ActorRef, out var subscriptions)) return;
            foreach (var subscription in subscriptions.Values) subscription.Dispose();
        });
    }

    private sealed record Next(IActorRef Subscriber, Subscription Subscription, WatchUpdate Update)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    public static Props Props(IAkkaKvClient client) =>
        Akka.Actor.Props.Create(() => new SubscriptionsActor(client)).WithDeploy(Deploy.Local);

    /// <inheritdoc/>
    protected override void PostStop()
    {
        foreach (var (subscriber, subscriptions) in _subscribers)
        {
            foreach (var (id, subscription) in subscriptions)
            {
                subscription.Dispose();
                subscriber.Tell(new WatchUpdate(id, new NotReady("its actor system is stopping")));
            }
        }
    }

    private void Start(WatchKeys request)
    {
        End(Sender, request.Id);
        if (!_subscribers.TryGetValue(Sender, out var subscriptions)) _subscribers.Add(Context.Watch(Sender), subscriptions = []);
        var subscription = subscriptions[request.Id] = new Subscription();
        _ = RunAsync(request, subscription, Sender, Self);
    }

    private async Task RunAsync(WatchKeys request, Subscription subscription, IActorRef subscriber, IActorRef self)
    {
        RequestFailure failure = new NotReady("the watch has ended");
        try
        {
            await foreach (var batch in _client.WatchAsync(request, subscription.Ended).ConfigureAwait(false))
            {
                var acknowledged = subscription.WhenContinuedAsync();
                Deliver(batch);
                await acknowledged.ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            failure = (e as AkkaKvException)?.Failure ?? new BadRequest($"The client failed: {e.Message}");
        }

        Deliver(failure);

        void Deliver(ClientReply reply) => self.Tell(new Next(subscriber, subscription, new WatchUpdate(request.Id, reply)));
    }

    private void OnNext(Next next)
    {
        if (Find(next.Subscriber, next.Update.Id) != next.Subscription) return;
        if (next.Update.Reply is RequestFailure) End(next.Subscriber, next.Update.Id);
        next.Subscriber.Tell(next.Update, Self);
    }

    private Subscription? Find(IActorRef subscriber, string id) => _subscribers.GetValueOrDefault(subscriber)?.GetValueOrDefault(id);

    private void End(IActorRef subscriber, string id)
    {
        if (!_subscribers.TryGetValue(subscriber, out var subscriptions) || !subscriptions.Remove(id, out var subscription)) return;
        subscription.Dispose();
        if (subscriptions.Count == 0) _subscribers.Remove(Context.Unwatch(subscriber));
    }

    /// <summary>The signals from the actor to the task that runs a watch.</summary>
    private sealed class Subscription : IDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private volatile TaskCompletionSource? _continued;

        public Subscription() => Ended = _end.Token;

        public CancellationToken Ended { get; }

        public Task WhenContinuedAsync() =>
            (_continued = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task.WaitAsync(Ended);

        public void Continue() => _continued?.TrySetResult();

        public void Dispose()
        {
            _end.Cancel();
            _end.Dispose();
        }
    }
}
