using System.Net;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

internal enum ProbeKind
{
    Get,
    Put,
    Transaction,
    Listing,
}

/// <summary>One request, independent of the interface that carries it.</summary>
/// <param name="Kind">A transaction puts two keys, and a listing uses the key as its prefix.</param>
/// <param name="Database">The Redis database of the key.</param>
/// <param name="Name">The key within that database.</param>
/// <param name="Value">The value of a write.</param>
internal sealed record Probe(ProbeKind Kind, int Database, string Name, string Value)
{
    public string Key => $"redis/{Database}/{Name}";
}

/// <summary>Sends a <see cref="Probe"/> through each interface of a node, and returns its error code or <see cref="Ok"/>.</summary>
internal sealed class NodeInterfaces : IAsyncDisposable
{
    public const string Ok = "OK";
    public const string Redis = "Redis";

    private readonly TestNode _node;
    private readonly TimeSpan _timeout;
    private readonly Dictionary<string, IAkkaKvClient> _clients;

    /// <param name="node">The node.</param>
    /// <param name="timeout">The timeout of each request. Redis commands have the node's default instead.</param>
    public NodeInterfaces(TestNode node, TimeSpan timeout)
    {
        _node = node;
        _timeout = timeout;
        _clients = new()
        {
            ["lanes"] = AkkaKvClient.Connect([$"127.0.0.1:{node.Port}"], new AkkaKvClientOptions()),
            ["batches"] = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [node.Http.Address.Authority], DisableDirectConnections = true }),
            ["embedded"] = new NodeClient(node.Running.Parts),
        };
    }

    public static IReadOnlyList<string> Names { get; } = ["lanes", "batches", "embedded", "actor", "HTTP", Redis];

    public async Task<string> SendAsync(string name, Probe probe) => name switch
    {
        Redis => await SendOverRedisAsync(probe),
        "HTTP" => OutcomeOf(await SendOverHttpAsync(probe)),
        "actor" => OutcomeOf(await _node.Running.ActorSystem.ActorSelection("/user/kv").Ask<ClientReply>(RequestOf(probe), Eventually.Limit)),
        _ => OutcomeOf(await _clients[name].SendAsync(RequestOf(probe))),
    };

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients.Values) await client.DisposeAsync();
    }

    private static string OutcomeOf(ClientReply reply) => reply is RequestFailure failure ? HttpDoor.NameOf(failure) : Ok;

    private static string OutcomeOf(KvResponse response) =>
        response.Status is HttpStatusCode.OK or HttpStatusCode.NoContent or HttpStatusCode.NotFound ? Ok : response.Error;

    private IClientRequest RequestOf(Probe probe) => probe.Kind switch
    {
        ProbeKind.Get => new Get(probe.Key) { Timeout = _timeout },
        ProbeKind.Put => new Put(probe.Key, probe.Value) { Timeout = _timeout },
        ProbeKind.Transaction => new Transact([], [new Put(probe.Key, probe.Value), new Put($"{probe.Key}+", "v")]) { Timeout = _timeout },
        _ => new ListKeys(probe.Key) { Timeout = _timeout },
    };

    private Task<KvResponse> SendOverHttpAsync(Probe probe)
    {
        var timeout = $"timeout={(int)_timeout.TotalMilliseconds}";
        var key = Uri.EscapeDataString(probe.Key);
        var puts = new[] { new { op = "put", key = probe.Key, value = probe.Value }, new { op = "put", key = $"{probe.Key}+", value = "v" } };
        return probe.Kind switch
        {
            ProbeKind.Get => _node.Http.GetAsync($"/kv?key={key}&{timeout}"),
            ProbeKind.Put => _node.Http.PutAsync($"/kv?key={key}&{timeout}", probe.Value),
            ProbeKind.Transaction => _node.Http.PostAsync($"/kv:txn?{timeout}", JsonSerializer.Serialize(new { then = puts })),
            _ => _node.Http.GetAsync($"/kv?order=key&prefix={key}&{timeout}"),
        };
    }

    private async Task<string> SendOverRedisAsync(Probe probe)
    {
        using var redis = await _node.ConnectRedisAsync();
        await redis.CallAsync("SELECT", probe.Database);
        var reply = await (probe.Kind switch
        {
            ProbeKind.Get => redis.CallAsync("GET", probe.Name),
            ProbeKind.Put => redis.CallAsync("SET", probe.Name, probe.Value),
            ProbeKind.Transaction => redis.CallAsync("MSET", probe.Name, probe.Value, $"{probe.Name}+", "v"),
            _ => redis.CallAsync("KEYS", $"{probe.Name}*"),
        });
        return reply.IsError ? Encoding.UTF8.GetString(reply.Bytes.Span).Split(' ')[0] : Ok;
    }
}
