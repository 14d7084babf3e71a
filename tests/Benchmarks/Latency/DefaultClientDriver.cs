using AkkaKv.Protocol;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Benchmarks;

/// <summary>The client as an application uses it: configured with HTTP endpoints, and without consistency levels.</summary>
internal sealed class DefaultClientDriver(IEnumerable<string> endpoints, bool isHttpOnly, ILoggerFactory log) : IClusterDriver
{
    private readonly IAkkaKvClient _client =
        AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [.. endpoints], DisableDirectConnections = isHttpOnly, LoggerFactory = log });

    public int? Connections => null;

    public async ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w) =>
        AkkaKvDriver.AnswerOf(await _client.SendAsync(new Put(key, value)).ConfigureAwait(false));

    /// <summary>A write that was hedged or that met a failover can leave siblings, which have equal values here.</summary>
    public async ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r)
    {
        var reply = await _client.SendAsync(new Get(key)).ConfigureAwait(false);
        return reply is Found found ? new Answer(found.Versions[0].Value, null) : AkkaKvDriver.AnswerOf(reply);
    }

    public ValueTask DisposeAsync() => _client.DisposeAsync();
}
