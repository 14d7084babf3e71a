using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using AkkaKv;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

record Cart(ImmutableSortedSet<string> Items) : IMergeable<Cart>
{
    public Cart Merge(Cart other) => new(Items.Union(other.Items));
}

record AddItem(string Key, string Item) : UpdateValue<Cart>(Key)
{
    public override Cart Apply(Cart? current) => new((current?.Items ?? []).Add(Item));
}

sealed class CartActor : ReceiveActor
{
    public CartActor(IRequiredActor<AkkaKvActor> kv)
    {
        Context.GetLogger().Info("Serving a cart");
        ReceiveAsync<ValueRequest>(async request =>
        {
            var reply = await kv.ActorRef.Ask(request);
            if (reply is RequestTimeout { Retry: { } retry } && await kv.ActorRef.Ask(retry) is Written written) reply = written;
            Sender.Tell(reply);
        });
    }
}
