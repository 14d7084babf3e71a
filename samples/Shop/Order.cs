using Akka.Actor;
using Akka.Persistence;

namespace Shop;

internal interface IOrderMessage
{
    string Id { get; }
}

internal sealed record PlaceOrder(string Id, string[] Items) : IOrderMessage;

internal sealed record GetOrder(string Id) : IOrderMessage;

/// <summary>The order's event, and the response to both messages. It has no items if the order has not been placed.</summary>
internal sealed record OrderPlaced(string[] Items);

/// <summary>One order. It runs on one shop server at a time and persists its event in AkkaKv.</summary>
internal sealed class Order : ReceivePersistentActor
{
    public const string Tag = "order";

    private OrderPlaced _placed = new([]);

    public Order(string id)
    {
        PersistenceId = $"order-{id}";
        Recover<OrderPlaced>(placed => _placed = placed);
        Command<GetOrder>(_ => Sender.Tell(_placed));
        Command<PlaceOrder>(order =>
        {
            if (_placed.Items.Length > 0)
            {
                Sender.Tell(_placed);
                return;
            }

            Persist(new OrderPlaced(order.Items), placed => Sender.Tell(_placed = placed));
        });
    }

    public override string PersistenceId { get; }
}
