using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class PubSubTests(RedisCluster redis)
{
    [Fact]
    public async Task Confirmed_subscription_should_receive_the_next_message_from_any_node()
    {
        using var subscriber = await redis.ConnectAsync(0);
        using var publisher = await redis.ConnectAsync(1);
        for (var round = 0; round < 50; round++)
        {
            var channel = $"fresh:{round}";
            await subscriber.CallAsync("SUBSCRIBE", channel);
            Assert.Equal("Integer 1", await publisher.TextAsync("PUBLISH", channel, "first"));
            Assert.Equal($"Array [Bulk message, Bulk {channel}, Bulk first]", await subscriber.TextAsync("UNSUBSCRIBE"));
            Assert.Equal($"Array [Bulk unsubscribe, Bulk {channel}, Integer 0]", (await subscriber.ReadAsync()).ToString());
            Assert.Equal("Integer 0", await publisher.TextAsync("PUBLISH", channel, "second"));
        }
    }

    [Fact]
    public async Task Pipelined_messages_of_any_size_should_arrive_in_order_on_every_node()
    {
        const int Count = 3_000;
        var subscribers = await Task.WhenAll(Enumerable.Range(0, 3).Select(redis.ConnectAsync));
        foreach (var subscriber in subscribers) await subscriber.CallAsync("SUBSCRIBE", "ordered");
        using var publisher = await redis.ConnectAsync(1);

        // Lanes let small messages overtake large ones.
        static byte[] Payload(int i) => [.. BitConverter.GetBytes(i), .. new byte[i == 7 ? (1 << 20) - 4 : i % 100 == 0 ? 70_000 : 0]];
        var sent = publisher.SendRawAsync([.. Enumerable.Range(0, Count).SelectMany(i => RespClient.Encode("PUBLISH", "ordered", Payload(i)))]);

        Assert.All(await publisher.ReadAsync(Count), reply => Assert.Equal("Integer 3", reply.ToString()));
        await sent;
        foreach (var subscriber in subscribers)
        {
            Assert.All(await subscriber.ReadAsync(Count), (message, i) => Assert.True(message.Items[2].Bytes.Span.SequenceEqual(Payload(i))));
            subscriber.Dispose();
        }
    }

    [Fact]
    public async Task Message_should_never_precede_its_confirmation_or_follow_its_cancellation()
    {
        using var publisher = await redis.ConnectAsync(0);
        using var subscriber = await redis.ConnectAsync(2);
        using var stop = new CancellationTokenSource();
        var publishing = Task.Run(async () =>
        {
            var receivers = 0L;
            while (!stop.IsCancellationRequested) receivers += (await publisher.CallAsync("PUBLISH", "busy", "x")).Number;
            return receivers;
        });

        var received = 0;
        for (var round = 0; round < 100; round++)
        {
            Assert.StartsWith("Array [Bulk subscribe", await subscriber.TextAsync("SUBSCRIBE", "busy"));
            if (round % 2 == 0) received += (await subscriber.ReadAsync(1)).Length;
            await subscriber.SendAsync("UNSUBSCRIBE", "busy");
            while ((await subscriber.ReadAsync()).Items[0].ToString() == "Bulk message") received++;
        }

        await stop.CancelAsync();
        Assert.Equal(received, await publishing);
        Assert.Equal("Status PONG", await subscriber.TextAsync("PING"));
    }

    [Fact]
    public async Task Pipelined_message_should_follow_the_earlier_writes_of_its_connection()
    {
        const int Count = 50;
        using var writer = await redis.ConnectAsync(0);
        using var subscriber = await redis.ConnectAsync(1);
        using var reader = await redis.ConnectAsync(2);
        await subscriber.CallAsync("SUBSCRIBE", "written");

        await writer.SendRawAsync(string.Concat(Enumerable.Range(0, Count).Select(i => $"SET written:{i} v\r\nPUBLISH written {i}\r\n")));

        for (var i = 0; i < Count; i++)
        {
            Assert.Equal(i, int.Parse((await subscriber.ReadAsync()).Items[2].Bytes.Span, CultureInfo.InvariantCulture));
            Assert.Equal("Bulk v", await reader.TextAsync("GET", $"written:{i}"));
        }
    }

    [Fact]
    public async Task Transaction_should_publish_after_its_commit_and_its_reply()
    {
        using var client = await redis.ConnectAsync(0);
        using var other = await redis.ConnectAsync(1);
        await client.CallAsync("HELLO", 3);
        await client.CallAsync("SUBSCRIBE", "committed");

        await client.SendRawAsync("WATCH committed\r\nMULTI\r\nSET committed 1\r\nPUBLISH committed aborted\r\n");
        await client.ReadAsync(4);
        await other.CallAsync("SET", "committed", 2);
        Assert.Equal("Null", await client.TextAsync("EXEC"));

        await client.SendRawAsync("MULTI\r\nPUBLISH committed a\r\nINCR committed\r\nPUBLISH committed b\r\nEXEC\r\n");
        Assert.Equal(
            ["Array [Integer 1, Integer 3, Integer 1]", "Push [Bulk message, Bulk committed, Bulk a]", "Push [Bulk message, Bulk committed, Bulk b]"],
            (await client.ReadAsync(7))[4..].Select(reply => reply.ToString()));
    }

    [Fact]
    public async Task Pipelined_transactions_should_publish_once_and_in_order()
    {
        using var client = await redis.ConnectAsync(0);
        using var subscriber = await redis.ConnectAsync(1);
        await subscriber.CallAsync("SUBSCRIBE", "batched");
        var numbers = Enumerable.Range(1, 50).ToList();

        var transactions = numbers.Select(number => $"MULTI\r\nINCR batched\r\nPUBLISH batched {number}\r\nEXEC\r\nSELECT 0\r\n");
        await client.SendRawAsync($"{string.Concat(transactions)}PUBLISH batched 51\r\n");

        var results = (await client.ReadAsync(5 * numbers.Count)).Chunk(5).Select(replies => replies[3].ToString());
        Assert.Equal(numbers.Select(number => $"Array [Integer {number}, Integer 1]"), results);
        var messages = (await subscriber.ReadAsync(51)).Select(message => message.Items[2].ToString());
        Assert.Equal(numbers.Append(51).Select(number => $"Bulk {number}"), messages);
    }

    [Fact]
    public async Task Subscriptions_should_end_with_their_connection()
    {
        using var other = await redis.ConnectAsync(1);
        using (var subscriber = await redis.ConnectAsync(0))
        {
            await subscriber.CallAsync("SUBSCRIBE", "leaving");
            Assert.Equal("Array [Bulk leaving]", await other.TextAsync("PUBSUB", "CHANNELS", "leav*"));
        }

        await Eventually.HoldsAsync(async () => await other.TextAsync("PUBSUB", "CHANNELS", "leav*") == "Array []", "the channel is gone");
    }

    [Fact]
    public async Task Input_past_a_limit_should_be_rejected_without_any_effect()
    {
        using var client = await redis.ConnectAsync();
        var tooLong = new string('c', 1025);
        var expensive = Enumerable.Range(0, 5).Select(i => $"*{new string('a', 1000)}{i}");

        Assert.Contains("at most 1024 bytes", await client.TextAsync("SUBSCRIBE", "short", tooLong));
        Assert.Contains("at most 1024 bytes", await client.TextAsync("PUBLISH", tooLong, "x"));
        Assert.EndsWith("the limit is 1048576 bytes.", await client.TextAsync("PUBLISH", "short", new byte[(1 << 20) + 1]));
        Assert.Contains("too expensive", await client.TextAsync(["PSUBSCRIBE", .. expensive]));
        Assert.Equal("Array [Bulk subscribe, Bulk only, Integer 1]", await client.TextAsync("SUBSCRIBE", "only"));
    }

    [Fact]
    public async Task Broker_should_skip_overtaken_batches()
    {
        using var subscriber = await redis.ConnectAsync(1);
        await subscriber.CallAsync("SUBSCRIBE", "late");
        var (link, target) = (redis.Cluster[0].Running.Parts.Redis, redis.Cluster[1].Running.Parts.Context.Self);
        Task<ReplicaReply> SendAsync(ulong sequence, string text) => link.AskAsync(target, new ChannelPublish(
            Stream: 7, sequence, [new ChannelMessage("late"u8.ToArray(), Encoding.UTF8.GetBytes(text))]));

        Assert.Equal(1, Assert.IsType<ChannelCounts>(await SendAsync(2, "first")).Counts.Single());
        Assert.IsType<ReplicaRefusal>(await SendAsync(1, "overtaken"));
        await SendAsync(3, "delivered");
        Assert.Equal(["Bulk first", "Bulk delivered"], (await subscriber.ReadAsync(2)).Select(message => message.Items[2].ToString()));
    }
}
