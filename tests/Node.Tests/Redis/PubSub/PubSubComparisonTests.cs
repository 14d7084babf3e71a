using System.Net;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Sends the same random commands to one Valkey server and to three nodes, and compares everything that the clients read.</summary>
[Collection(RedisCluster.Name)]
[Soak("redis")]
public sealed class PubSubComparisonTests(RedisCluster redis)
{
    private static readonly string[] Channels = ["cmp.a", "cmp.b", "cmp.ab", "cmp.*", "cmp.\r\n\0é"];
    private static readonly string[] Patterns = ["cmp.*", "cmp.?", "cmp.[^a]*", "cmp.\\*", "cmp.a"];

    [ProgramFact(ValkeyProcess.Program)]
    public async Task Cluster_should_reply_like_one_valkey_server()
    {
        await using var valkey = await ValkeyProcess.StartAsync(LoopbackPorts.Reserve());
        var ours = await Task.WhenAll(Enumerable.Range(0, 4).Select(client => redis.ConnectAsync(client % 3)));
        var theirs = await Task.WhenAll(ours.Select(_ => RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, valkey.Port))));
        await Eventually.HoldsAsync(async () => await ours[0].TextAsync("PUBSUB", "NUMPAT") == "Integer 0", "earlier subscribers are gone");
        const int Seed = 33;
        var random = new Random(Seed);
        for (var step = 0; step < 1_000; step++)
        {
            var (client, command) = (random.Next(ours.Length), Next(random));
            var (expected, actual) = (await ExchangeAsync(theirs[client], command), await ExchangeAsync(ours[client], command));
            Assert.True(expected == actual, $"Seed {Seed}, step {step}: {string.Join(' ', command)}\nValkey: {expected}\nAkkaKv: {actual}");
        }

        foreach (var client in ours.Concat(theirs)) client.Dispose();
    }

    private static string[] Next(Random random)
    {
        string[] Some(string[] names, int least, int most) => random.GetItems(names, random.Next(least, most + 1));
        return random.Next(20) switch
        {
            0 => ["SUBSCRIBE", .. Some(Channels, 0, 3)],
            1 => ["PSUBSCRIBE", .. Some(Patterns, 1, 2)],
            2 => ["SSUBSCRIBE", .. Some(Channels, 1, 2)],
            3 => ["UNSUBSCRIBE", .. Some(Channels, 0, 2)],
            4 => ["PUNSUBSCRIBE", .. Some(Patterns, 0, 2)],
            5 => ["SUNSUBSCRIBE", .. Some(Channels, 0, 2)],
            6 or 7 => ["HELLO", "3"],
            8 => random.Next(3) == 0 ? ["RESET"] : ["PING"],
            9 => ["PUBSUB", random.GetItems(["CHANNELS", "shardchannels"], 1)[0], .. Some(Patterns, 1, 2)],
            10 => ["PUBSUB", random.GetItems(["numsub", "SHARDNUMSUB"], 1)[0], .. Some(Channels, 0, 3)],
            11 => ["PUBSUB", random.GetItems(["NUMPAT", "unknown"], 1)[0], .. Some(Channels, 0, 1)],
            12 or 13 => ["SPUBLISH", .. Some(Channels, 1, 1), ""],
            _ => ["PUBLISH", .. Some(Channels, 1, 1), $"{random.Next()}"],
        };
    }

    /// <summary>Returns all replies and messages up to a following PING, apart from the order that Redis leaves open.</summary>
    private static async Task<string> ExchangeAsync(RespClient client, string[] command)
    {
        await client.SendRawAsync([.. RespClient.Encode(command), .. RespClient.Encode("PING", "end")]);
        List<string> received = [];
        RespValue reply;
        while (!IsEnd(reply = await client.ReadAsync())) received.Add(Describe(reply, command));

        // In subscribed mode, Valkey's error also names the subcommand.
        if (command[0] == "PUBSUB" && reply.Kind == RespKind.Array) received[^1] = received[^1][.."Error ERR".Length];

        // One message is delivered once for each matching pattern, in any order.
        for (var start = 0; start < received.Count; start++)
        {
            var count = received.Skip(start).TakeWhile(text => text.Contains("pmessage", StringComparison.Ordinal)).Count();
            received.Sort(start, count, StringComparer.Ordinal);
        }

        return string.Join("; ", received);
    }

    private static bool IsEnd(RespValue reply) => reply.ToString() is "Bulk end" or "Array [Bulk pong, Bulk end]";

    private static string Describe(RespValue reply, string[] command) => (command, reply.Items.ToArray()) switch
    {
        (_, [var kind, _, _, ..]) when kind.Bytes.Span.EndsWith("message"u8) => reply.ToString(),
        (["HELLO", _], [_, ..]) => "the server's description",
        ([_], [var kind, { Kind: RespKind.Bulk }, var count]) => $"{reply.Kind} [{kind}, any name, {count}]",
        (["PUBSUB", "CHANNELS" or "shardchannels", _], [_, ..] names) => string.Join(", ", names.Select(name => $"{name}").Order()),
        _ => reply.ToString(),
    };
}
