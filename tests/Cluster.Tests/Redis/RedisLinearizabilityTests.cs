using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Records histories over RESP while node processes are cut off, paused and killed. <c>AKKAKV_REDIS_FAULTS=n</c> sets the number of faults,
/// and <c>AKKAKV_SEED=n</c> the random choices.
/// </summary>
[Soak("redis-faults")]
public sealed class RedisLinearizabilityTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int ConcurrentKeys = 8;
    private const int ClientsPerKey = 8;
    private const int CallsPerClient = 5;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);
    private static readonly string[] Outcomes = ["Found", "Written", "Added", "PreconditionFailed", "connection lost"];

    private readonly int[] _ports = ProcessCluster.FreePorts(Nodes);
    private readonly ConcurrentDictionary<string, int> _coverage = new();
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly int _seed = TestSize.Number("AKKAKV_SEED", Random.Shared.Next(1, 1_000_000));
    private int _lastKey;

    private long Now => (long)Stopwatch.GetElapsedTime(_started).TotalMicroseconds;

    [Fact]
    public async Task Histories_should_be_linearizable_through_partitions_and_kills()
    {
        output.WriteLine($"Seed {_seed}");
        await using var cluster = await ProcessCluster.StartAsync(
            """
            akkakv { cluster.consistency.strong = ["redis/"], trials.cut-links = on, request.timeout = 1s }
            akkakv.redis.scripts.time-limit = 1m
            """,
            hoconOf: node => $"akkakv.redis.port = {_ports[node]}", loops: new LoopCounts());
        using var stop = new CancellationTokenSource();
        var clients = Enumerable.Range(0, ConcurrentKeys).Select(_ => CheckKeysAsync(stop.Token)).ToList();
        try
        {
            await InjectFaultsAsync(cluster, Math.Max(2, TestSize.Number("AKKAKV_REDIS_FAULTS", 2)), clients);
            // On a busy machine, most calls so far may have timed out.
            await Eventually.HoldsAsync(
                Limit, () => Outcomes.All(_coverage.ContainsKey) || clients.Exists(client => client.IsFaulted), "every outcome has occurred");
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(clients);
        }

        foreach (var (what, times) in _coverage.OrderBy(counter => counter.Key)) output.WriteLine($"{times,9:N0} {what}");
        Assert.Contains(_coverage.Keys, what => what is "UNCERTAIN" or "NOREPLICAS" or "TRYAGAIN");
    }

    private async Task InjectFaultsAsync(ProcessCluster cluster, int count, List<Task> clients)
    {
        using var http = new HttpClient();
        var random = new Random(_seed);
        for (var fault = 0; fault < count; fault++)
        {
            await ProgressAsync(4 * ConcurrentKeys);
            var node = random.Next(Nodes);
            var (next, last) = ((node + 1) % Nodes, (node + 2) % Nodes);
            switch (fault % 4)
            {
                case 0:
                    await DuringCutAsync("node cut off", (node, next), (node, last));
                    break;
                case 1:
                    Cover("node killed");
                    await cluster.KillAsync(node);
                    await ProgressAsync(2 * ConcurrentKeys);
                    await cluster.StartAsync(node);
                    break;
                case 2:
                    await DuringCutAsync("one link cut", (node, next));
                    break;
                default:
                    Cover("node paused");
                    cluster[node].Pause();
                    await ProgressAsync(ConcurrentKeys);
                    cluster[node].Continue();
                    break;
            }
        }

        await ProgressAsync(2 * ConcurrentKeys);

        async Task DuringCutAsync(string what, params (int One, int Other)[] links)
        {
            Cover(what);
            foreach (var ends in links.Concat(links.Select(link => (One: link.Other, Other: link.One))).GroupBy(link => link.One))
                await PostAsync(ends.Key, $"/cluster/links:cut?node={string.Join(',', ends.Select(link => $"n{link.Other}"))}");
            await ProgressAsync(2 * ConcurrentKeys);
            for (var node = 0; node < Nodes; node++) await PostAsync(node, "/cluster/links:restore");
        }

        async Task PostAsync(int node, string path)
        {
            using var response = await http.PostAsync(cluster.HttpOf(node, path), null);
            response.EnsureSuccessStatusCode();
        }

        Task ProgressAsync(int histories)
        {
            var target = _coverage.GetValueOrDefault("history") + histories;
            return Eventually.HoldsAsync(
                Limit, () => _coverage.GetValueOrDefault("history") >= target || clients.Exists(client => client.IsFaulted), "the clients made progress");
        }
    }

    /// <summary>Uses one key after another, and checks each history.</summary>
    private async Task CheckKeysAsync(CancellationToken stop)
    {
        var connections = Enumerable.Range(0, ClientsPerKey).Select(_ => _ports.Select(port => new Connection(port)).ToArray()).ToList();
        while (!stop.IsCancellationRequested)
        {
            var number = Interlocked.Increment(ref _lastKey);
            var (history, random) = (new RedisHistory($"key{number}"), new Random(_seed + number));
            await Task.WhenAll([.. connections.Select(own => RunClientAsync(history, own, new Random(random.Next())))]);
            Assert.True(history.IsLinearizable, $"The history of key{number} is not linearizable:\n{history}");
            Cover("history");
        }

        foreach (var connection in connections.SelectMany(own => own)) connection.Dispose();
    }

    private async Task RunClientAsync(RedisHistory history, Connection[] connections, Random random)
    {
        for (var i = 0; i < CallsPerClient; i++)
        {
            var connection = connections[random.Next(Nodes)];
            if (!await connection.TryOpenAsync()) continue;
            var (call, invoked) = (history.Draw(random.Next(), usesScripts: true), Now);
            var replies = await connection.CallAsync(call.Commands);
            Cover(history.Record(call, invoked, replies, Now));
            if (replies?[^1].StartsWith("Error", StringComparison.Ordinal) != false) return;
        }
    }

    private void Cover(string what) => _coverage.AddOrUpdate(what, 1, (_, times) => times + 1);

    /// <summary>A RESP2 connection that never resends a command. Its values must be ASCII without line breaks.</summary>
    private sealed class Connection(int port) : IDisposable
    {
        private StreamReader? _reader;

        public async Task<bool> TryOpenAsync()
        {
            if (_reader is not null) return true;
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await socket.ConnectAsync(IPAddress.Loopback, port);
                _reader = new StreamReader(new NetworkStream(socket, ownsSocket: true));
                return true;
            }
            catch (SocketException)
            {
                socket.Dispose();
                return false;
            }
        }

        /// <summary>Pipelines commands. Returns their replies, or null if the connection is lost or stays silent.</summary>
        public async Task<List<string>?> CallAsync(string[][] commands)
        {
            using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(4));
            var text = commands.Select(words => $"*{words.Length}\r\n{string.Concat(words.Select(word => $"${word.Length}\r\n{word}\r\n"))}");
            try
            {
                await _reader!.BaseStream.WriteAsync(Encoding.ASCII.GetBytes(string.Concat(text)), deadline.Token);
                return await ReadAsync(commands.Length, deadline.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                Dispose();
                return null;
            }
        }

        public void Dispose()
        {
            _reader?.Dispose();
            _reader = null;
        }

        private async Task<List<string>> ReadAsync(int count, CancellationToken deadline)
        {
            var replies = new List<string>();
            while (replies.Count < count)
            {
                replies.Add(await ReadLineAsync() switch
                {
                    "$-1" => "Null",
                    "*-1" => "NullArray",
                    ['+', .. var status] => $"Status {status}",
                    ['-', .. var error] => $"Error {error}",
                    [':', .. var number] => $"Integer {number}",
                    ['$', ..] => $"Bulk {await ReadLineAsync()}",
                    ['*', var digit] => $"Array [{string.Join(", ", await ReadAsync(digit - '0', deadline))}]",
                    var other => throw new InvalidDataException($"Unexpected reply: {other}"),
                });
            }

            return replies;

            async Task<string> ReadLineAsync() => await _reader!.ReadLineAsync(deadline) ?? throw new EndOfStreamException();
        }
    }
}
