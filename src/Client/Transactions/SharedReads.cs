using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>Lets a client's concurrent transactions share one read of a key, so that a burst does not overload its node.</summary>
/// <remarks>A read that began before its transaction can be stale. That only causes a conflict, because every read is validated.</remarks>
internal sealed class SharedReads(IAkkaKvClient client)
{
    private static readonly ConditionalWeakTable<IAkkaKvClient, SharedReads> ByClient = [];

    private readonly ConcurrentDictionary<ReadOnlyMemory<byte>, Lazy<Task<ClientReply>>> _inFlight = new(KeyComparer.Instance);

    public static SharedReads Of(IAkkaKvClient client) => ByClient.GetValue(client, static owner => new(owner));

    /// <exception cref="AkkaKvException">The read has failed.</exception>
    public Task<ClientReply> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        _inFlight.GetOrAdd(key, added => new(() => SendAsync(added))).Value.WaitAsync(cancellationToken);

    private async Task<ClientReply> SendAsync(ReadOnlyMemory<byte> key)
    {
        try
        {
            return await RequestBuilder.SendAsync(client, new Get(key), CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            _inFlight.TryRemove(key, out _);
        }
    }
}
