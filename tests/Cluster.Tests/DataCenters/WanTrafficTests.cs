using System.Security.Cryptography;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Counts the bytes between two data centers in both directions, including TCP/IP headers and background traffic.</summary>
[Soak("data-centers")]
public sealed class WanTrafficTests(ITestOutputHelper output)
{
    private const int Values = 1_200;
    private const int ValueBytes = 8 * 1024;
    private const double MostBytesPerByte = 1.3;

    /// <summary>About a fifth of the link's bandwidth.</summary>
    private const int WritesPerSecond = 150;
    private const int Writers = 10;

    [WanFact]
    public async Task Value_should_cross_the_link_once_when_a_data_center_joins_is_written_to_or_catches_up()
    {
        await using var cluster = new WanCluster(output, "east east east", spares: "west west west");
        await cluster.FoundAsync();
        await using var client = cluster.Connect("east");
        var ratios = new Dictionary<string, double>();

        await WriteAsync(client, "join");
        await cluster.StageJoinsAsync("west", via: "east");
        await MeasureAsync("join", async () =>
        {
            await cluster.RunAsync("east", "cluster", "commit");
            await cluster.UntilMovesAreDoneAsync("east", "west");
        });

        await MeasureAsync("write", () => WriteAsync(client, "write"));

        cluster.Wan.Isolate("west");
        await cluster.UntilReportedDownAsync("west", by: "east");
        await WriteAsync(client, "hint");
        await MeasureAsync("hint", () =>
        {
            cluster.Wan.Heal();
            // The lag omits the hints for a node that still counts as down.
            return cluster.UntilAllAreUpAsync();
        });

        // Random values cannot be compressed, so a lower ratio means that the measurement ended too early.
        Assert.All(ratios, ratio => Assert.InRange(ratio.Value, 1, MostBytesPerByte));

        async Task MeasureAsync(string prefix, Func<Task> actAsync)
        {
            var before = cluster.Wan.Bytes;
            cluster.Log($"{prefix}: started");
            await actAsync();
            await cluster.UntilCaughtUpAsync("west");
            ratios[prefix] = (double)(cluster.Wan.Bytes - before) / (Values * ValueBytes);
            cluster.Log($"{prefix}: {ratios[prefix]:0.00} bytes per byte");
            await cluster.UntilOwnersAgreeAsync(Enumerable.Range(0, Values / 20).Select(sample => $"{prefix}-{20 * sample}"));
        }
    }

    private static Task WriteAsync(IAkkaKvClient client, string prefix) => Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
    {
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds((double)Writers / WritesPerSecond));
        for (var number = writer; number < Values; number += Writers)
        {
            await client.PutAsync($"{prefix}-{number}", RandomNumberGenerator.GetBytes(ValueBytes));
            await pace.WaitForNextTickAsync();
        }
    }));
}
