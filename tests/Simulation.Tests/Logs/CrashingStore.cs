using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The store of a process that crashes after some requests. Later requests are not sent and never complete.</summary>
internal sealed class CrashingStore(IKeyValueStore store, int requests) : IKeyValueStore
{
    private readonly TaskCompletionSource _death = new();
    private int _left = requests;

    /// <summary>Completes when the process dies.</summary>
    public Task Death => _death.Task;

    public Task WhenServing => store.WhenServing;

    public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken) =>
        LiveAsync(() => store.SendAsync(request, cancellationToken));

    public Task<ImmutableArray<ClientReply>> ReadAsync(MultiGet gets, CancellationToken cancellationToken) =>
        LiveAsync(() => store.ReadAsync(gets, cancellationToken));

    public Task<ClientReply> ScanAsync(Scan scan, CancellationToken cancellationToken) =>
        LiveAsync(() => store.ScanAsync(scan, cancellationToken));

    public Task<ClientReply> ListAsync(ListKeys list, CancellationToken cancellationToken) =>
        LiveAsync(() => store.ListAsync(list, cancellationToken));

    private async Task<T> LiveAsync<T>(Func<Task<T>> send)
    {
        var answer = _left-- > 0 ? await send().ConfigureAwait(false) : default;
        if (_left >= 0) return answer!;
        _death.TrySetResult();
        return await new TaskCompletionSource<T>().Task.ConfigureAwait(false);
    }
}
