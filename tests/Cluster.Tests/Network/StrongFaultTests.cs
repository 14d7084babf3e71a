using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Strong keys on real processes that are killed, paused and cut off from each other: every history must be linearizable.</summary>
[Soak("network")]
public sealed class StrongFaultTests(ITestOutputHelper output)
{
    private const int Nodes = 4;

    /// <summary>The number of keys written concurrently.</summary>
    private const int Keys = 4;

    private static readonly TimeSpan Duration = TestSize.Seconds("AKKAKV_STRONG_SECONDS", 60);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, int> _coverage = new();
    private int _lastKey;
    private int _requests;

    [NetworkFact]
    public async Task Histories_of_strong_keys_should_be_linearizable_through_kills_pauses_and_cut_networks()
    {
        await using var cluster = await NamespaceCluster.StartAsync(
            Nodes, """akkakv.cluster.consistency.strong = ["strong/"]""", loops: new LoopCounts());
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(5));
        using var admin = NamespaceCluster.NewClient(TimeSpan.FromMinutes(1));
        await cluster.UntilAllAreUpAsync(admin, Limit);
        var faults = InjectFaultsAsync(cluster, admin);
        await Task.WhenAll([.. Enumerable.Range(0, Keys).Select(_ => CheckKeysAsync(cluster, http, faults)), faults]);
        foreach (var (what, times) in _coverage.OrderBy(counter => counter.Key)) output.WriteLine($"{times,9:N0} {what}");
        Assert.All((string[])["history", "Found", "Written", "killed", "paused", "cut off"], what => Assert.True(_coverage.ContainsKey(what), $"Not covered: {what}."));
    }

    /// <summary>Runs operations on one key after another, and checks each history.</summary>
    private async Task CheckKeysAsync(NamespaceCluster cluster, HttpClient http, Task faults)
    {
        while (!faults.IsCompleted)
        {
            var key = string.Create(CultureInfo.InvariantCulture, $"strong/{Interlocked.Increment(ref _lastKey)}");
            List<StrongHttpClient> clients = [.. Enumerable.Range(0, 5).Select(number => new StrongHttpClient(cluster, http, key, number))];
            await Task.WhenAll(clients.Select(client => client.RunAsync(requests: 10, () => Interlocked.Increment(ref _requests))));
            List<RegisterOperation> history = [.. clients.SelectMany(client => client.History)];
            foreach (var operation in history) Cover(operation.Reply?.GetType().Name ?? "no answer");
            Cover("history");
            Assert.True(
                RegisterChecker.IsLinearizable(history),
                $"The history of {key} is not linearizable:\n{string.Join('\n', history.OrderBy(operation => operation.Invoked).Select(operation => operation.Describe(StrongHttpClient.Text)))}");
        }
    }

    /// <summary>Fails and restores one node at a time. Each round has every kind of fault, so a short run covers them all.</summary>
    private async Task InjectFaultsAsync(NamespaceCluster cluster, HttpClient admin)
    {
        var round = 0;
        Func<int, Task>[] faults = [KillAsync, PauseAsync, CutOffAsync];
        for (var running = Stopwatch.StartNew(); running.Elapsed < Duration; round++)
        {
            Random.Shared.Shuffle(faults);
            foreach (var fault in faults)
            {
                await fault(Random.Shared.Next(Nodes));
                await WaitForRequestsAsync(maximum: 3_000);
            }
        }

        async Task KillAsync(int node)
        {
            Cover("killed");
            await cluster[node].KillAsync();
            await HoldFaultAsync(node, maximumRequests: 3_000);
            cluster.Begin(node);
            await cluster.IsServingAsync(node);
        }

        async Task PauseAsync(int node)
        {
            Cover("paused");
            cluster[node].Pause();
            // Every client soon blocks on the paused node, so few requests complete.
            await HoldFaultAsync(node, maximumRequests: 10);
            cluster[node].Continue();
        }

        async Task CutOffAsync(int node)
        {
            Cover("cut off");
            cluster.Network.Separate([node], [.. Enumerable.Range(0, Nodes).Where(other => other != node)]);
            await HoldFaultAsync(node, maximumRequests: 1_000);
            cluster.Network.Heal();
        }

        async Task HoldFaultAsync(int node, int maximumRequests)
        {
            // In every third round, a fault may end before it is detected.
            if (round % 3 != 1) await Eventually.HoldsAsync(Limit, () => IsDetectedAsync(node), $"the failure of n{node} is detected");
            await WaitForRequestsAsync(maximumRequests);
        }

        async Task<bool> IsDetectedAsync(int node) =>
            (await cluster.MembersAsync(admin, (node + 1) % Nodes))[$"n{node}"].GetProperty("state").GetString() != "up";
    }

    /// <summary>Waits until a random number of requests have completed, with any outcome.</summary>
    private Task WaitForRequestsAsync(int maximum)
    {
        var target = Volatile.Read(ref _requests) + Random.Shared.Next(maximum / 10, maximum);
        return Eventually.HoldsAsync(Limit, () => Volatile.Read(ref _requests) >= target, "more requests complete");
    }

    private void Cover(string what) => _coverage.AddOrUpdate(what, 1, (_, times) => times + 1);
}

