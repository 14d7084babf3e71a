using System.Text.Json;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

/// <summary>Runs <c>cts.json</c> from tair-opensource/resp-compatibility, which lists commands with the replies of Redis.</summary>
[Collection(RedisCluster.Name)]
[Soak("redis")]
public sealed class CompatibilitySuiteTests(RedisCluster cluster, ITestOutputHelper output)
{
    private static readonly JsonSerializerOptions SnakeCase = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower };

    [CompatibilitySuiteFact]
    public async Task Every_case_of_the_supported_commands_should_pass()
    {
        var cases = JsonSerializer.Deserialize<Case[]>(await File.ReadAllBytesAsync(CompatibilitySuiteFactAttribute.Path!), SnakeCase)!
            .Where(item => !item.Skipped && item.Tags != "cluster").ToList();
        var (passed, failed, unsupported) = (0, new List<string>(), new List<string>());
        foreach (var item in cases)
        {
            var commands = item.Command.Select(CommandScript.Split).ToList();
            if (commands.Find(words => CommandTable.Find(words[0].Span) is null) is { } unknown)
            {
                unsupported.Add(ReplyText.Escape(unknown[0]).ToUpperInvariant());
            }
            else if (await RunAsync(item, commands) is { } failure)
            {
                failed.Add(item.Name);
                output.WriteLine($"{item.Name}: {failure}");
            }
            else
            {
                passed++;
            }
        }

        output.WriteLine($"{cases.Count} cases: {passed} passed, {failed.Count} differ, {unsupported.Count} use unsupported commands");
        output.WriteLine($"Unsupported: {string.Join(' ', unsupported.Distinct().Order())}");
        Assert.NotEqual(0, passed);
        Assert.Empty(failed);
    }

    private static string Format(RespValue reply, bool sort) => reply.Kind switch
    {
        RespKind.Null or RespKind.NullArray => "nil",
        RespKind.Status => ReplyText.Of(RespValue.Bulk(reply.Bytes)),
        RespKind.Array => List(reply.Items.ToArray().Select(item => Format(item, sort)), sort),
        _ => ReplyText.Of(reply),
    };

    private static string Format(JsonElement expected, bool sort) => expected.ValueKind switch
    {
        JsonValueKind.Null => "nil",
        JsonValueKind.String => ReplyText.Of(RespValue.Bulk(expected.GetString()!)),
        JsonValueKind.Array => List(expected.EnumerateArray().Select(item => Format(item, sort)), sort),
        _ => expected.GetRawText(),
    };

    private static string List(IEnumerable<string> items, bool sort) =>
        $"[{string.Join(", ", sort ? items.Order(StringComparer.Ordinal) : items)}]";

    /// <summary>Runs a case on an empty server and a new connection. Returns the first difference, or null.</summary>
    private async Task<string?> RunAsync(Case item, List<ReadOnlyMemory<byte>[]> commands)
    {
        using var client = await cluster.ConnectAsync();
        Assert.Equal("OK", ReplyText.Of(await client.CallAsync("FLUSHALL")));
        foreach (var (index, words) in commands.Index())
        {
            var actual = Format(await client.CallAsync([.. words]), item.SortResult);
            var expected = Format(item.Result[index], item.SortResult);
            if (actual != expected) return $"{item.Command[index]} returned {actual}, but {expected} was expected.";
        }

        return null;
    }

    private sealed record Case(string Name, string[] Command, JsonElement[] Result, string? Tags, bool Skipped, bool SortResult);
}
