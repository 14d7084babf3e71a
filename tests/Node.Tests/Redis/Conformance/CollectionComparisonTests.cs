using System.Globalization;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

/// <summary>Sends seeded random commands on collections to a cluster with tiny pages and to Valkey, and compares every reply.</summary>
[Collection(SmallPageCluster.Name)]
[Soak("redis")]
public sealed partial class CollectionComparisonTests(SmallPageCluster cluster, ITestOutputHelper output)
{
    private const int CommandsPerSeed = 200;

    /// <summary>Returns errors unchanged, without a script's position.</summary>
    private const string Script = "return redis.pcall(unpack(ARGV))";

    private static readonly int Seeds =
        int.Parse(Environment.GetEnvironmentVariable("AKKAKV_REDIS_SEEDS") ?? "500", CultureInfo.InvariantCulture) / 80;

    private readonly List<string> _outcomes = [];

    [ProgramTheory(ValkeyProcess.Program)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Collections_should_reply_like_Valkey(int protocol)
    {
        // Valkey keeps the order of a hash, and scans in one step, only while the value is a listpack.
        await using var server = await ValkeyProcess.StartAsync(
            LoopbackPorts.Reserve(), "--hash-max-listpack-value", "1000", "--zset-max-listpack-value", "1000", "--locale-collate", "C", "--hz", "500");
        using var valkey = await RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port));
        using RespClient first = await cluster.ConnectAsync(), second = await cluster.ConnectAsync(1);
        foreach (var client in new[] { valkey, first, second }) await client.CallAsync("HELLO", protocol);

        var failures = new List<string>();
        foreach (var seed in Enumerable.Range(0, Seeds).Select(number => (2 * number) + protocol))
        {
            if (await RunAsync(seed, [first, second], valkey) is { } failure) failures.Add($"Seed {seed}: {failure}");
        }

        foreach (var (outcome, count) in _outcomes.CountBy(outcome => outcome)) output.WriteLine($"{count,8} {outcome}");
        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }

    /// <summary>Pipelines commands, and returns one reply for each.</summary>
    private static async Task<RespValue[]> SendAsync(RespClient client, List<string[]> commands, bool isTransaction)
    {
        if (isTransaction) commands = [["multi"], .. commands, ["exec"]];
        await client.SendRawAsync([.. commands.SelectMany(command => RespClient.Encode([.. command.Select(Encoding.Latin1.GetBytes)]))]);
        var replies = await client.ReadAsync(commands.Count);
        return !isTransaction ? replies : replies[^1].IsError ? replies[1..^1] : replies[^1].Items.ToArray();
    }

    /// <summary>Removes what Redis leaves open: the order of a set, times, and the shape of its own tree.</summary>
    private static string Normalize(string name, RespValue reply) => name switch
    {
        _ when reply.Items.IsEmpty => ReplyText.Of(reply),
        "smembers" or "sunion" or "sinter" or "sdiff" or "spop" or "srandmember" or "zrandmember" =>
            $"{reply.Kind} {string.Join(", ", reply.Items.ToArray().Select(ReplyText.Of).Order(StringComparer.Ordinal))}",
        "sscan" => $"{ReplyText.Of(reply.Items[0])} {Normalize("smembers", reply.Items[1])}",
        "xinfo" or "xpending" => VaryingNumber().Replace(ReplyText.Of(reply), "N"),
        _ => ReplyText.Of(reply),
    };

    private static string? ReasonFor(string[] command, string ours, string theirs) => Lag().Replace(ours, "") == Lag().Replace(theirs, "")
        ? "As in Redis, the lag of a group leaves out entries that were trimmed or deleted."
        : ValkeyDifference.Find(command, ours, theirs)?.Reason;

    [GeneratedRegex("""(entries-read|lag)", [-\w]+""")]
    private static partial Regex Lag();

    [GeneratedRegex("""(?<="(idle|inactive|seen-time|active-time|radix-tree-\w+)", )\d+|\d+(?=, \d+\])""")]
    private static partial Regex VaryingNumber();

    /// <summary>Returns the first difference that is not accepted, or null. Each step goes to any node, whose cache may be outdated.</summary>
    private async Task<string?> RunAsync(int seed, RespClient[] nodes, RespClient valkey)
    {
        var random = new Random(seed);
        var generator = new CollectionGenerator(random, kind: seed / 2, $"collections:{seed}:");
        for (var waiting = new Queue<string[]>(generator.Commands(CommandsPerSeed)); waiting.Count > 0;)
        {
            var commands = Enumerable.Range(0, Math.Min(waiting.Count, random.Next(1, 16))).Select(_ => waiting.Dequeue()).ToList();
            var sent = commands.ConvertAll(command => random.Next(8) == 0 ? ["eval", Script, "0", .. command] : command);
            var isTransaction = random.Next(3) == 0;
            var ours = await SendAsync(nodes[random.Next(nodes.Length)], sent, isTransaction);
            foreach (var (command, our, their) in commands.Zip(ours, await SendAsync(valkey, sent, isTransaction)))
            {
                var (ourText, theirText) = (Normalize(command[0], our), Normalize(command[0], their));
                var difference = ourText == theirText ? null : ReasonFor(command, ourText, theirText);
                if (ourText != theirText && difference is null) return $"{string.Join(' ', command)} returned\n{ourText}, but Valkey returned\n{theirText}.";
                _outcomes.Add(difference ?? (their.IsError ? "Same error" : "Same reply"));
            }
        }

        return null;
    }
}
