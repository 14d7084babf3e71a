using System.Globalization;
using System.Net;
using System.Text;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

/// <summary>Sends seeded random commands to AkkaKv and to a real Valkey, and compares the replies one by one.</summary>
[Collection(RedisCluster.Name)]
[Soak("redis")]
public sealed class ValkeyComparisonTests(RedisCluster cluster, ITestOutputHelper output)
{
    private const int StepsPerSeed = 100;

    /// <summary>More than a test can take, and less than the distance between two generated relative expiry times.</summary>
    private const long ClockToleranceSeconds = 20 * 60;

    private static readonly int Seeds = Variable("AKKAKV_REDIS_SEEDS") ?? 250;

    [ProgramTheory(ValkeyProcess.Program)]
    [InlineData(2)]
    [InlineData(3)]
    public Task Command_functions_should_reply_like_Valkey(int protocol)
    {
        var keys = new MemoryKeyspace();
        return CompareAsync(protocol, Seeds, generator => [generator.SingleKeyCommand()], command =>
        {
            keys.Now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            var reply = keys.Run(new CommandArguments([.. command.Select(word => Encoding.Latin1.GetBytes(word))]));
            var isFlattened = protocol == 2 && reply.Kind is RespKind.Map or RespKind.Pairs;
            return Task.FromResult(isFlattened ? RespValue.Array([.. reply.Items]) : reply);
        });
    }

    [ProgramTheory(ValkeyProcess.Program)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Cluster_should_reply_like_Valkey(int protocol)
    {
        using var client = await cluster.ConnectAsync();
        await client.CallAsync("HELLO", $"{protocol}");
        await CompareAsync(protocol, Math.Max(1, Seeds / 50), generator => generator.Commands(), command => CallAsync(client, command));
    }

    /// <summary>Together with the previous test, this compares batches with Valkey.</summary>
    [Fact]
    public async Task Pipeline_should_reply_like_separate_commands()
    {
        using var separate = await cluster.ConnectAsync();
        using var pipelined = await cluster.ConnectAsync(1);
        await pipelined.CallAsync("SELECT", 1);
        foreach (var seed in Variable("AKKAKV_REDIS_SEED") is { } only ? [only] : Enumerable.Range(1, Math.Max(1, Seeds / 50)))
        {
            await Seeded.RunOnceAsync(seed, async random =>
            {
                var generator = new CommandGenerator(random, $"pipeline:{seed}:");
                List<string[]> commands = [.. Enumerable.Range(0, StepsPerSeed).SelectMany(_ => generator.Commands()), .. generator.FinalReads()];
                foreach (var command in commands) await pipelined.SendAsync([.. command.Select(Encoding.Latin1.GetBytes)]);
                var queued = new List<string[]>();
                foreach (var (command, reply) in commands.Zip(await pipelined.ReadAsync(commands.Count)))
                {
                    var expected = await CallAsync(separate, command);
                    if (command is ["multi"]) queued.Clear();
                    else if (ReplyText.Of(expected) == "QUEUED") queued.Add(command);
                    if (ReplyText.Of(reply) != ReplyText.Of(expected)) Compare(command, reply, expected, queued);
                }
            });
        }
    }

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private static Task<RespValue> CallAsync(RespClient client, string[] command) =>
        client.CallAsync([.. command.Select(Encoding.Latin1.GetBytes)]);

    private static string Show(string[] command) =>
        string.Join(' ', command.Select(word => $"\"{ReplyText.Escape(Encoding.Latin1.GetBytes(word))}\""));

    /// <summary>True if two replies differ only because of the clocks or a random choice.</summary>
    private static bool DifferByChance(string name, RespValue ours, RespValue theirs)
    {
        if (name == "hrandfield") return ReplyText.Of(Blank(ours)) == ReplyText.Of(Blank(theirs));
        if (name is not ("ttl" or "pttl" or "expiretime" or "pexpiretime") || ours.Number <= 0 || theirs.Number <= 0) return false;
        var perSecond = name[0] == 'p' ? 1000 : 1;
        return theirs.Number / perSecond < CommandGenerator.FirstAbsoluteTime / 1000
            && Math.Abs(ours.Number - theirs.Number) / perSecond < ClockToleranceSeconds;
    }

    /// <summary>Keeps only the shape of a reply with random content.</summary>
    private static RespValue Blank(RespValue reply) => reply.Kind switch
    {
        RespKind.Bulk => RespValue.Bulk(""),
        RespKind.Array => RespValue.Array([.. reply.Items.ToArray().Select(Blank)]),
        RespKind.Pairs => RespValue.Pairs([.. reply.Items.ToArray().Select(Blank)]),
        _ => reply,
    };

    /// <summary>Returns the accepted difference between two replies, or null if there is none. Fails on any other one.</summary>
    private static ValkeyDifference? Compare(string[] command, RespValue ours, RespValue theirs, List<string[]> queued)
    {
        if (command is ["exec"] && ours.Items.Length == queued.Count && theirs.Items.Length == queued.Count && queued.Count > 0)
        {
            return queued.Select((item, index) => Compare(item, ours.Items[index], theirs.Items[index], []))
                .FirstOrDefault(difference => difference is not null);
        }

        var (ourText, theirText) = (ReplyText.Of(ours), ReplyText.Of(theirs));
        // EXECABORT appends the first error, which has already been compared.
        if (theirText.StartsWith("-EXECABORT", StringComparison.Ordinal)) ourText = ourText.Split(" The first was: ")[0];
        if (ValkeyDifference.Find(command, ourText, theirText) is { } accepted) return accepted;
        if (ourText == theirText || DifferByChance(command[0].ToLowerInvariant(), ours, theirs)) return null;
        throw new InvalidOperationException($"{Show(command)} returned {ourText}, but Valkey returned {theirText}.");
    }

    private async Task CompareAsync(
        int protocol, int seeds, Func<CommandGenerator, IEnumerable<string[]>> generate, Func<string[], Task<RespValue>> run)
    {
        // A hash keeps its insertion order in Valkey only while it is a listpack.
        await using var server = await ValkeyProcess.StartAsync(LoopbackPorts.Reserve(), "--hash-max-listpack-value", "100000");
        using var valkey = await RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port));
        await valkey.CallAsync("HELLO", $"{protocol}");
        var outcomes = new List<string>();

