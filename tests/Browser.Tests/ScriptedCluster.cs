using System.Globalization;
using System.Text.Json;
using Microsoft.Playwright;

namespace AkkaKv.Browser.Tests;

/// <summary>
/// Scripted responses for a cluster that is too large to run: 200 nodes on 6 racks, 65,536 partitions, one node down, and only the first
/// rack upgraded.
/// </summary>
internal static class ScriptedCluster
{
    public const string Away = "kv-b7";

    private const int Nodes = 200;
    private const int Racks = 6;
    private const int Partitions = 65_536;

    /// <summary>The quorum size for zero to three replicas.</summary>
    private static readonly int[] Quorums = [1, 1, 2, 2];

    /// <summary>Routes the page's requests to the script instead of the node.</summary>
    public static async Task AnswerAsync(IPage page)
    {
        var (status, ring) = (Status(), Ring());
        await page.RouteAsync("**/cluster/status*", route => route.FulfillAsync(new RouteFulfillOptions { ContentType = "application/json", Body = status }));
        await page.RouteAsync("**/cluster/ring*", route => route.FulfillAsync(new RouteFulfillOptions { ContentType = "application/json", Body = ring }));
    }

    private static string RackOf(int node) => $"rack-{(char)('a' + (node % Racks))}";

    private static string NameOf(int node) => string.Create(CultureInfo.InvariantCulture, $"kv-{(char)('a' + (node % Racks))}{(node / Racks) + 1}");

    private static string Status() => JsonSerializer.Serialize(new
    {
        node = NameOf(0),
        state = "serving",
        health = new { level = "warning", headline = "Cannot tolerate another node failure", detail = "All keys are still available." },
        clusterId = "9c41d7e2-0000-4000-8000-000000000000",
        ringEpoch = 31,
        partitions = Partitions,
        replicas = 3,
        dataCenters = Array.Empty<string>(),
        moving = new { pending = 0, moved = 0 },
        allFindings = new[] { new { kind = "member-down", subject = Away, what = $"{Away} is down.", nextStep = "Start it again." } },
        warnings = new[] { new { kind = "open-http-port", what = "Anyone who can reach the HTTP port of kv-a1 can read every key." } },
        members = Enumerable.Range(0, Nodes).Select(node => new
        {
            name = NameOf(node),
            address = "akka.tcp://akkakv@10.0.0.1:4053",
            state = NameOf(node) == Away ? "down" : "up",
            since = "2026-01-31T12:00:00.000Z",
            witnesses = NameOf(node) == Away ? new[] { NameOf(0), NameOf(1) } : [],
            isSelf = node == 0,
            figures = new
            {
                load = new { reads = new { perSecond = 2000.5, p99Milliseconds = 1.5 }, writes = new { perSecond = 500.5, p99Milliseconds = 3.5 } },
                space = new { tableBytes = 1L << 36, memtableBytes = 4096, freeBytes = 1L << 38 },
                repair = new { enabled = true, oldestExchangeSeconds = 412.5 },
                clock = new { leadMilliseconds = 1 },
                process = NameOf(node) == Away ? null : new
                {
                    version = node % Racks > 0 ? "0.5.0+0123456789abcdef" : "0.6.0+0123456789abcdef",
                    uptimeSeconds = 12 * 86_400,
                    cpuCores = 1.25,
                    cpuCount = 8,
                    memoryBytes = 3L << 30,
                    memoryLimitBytes = 4L << 30,
                },
                security = node % Racks > 0 ? null : new { certificates = new[] { new { notAfter = "2026-03-01T08:00:00+00:00" } } },
                hints = new { targets = Array.Empty<string>() },
            },
        }),
    });

    /// <summary>Each partition has three replicas on three racks.</summary>
    private static string Ring() => JsonSerializer.Serialize(new
    {
        ringEpoch = 31,
        writeQuorums = Quorums,
        readQuorums = Quorums,
        members = Enumerable.Range(0, Nodes).Select(node => new { name = NameOf(node), state = "member", dataCenter = "", rack = RackOf(node), weight = 1 }),
        owners = Enumerable.Range(0, Partitions).Select(partition => Enumerable.Range(0, 3).Select(copy => ((partition * 7) + copy) % Nodes)),
        next = new { },
        moved = Array.Empty<int>(),
    });
}
