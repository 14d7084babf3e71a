using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class BrokerTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Subscription_that_ends_during_a_delivery_should_not_get_the_message(bool isPattern, bool isOnOtherLoop)
    {
        using var brokerLoop = new EventLoop("broker");
        using var otherLoop = new EventLoop("subscribers");
        var loop = isOnOtherLoop ? otherLoop : brokerLoop;
        var (table, pushes) = (new SubscriptionTable(MemoryAccount.Standalone(1 << 20)), new List<string>());
        var (kind, name) = (isPattern ? SubscriptionKind.Pattern : SubscriptionKind.Channel, "news"u8.ToArray());
        var leaving = Subscriber(loop, () => pushes.Add("leaving"));
        var first = Subscriber(loop, () => loop.Post(_ => table.Remove(leaving, kind, name), this));
        foreach (var subscriber in new[] { first, leaving, Subscriber(loop, () => pushes.Add("last")) }) table.Add(subscriber, kind, name);
        table.Add(leaving, kind, "other"u8.ToArray());

        // The message is so large that the broker yields the loop after each subscriber.
        var publish = new ChannelPublish(Stream: 1, Sequence: 1, [new ChannelMessage(name, new byte[8 << 20])]);
        var reply = await new Broker(brokerLoop, table, new ChannelRights(default)).HandleAsync(publish).WaitAsync(Eventually.Limit);

        Assert.Equal(2, Assert.IsType<ChannelCounts>(reply).Counts.Single());
        Assert.Equal(["last"], pushes);
    }

    private static Subscriber Subscriber(EventLoop loop, Action onPush) => new(new RedisSession(null!, new Connection(onPush)) { Loop = loop });

    private sealed class Connection(Action onPush) : IRedisConnection
    {
        public RequestFailure? CheckKey(ReadOnlySpan<byte> key, AccessRight right) => throw new NotSupportedException();

        public RequestFailure? Check(IProtocolMessage request) => throw new NotSupportedException();

        public bool MayRead(ReadOnlySpan<byte> key) => true;

        public void Push(RespValue message) => onPush();

        public void Close(RespValue? error = null) => throw new NotSupportedException();
    }
}
