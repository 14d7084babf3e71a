using System.Globalization;
using System.Net;
using System.Text;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

/// <summary>Runs scripts in AkkaKv and in a real Valkey, and compares the replies one by one.</summary>
[Collection(RedisCluster.Name)]
[Soak("redis")]
public sealed class ScriptComparisonTests(RedisCluster cluster, ITestOutputHelper output)
{
    private static readonly int Rounds = Variable("AKKAKV_LUA_ROUNDS") ?? 300;

    /// <summary>Errors that Valkey has reworded, each with the text of Redis.</summary>
    private static readonly (string Valkey, string Redis)[] Rewordings =
    [
        ("server.", "redis."),
        ("for this call", "for this redis lib call"),
        ("Command arguments", "Lua redis lib command arguments"),
        ("Unknown command", "Unknown Redis command"),
        ("calling command", "calling Redis command"),
        ("This Valkey", "This Redis"),
    ];

    [ProgramTheory(ValkeyProcess.Program)]
    [InlineData(2)]
    [InlineData(3)]
    public Task Scripts_should_reply_like_Valkey(int protocol) => CompareAsync(protocol, ComparedScripts.All);

    [ProgramFact(ValkeyProcess.Program)]
    public Task Random_scripts_should_reply_like_Valkey()
    {
        var seed = Variable("AKKAKV_SEED") ?? 1;
        output.WriteLine($"AKKAKV_SEED={seed}");
        var generator = new ScriptGenerator(new Random(seed));
        var scripts = Enumerable.Range(0, Rounds).SelectMany(_ => new[] { generator.Program(), generator.Pattern(), generator.Number() });
        return CompareAsync(protocol: 2, scripts);
    }

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    /// <summary>Returns the reply and the key's type afterward.</summary>
    private static async Task<string> RunAsync(RespClient client, string script, string key)
    {
        var hasKey = script.Contains("KEYS", StringComparison.Ordinal);
        var reply = ReplyText.Of(await client.CallAsync(["EVAL", script, .. hasKey ? new[] { "1", key } : ["0"], "10", "abc"]));
        return hasKey ? $"{reply}, leaving {ReplyText.Of(await client.CallAsync("TYPE", key))}" : reply;
    }

    private async Task CompareAsync(int protocol, IEnumerable<string> scripts)
    {
        await using var server = await ValkeyProcess.StartAsync(LoopbackPorts.Reserve());
        using var valkey = await RespClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port));
        using var client = await cluster.ConnectAsync();
        await Task.WhenAll(valkey.CallAsync("HELLO", protocol), client.CallAsync("HELLO", protocol));

        var differences = new StringBuilder();
        foreach (var script in scripts)
        {
            var key = $"compared:{Guid.NewGuid()}";
            var (ours, theirs) = (await RunAsync(client, script, key), await RunAsync(valkey, script, key));
            theirs = Rewordings.Aggregate(theirs, (text, pair) => text.Replace(pair.Valkey, pair.Redis, StringComparison.Ordinal));

            // Valkey leaves out the hash that Redis puts into a script's error.
            var hash = Script.HashOf(Encoding.UTF8.GetBytes(script));
            theirs = theirs.Replace("script: on @", $"script: {hash}, on @", StringComparison.Ordinal);
            if (ours != theirs) differences.AppendLine(CultureInfo.InvariantCulture, $"{script}\n  AkkaKv: {ours}\n  Valkey: {theirs}");
        }
        Assert.True(differences.Length == 0, differences.ToString());
    }
}