        foreach (var seed in Variable("AKKAKV_REDIS_SEED") is { } only ? [only] : Enumerable.Range(1, seeds))
            await Seeded.RunOnceAsync(seed, random => RunSequenceAsync(new CommandGenerator(random, $"comparison:{protocol}:{seed}:")));

        foreach (var (outcome, count) in outcomes.CountBy(outcome => outcome)) output.WriteLine($"{count,8} {outcome}");

        async Task RunSequenceAsync(CommandGenerator generator)
        {
            var (history, queued) = (new List<string[]>(), new List<string[]>());
            foreach (var command in Enumerable.Range(0, StepsPerSeed).SelectMany(_ => generate(generator)).Concat(generator.FinalReads()))
            {
                history.Add(command);
                var (ours, theirs) = (await run(command), await CallAsync(valkey, command));
                if (command is ["multi"]) queued.Clear();
                else if (ReplyText.Of(theirs) == "QUEUED") queued.Add(command);
                try
                {
                    var difference = Compare(command, ours, theirs, queued);
                    outcomes.Add(difference?.Reason ?? (theirs.IsError ? "Same error" : "Same reply"));
                    if (difference is not null && !(ours.IsError && theirs.IsError)) await DeleteOnBothAsync(generator.Keys);
                }
                catch (InvalidOperationException)
                {
                    history.ForEach(earlier => output.WriteLine(Show(earlier)));
                    throw;
                }
            }
        }

        async Task DeleteOnBothAsync(IEnumerable<string> keys)
        {
            foreach (var key in keys) await Task.WhenAll(run(["delex", key]), CallAsync(valkey, ["del", key]));
        }
    }
}
