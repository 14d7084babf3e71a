using System.Net;
using System.Net.Sockets;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>Checks that nodes keep a small budget with 1 MiB values and during a restore, and recover from overload.</summary>
internal sealed class BudgetCheck(Report report, RespOptions options, string system, string? program, CancellationToken stop)
{
    public const string Table = "Memory budget";

    private const int BudgetMebibytes = 512;
    private const int Connections = 64;
    private const int LargeKeys = 300;
    private const int LargeBytes = 1 << 20;
    private const int SmallKeys = 10_000;

    private NodeLaunch Launch => new(program, $"memory = {BudgetMebibytes}MiB", options.FirstPort);

    public async Task RunAsync(string folder)
    {
        var backup = Path.Combine(folder, "backup");
        await using (var nodes = await RespSuite.StartNodesAsync(Launch, Path.Combine(folder, "source"), stop))
        {
            await OverloadAsync(nodes);
            await MeasuredCommand.RunAsync(nodes, ["backup", "create", backup], stop);
        }

        await using var restored = await RespSuite.StartNodesAsync(Launch, Path.Combine(folder, "restored"), stop);
        await MeasuredCommand.RunAsync(restored, ["backup", "restore", backup], stop);
        await AddPeakAsync("a restore", restored);
    }

    private async Task OverloadAsync(AkkaKvServers nodes)
    {
        var port = nodes.Nodes[0].RedisPort!.Value;
        await RunSmallAsync(port, options.WarmUpSeconds);
        await AddAsync(new Figure("small SET before", await RunSmallAsync(port, options.Seconds), "ops/s", MoreIsBetter: true));

        await RunLargeAsync("SET of 1 MiB", port, ValkeyBenchmark.Set, depth: 1);
        await RunLargeAsync("GET of 1 MiB", port, ValkeyBenchmark.Get, depth: 1);
        await AddPeakAsync("large values", nodes);

        await RunLargeAsync("SET of 1 MiB x 4", port, ValkeyBenchmark.Set, depth: 4);
        await RunLargeAsync("GET of 1 MiB x 4", port, ValkeyBenchmark.Get, depth: 4);
        await RequestWithoutReadingAsync(port);
        await AddPeakAsync("pipelines and stalled readers", nodes);

        await AddAsync(new Figure("answered in a burst", await ReadInBurstAsync(port), "reads", MoreIsBetter: true));
        await AddPeakAsync("a burst of reads", nodes);

        await AddAsync(new Figure("small SET after", await RunSmallAsync(port, options.Seconds), "ops/s", MoreIsBetter: true));
    }

    private Task<double> RunSmallAsync(int port, int seconds) =>
        ValkeyBenchmark.RunAsync(port, Connections, seconds, ["SET", "small:__rand_int__", "__data__"], stop, keys: SmallKeys);

    /// <summary>An overloaded node may reject a command, which ends the load generator.</summary>
    private async Task RunLargeAsync(string name, int port, string[] command, int depth)
    {
        try
        {
            var rate = await ValkeyBenchmark.RunAsync(port, Connections, options.Seconds, command, stop, depth, LargeKeys, LargeBytes);
            await AddAsync(new Figure(name, rate, "ops/s", MoreIsBetter: true));
        }
        catch (InvalidOperationException e)
        {
            report.AddNote($"{system}, {name}: {e.Message.Split('\n')[0]}");
        }
    }

    private async Task RequestWithoutReadingAsync(int port)
    {
        var pipeline = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, LargeKeys).Select(key => $"GET key:{key:D12}\r\n")));
        var clients = Enumerable.Range(0, Connections).Select(_ => new Socket(SocketType.Stream, ProtocolType.Tcp)).ToList();
        try
        {
            foreach (var client in clients)
            {
                await client.ConnectAsync(IPAddress.Loopback, port, stop);
                await client.SendAsync(pipeline, stop);
            }

            await Task.Delay(TimeSpan.FromSeconds(options.Seconds), stop);
        }
        finally
        {
            foreach (var client in clients) client.Dispose();
        }
    }

    /// <summary>Reads all large values at once, on a node that expects small ones. Returns how many of those reads succeed.</summary>
    private async Task<int> ReadInBurstAsync(int port)
    {
        await ValkeyBenchmark.RunAsync(port, Connections, seconds: 1, ["GET", "small:__rand_int__"], stop, keys: SmallKeys);
        var results = await Task.WhenAll(Enumerable.Range(0, LargeKeys).Select(key => TryReadAsync(port, key)));
        return results.Count(isAnswered => isAnswered);
    }

    private async Task<bool> TryReadAsync(int port, int key)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, stop);
        var stream = client.GetStream();
        try
        {
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"GET key:{key:D12}\r\nQUIT\r\n"), stop);
            using var replies = new MemoryStream();
            await stream.CopyToAsync(replies, stop);
            return replies.Length > LargeBytes;
        }
        catch (IOException)
        {
            // The node has disconnected a client that read too slowly.
            return false;
        }
    }

    private async Task AddPeakAsync(string phase, AkkaKvServers nodes)
    {
        var peak = nodes.Nodes.Max(node => nodes.ProcessOf(node).PeakMemoryBytes) >> 20;
        await AddAsync(new Figure($"peak after {phase}", peak, "MiB", MoreIsBetter: false));
        if (program is null && peak >= BudgetMebibytes) report.AddFailure(Table, system, phase, "a node exceeded its budget");
    }

    private Task AddAsync(Figure figure)
    {
        report.Add(Table, system, figure);
        return Console.Error.WriteLineAsync($"{system}, {figure.Work}: {Report.Text(figure.Value)} {figure.Unit}");
    }
}
