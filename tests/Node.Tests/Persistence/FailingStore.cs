using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A store that lets a test inject responses.</summary>
internal sealed class FailingStore(IKeyValueStore cluster) : IKeyValueStore
{
    /// <summary>Returns the response to inject, or null to pass the request through.</summary>
    public Func<ClientRequest, ClientReply?> Instead { get; set; } = _ => null;

    /// <summary>True if intercepted requests still reach the cluster, which simulates a lost response.</summary>
    public bool TakesEffect { get; set; }

    public async Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken)
    {
        var instead = Instead(request);
        if (instead is not null && !TakesEffect) return instead;
        var reply = await cluster.SendAsync(request, cancellationToken);
        return instead ?? reply;
    }

    public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) => cluster.ScanAsync(scan, cancellationToken);

    public IAsyncEnumerable<WatchBatch>? WatchAsync(WatchKeys request, CancellationToken cancellationToken) =>
        cluster.WatchAsync(request, cancellationToken);

    public Task WhenServing => cluster.WhenServing;

    public Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
        cluster.ReadAsync(gets, cancellationToken);
}