/// <summary>A client of one strong key that sends each request once, to a random node, and records the response.</summary>
internal sealed class StrongHttpClient(NamespaceCluster cluster, HttpClient http, string key, int number)
{
    private static readonly long _began = Stopwatch.GetTimestamp();
    private int _last;
    private string? _seen;

    public List<RegisterOperation> History { get; } = [];

    private static long Now => (long)Stopwatch.GetElapsedTime(_began).TotalMicroseconds;

    public static string Text(object message) => message switch
    {
        Put put => $"put {Encoding.UTF8.GetString(put.Value.Span)} {put.Condition.Kind} {put.Condition.Text}",
        WriteRequest write => $"{write.GetType().Name} {write.Condition.Kind} {write.Condition.Text}",
        Found found => $"{Encoding.UTF8.GetString(found.Value.Span)} {found.ETag}",
        WriteDone done => $"done {done.ETag}",
        _ => message.GetType().Name,
    };

    public async Task RunAsync(int requests, Action onCompleted)
    {
        for (var request = 0; request < requests; request++)
        {
            var operation = new RegisterOperation(Draw(), Now);
            try
            {
                using var answer = await http.SendAsync(ToHttp(operation.Request));
                var body = await answer.Content.ReadAsStringAsync();
                // Rejected requests are left out. A write with an unknown outcome is recorded without a response.
                if (Told(answer, body) is { } reply) History.Add(operation.Told(reply, Now));
                else if (body.Contains("\"Timeout\"", StringComparison.Ordinal)) History.Add(operation);
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
            {
                History.Add(operation);
            }

            onCompleted();
        }
    }

    private ClientRequest Draw()
    {
        var dice = Random.Shared.Next(10);
        if (dice < 4) return new Get(key);
        var condition = Random.Shared.Next(3) == 0 && _seen is { } etag ? new WriteCondition(WriteConditionKind.ETagIs, etag) : default;
        return dice == 4 ? new Delete(key) { Condition = condition } : new Put(key, string.Create(CultureInfo.InvariantCulture, $"{number}.{++_last}")) { Condition = condition };
    }

    private HttpRequestMessage ToHttp(ClientRequest request)
    {
        var method = request switch
        {
            Get => HttpMethod.Get,
            Put => HttpMethod.Put,
            _ => HttpMethod.Delete,
        };
        var message = new HttpRequestMessage(method, cluster.HttpOf(Random.Shared.Next(cluster.Count), $"/kv/{key}?timeout=3000"));
        if (request is Put put) message.Content = new ByteArrayContent(put.Value.ToArray());
        if (request is WriteRequest { Condition: { Kind: WriteConditionKind.ETagIs, Text: var etag } }) message.Headers.TryAddWithoutValidation("If-Match", $"\"{etag}\"");
        return message;
    }

    private ClientReply? Told(HttpResponseMessage answer, string body)
    {
        var etag = answer.Headers.ETag?.Tag.Trim('"') ?? "";
        switch ((int)answer.StatusCode)
        {
            case 200:
                _seen = etag;
                using (var json = System.Text.Json.JsonDocument.Parse(body))
                {
                    var value = new VersionedValue(Encoding.UTF8.GetBytes(json.RootElement.GetProperty("value").GetString()!), "", IsDeleted: false, "");
                    return new Found([value], default, etag, "", IsSloppy: false);
                }

            case 204:
                return new Written(default, etag, "");
            case 404:
                return new NotFound(default);
            case 412:
                return new PreconditionFailed(etag, "");
            default:
                return null;
        }
    }
}
