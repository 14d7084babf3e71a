using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>Stores orders in three nodes, through the .NET client with its default quorums.</summary>
internal sealed class AkkaKvOrders(AkkaKvServers servers, CancellationToken stop) : IOrderStore
{
    public const string Name = "AkkaKv";

    private const string Index = "by-customer";
    private const string IndexedPrefix = "order/", UnindexedPrefix = "plain/";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BuildLimit = TimeSpan.FromHours(1);

    private static readonly (string Metric, string Name)[] Counters =
    [
        ("akkakv_lane_messages_total", "messages between nodes"),
        ("akkakv_storage_log_syncs_total", "syncs"),
        ("akkakv_storage_block_cache_misses_total", "block reads"),
    ];

    private readonly AkkaKvDriver _driver = new(servers, clients: 1);
    private readonly NodeApi _api = new(stop);
    private readonly OrderValues _values = new(Encoding.UTF8.GetBytes);

    public ServerGroup Servers => servers;

    public IEnumerable<string> DataFiles => servers.Nodes.SelectMany(node => LargeCluster.Files(node, "*.sst"));

    private AkkaKvClient Client => _driver.ClientOf(0);

    public static async Task<IOrderStore> StartAsync(IndexOptions options, string folder, CancellationToken stop)
    {
        var settings = options.MemoryMebibytes is { } memory ? $"memory = {memory}MiB" : "";
        var launch = new NodeLaunch(options.Program, settings, options.FirstPort);
        return new AkkaKvOrders(await AkkaKvServers.StartAsync(launch, folder, stop), stop);
    }

    public async ValueTask<string?> LoadAsync(ArraySegment<Order> orders)
    {
        var puts = orders.SelectMany(order => Enum.GetValues<OrderGroup>().Select(group => PutAsync(group, order, isNew: true).AsTask()));
        return (await Task.WhenAll(puts)).FirstOrDefault(failure => failure is not null);
    }

    public async ValueTask<string?> PutAsync(OrderGroup group, Order order, bool isNew)
    {
        var reply = await SendAsync(new Put(KeyOf(group, order.Number), _values.Of(order))).ConfigureAwait(false);
        return reply is Written ? null : reply.GetType().Name;
    }

    public async ValueTask<string?> LookUpAsync(int customer, int expectedOrders)
    {
        var id = OrderValues.IdOf(customer);
        var reply = await SendAsync(new QueryIndex(Index) { EqualTo = id }).ConfigureAwait(false);
        if (reply is not KeyPage page) return reply.GetType().Name;
        var wanted = Encoding.ASCII.GetBytes($"\"id\":\"{id}\"");
        var isCorrect = page.Rows.Length == expectedOrders && page.Next.IsEmpty
            && page.Rows.All(row => row.Row.Versions is [var only] && only.Value.Span.IndexOf(wanted) >= 0);
        return isCorrect ? null : CheckedClient.WrongValue;
    }

    public async ValueTask<string?> ListAsync(int firstOrder)
    {
        var request = new ListKeys(IndexedPrefix) { From = KeyOf(OrderGroup.Indexed, firstOrder), Limit = OrderTable.OrdersPerCustomer };
        var reply = await SendAsync(request).ConfigureAwait(false);
        if (reply is not KeyPage page) return reply.GetType().Name;
        return page.Rows.Length == request.Limit || (page.Next.IsEmpty && !page.Rows.IsEmpty) ? null : CheckedClient.WrongValue;
    }

    public async Task BuildIndexAsync()
    {
        await servers.WaitUntilHealthyAsync(stop);
        await CommitIndexAsync($"prefix={IndexedPrefix}&path=$.{OrderValues.Field}");
        await WaitForReplyAsync<KeyPage>();
    }

    public async Task DropIndexAsync()
    {
        await CommitIndexAsync("path=none");
        await WaitForReplyAsync<BadRequest>();
    }

    public Task<double> IndexBytesAsync() => Task.FromResult(servers.Nodes.Average(node => LargeCluster.Files(node, "*")
        .Select(path => new FileInfo(path)).Where(file => file is { Directory.Name: "keys", Exists: true }).Sum(file => file.Length)));

    public async Task<Dictionary<string, double>> CountersAsync()
    {
        var metrics = await _api.MetricsAsync(servers.Nodes);
        return Counters.ToDictionary(counter => counter.Name, counter => metrics.GetValueOrDefault(counter.Metric));
    }

    public async Task<double?> MemoryLimitBytesAsync() => (await _api.MetricsAsync([servers.Nodes[0]]))["akkakv_memory_limit_bytes"];

    public async ValueTask DisposeAsync()
    {
        _api.Dispose();
        await using (servers) await _driver.DisposeAsync();
    }

    private static byte[] KeyOf(OrderGroup group, int number) =>
        Encoding.ASCII.GetBytes((group == OrderGroup.Indexed ? IndexedPrefix : UnindexedPrefix) + OrderValues.IdOf(number));

    private Task<ClientReply> SendAsync(IClientRequest request) => Client.SendAsync(request, CancellationToken.None);

    private async Task CommitIndexAsync(string parameters)
    {
        await _api.PostAsync(servers.Nodes[0], $"cluster/plan:index?name={Index}&{parameters}");
        await _api.PostAsync(servers.Nodes[0], "cluster/commit");
    }

    /// <summary>Repeats a query that needs all nodes until it gets a kind of response.</summary>
    private async Task WaitForReplyAsync<TReply>()
    {
        var query = new QueryIndex(Index) { EqualTo = "", R = Consistency.All };
        using var timer = new PeriodicTimer(PollInterval);
        for (var waited = TimeSpan.Zero; waited < BuildLimit; waited += PollInterval)
        {
            servers.CheckAlive();
            if (await SendAsync(query) is TReply) return;
            await timer.WaitForNextTickAsync(stop);
        }

        throw new InvalidOperationException($"After {BuildLimit}, a query of the index still returns {await SendAsync(query)}.");
    }
}
