using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class SubscriptionTableTests
{
    [Fact]
    public void Connection_should_get_a_quarter_of_the_memory_and_return_it()
    {
        var table = new SubscriptionTable(MemoryAccount.Standalone(4 * 1024));
        var subscribers = Enumerable.Range(0, 6).Select(_ => new Subscriber(null!)).ToList();
        Assert.StartsWith("This connection", table.Validate(subscribers[0], SubscriptionKind.Channel, Names("a", "b", "c", "d")));
        foreach (var subscriber in subscribers.Take(5)) Subscribe(table, subscriber, SubscriptionKind.Channel, "a", "b", "c", "a");

        Assert.StartsWith("This node", table.Validate(subscribers[5], SubscriptionKind.Channel, Names("a")));
        Assert.Null(table.Validate(subscribers[0], SubscriptionKind.Channel, Names("a")));
        subscribers.ForEach(table.RemoveAll);
        Assert.Equal(default, table.Cost);
        Assert.Empty(table.NamesOf(SubscriptionKind.Channel));
    }

    [Fact]
    public void Connection_should_not_keep_the_memory_of_its_former_subscriptions()
    {
        var (table, subscriber) = (new SubscriptionTable(MemoryAccount.Standalone(1 << 30)), new Subscriber(null!));
        string[] names = [.. Enumerable.Range(0, 10_000).Select(number => $"{number}")];
        Subscribe(table, subscriber, SubscriptionKind.Channel, names);

        foreach (var name in Names(names[1..])) table.Remove(subscriber, SubscriptionKind.Channel, name);

        Assert.InRange(subscriber.NamesOf(SubscriptionKind.Channel).Capacity, 1, 16);
    }

    [Fact]
    public void Worst_channel_should_cost_no_more_than_the_limit()
    {
        var table = new SubscriptionTable(MemoryAccount.Standalone(1 << 30));
        var patterns = Enumerable.Range(0, 1000).Select(number => $"*{new string('a', 500)}{number}")
            .TakeWhile(pattern => table.Validate(new Subscriber(null!), SubscriptionKind.Pattern, Names(pattern)) is null);
        foreach (var pattern in patterns) Subscribe(table, new Subscriber(null!), SubscriptionKind.Pattern, pattern);

        var steps = table.Match(new ChannelMessage(Names(new string('a', SubscriptionTable.MaximumNameBytes))[0], default), []);
        Assert.InRange(steps, SubscriptionTable.StepsLimit / 2, SubscriptionTable.StepsLimit);
    }

    [Fact]
    public void Shared_pattern_should_be_charged_to_the_node_once()
    {
        var table = new SubscriptionTable(MemoryAccount.Standalone(1 << 30));
        var subscribers = Enumerable.Range(0, 5_000).Select(_ => new Subscriber(null!)).ToList();
        foreach (var subscriber in subscribers) Subscribe(table, subscriber, SubscriptionKind.Pattern, "user:*:events");

        List<Receiver> receivers = [];
        table.Match(new ChannelMessage("user:7:events"u8.ToArray(), default), receivers);
        Assert.Equal(5_000, receivers.Count);
        subscribers.ForEach(table.RemoveAll);
        Assert.Equal(default, table.Cost);
    }

    private static void Subscribe(SubscriptionTable table, Subscriber subscriber, SubscriptionKind kind, params string[] names)
    {
        Assert.Null(table.Validate(subscriber, kind, Names(names)));
        foreach (var name in Names(names)) table.Add(subscriber, kind, name);
    }

    private static ReadOnlyMemory<byte>[] Names(params string[] names) =>
        [.. names.Select(name => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(name))];
}
