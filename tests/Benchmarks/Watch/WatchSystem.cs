using System.Net.ServerSentEvents;
using System.Text.Json;
using AkkaKv.Benchmarks.Etcd;
using AkkaKv.Protocol;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace AkkaKv.Benchmarks;

/// <summary>Runs watchers until they are stopped. It throws if one of them fails.</summary>
internal delegate Task RunWatchers(IReadOnlyList<WatchTarget> targets, Deliveries deliveries, CancellationToken stop);

/// <summary>A running cluster of three servers, with a client for writes and a way to watch it.</summary>
internal sealed record WatchSystem(ServerGroup Servers, IClusterDriver Writer, RunWatchers WatchAsync) : IAsyncDisposable
{
    public const string Etcd = "etcd";

    private const string Strong = "AkkaKv strong";
    private const string Sse = "AkkaKv SSE";

    /// <summary>Stays below the listen backlog of the nodes.</summary>
    private const int ConcurrentConnects = 128;

    public static IReadOnlyList<string> Names { get; } = ["AkkaKv", Strong, Sse, Etcd];

    public static async Task<WatchSystem> StartAsync(string name, string folder, CancellationToken stop)
    {
        if (name == Etcd)
        {
            var members = (EtcdServers)await EtcdServers.StartAsync(folder, stop);
            return new(members, new EtcdDriver(members, IClusterDriver.Timeout), (targets, deliveries, end) => UntilFirstEndsAsync(
                members.Addresses.Select((address, member) =>
                    WatchEtcdAsync(address, targets.Where((_, index) => index % members.Addresses.Count == member), deliveries, end))));
        }

        var settings = name == Strong ? """cluster.consistency.strong = ["watched/", "unwatched/"]""" : "";
        var nodes = await AkkaKvServers.StartAsync(new NodeLaunch(null, settings), folder, stop);
        return new(nodes, new AkkaKvDriver(nodes, clients: 1), (targets, deliveries, end) => name == Sse
            ? WatchEventStreamsAsync(nodes.HttpAddresses, targets, deliveries, end)
            : WatchLanesAsync(nodes.HttpAddresses, targets, deliveries, end));
    }

    public async ValueTask DisposeAsync()
    {
        await Writer.DisposeAsync();
        await Servers.DisposeAsync();
    }

    /// <summary>Watchers end only by failing or being stopped, so the first one to end decides the result.</summary>
    private static async Task UntilFirstEndsAsync(IEnumerable<Task> watchers) => await await Task.WhenAny(watchers);

    private static async Task WatchLanesAsync(IReadOnlyList<Uri> nodes, IReadOnlyList<WatchTarget> targets, Deliveries deliveries, CancellationToken stop)
    {
        await using var client = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [.. nodes.Select(node => node.ToString())], Timeout = ServerGroup.StartLimit });
        await UntilFirstEndsAsync(targets.Select(async target =>
        {
            await foreach (var batch in client.WatchAsync(new WatchKeys(target.Key) { IsPrefix = target.IsPrefix }, stop))
            {
                foreach (var item in batch.Events)
                {
                    if (item is KeyChanged changed) deliveries.Add(changed.Row.Versions[^1].Value.Span);
                    else if (item is WatchCaughtUp) deliveries.AddEstablished();
                }
            }
        }));
    }

    private static async Task WatchEventStreamsAsync(
        IReadOnlyList<Uri> nodes, IReadOnlyList<WatchTarget> targets, Deliveries deliveries, CancellationToken stop)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, ResponseDrainTimeout = TimeSpan.Zero });
        using var connects = new SemaphoreSlim(ConcurrentConnects);
        await UntilFirstEndsAsync(targets.Select(async (target, index) =>
        {
            await connects.WaitAsync(stop);
            var uri = new Uri(nodes[index % nodes.Count], $"/kv:watch?{(target.IsPrefix ? "prefix" : "key")}={target.Key}");
            await using var stream = await http.GetStreamAsync(uri, stop);
            connects.Release();
            await foreach (var item in SseParser.Create(stream, Record).EnumerateAsync(stop))
            {
                if (item.EventType == "caught-up") deliveries.AddEstablished();
            }

            throw new IOException($"The stream of {uri} has ended.");
        }));

        bool Record(string type, ReadOnlySpan<byte> data)
        {
            var json = new Utf8JsonReader(data);
            while (type == "put" && json.Read())
            {
                if (json.TokenType != JsonTokenType.PropertyName || !json.ValueTextEquals("value"u8) || !json.Read()) continue;
                deliveries.Add(json.ValueSpan);
                return true;
            }

            return false;
        }
    }

    /// <summary>All watches at one member share a stream, as they do in etcd's own client.</summary>
    private static async Task WatchEtcdAsync(string address, IEnumerable<WatchTarget> targets, Deliveries deliveries, CancellationToken stop)
    {
        using var channel = GrpcChannel.ForAddress(address);
        using var call = new Watch.WatchClient(channel).Watch(cancellationToken: stop);
        await Task.WhenAll(CreateAsync(), ReceiveAsync());

        async Task CreateAsync()
        {
            foreach (var (key, isPrefix) in targets)
            {
                var end = isPrefix ? key[..^1] + (char)(key[^1] + 1) : "";
                var create = new WatchCreateRequest { Key = ByteString.CopyFromUtf8(key), RangeEnd = ByteString.CopyFromUtf8(end) };
                await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = create }, stop);
            }
        }

        async Task ReceiveAsync()
        {
            await foreach (var response in call.ResponseStream.ReadAllAsync(stop))
            {
                if (response.Canceled) throw new IOException($"{address} has canceled a watch.");
                if (response.Created) deliveries.AddEstablished();
                foreach (var item in response.Events) deliveries.Add(item.Kv.Value.Span);
            }
        }
    }
}
