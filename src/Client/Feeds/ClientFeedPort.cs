namespace AkkaKv.Protocol;

/// <summary>Gives a consumer the updates and leases of a client.</summary>
internal sealed class ClientFeedPort(IAkkaKvClient client) : IFeedPort
{
    public Random Random => Random.Shared;

    public Task UpdateAsync(string key, Func<byte[]?, byte[]> update, CancellationToken cancellationToken) =>
        client.UpdateAsync<byte[]>(key, update, cancellationToken);

    public async Task<IRangeLock?> TryLockAsync(string key, TimeSpan duration, CancellationToken cancellationToken)
    {
        var lease = await client.TryAcquireAsync(key, duration, cancellationToken: cancellationToken).ConfigureAwait(false);
        return lease is null ? null : new LeaseLock(lease);
    }

    private sealed class LeaseLock(AkkaKvLease lease) : IRangeLock
    {
        public long FencingToken => lease.FencingToken;

        public CancellationToken Lost => lease.Lost;

        public bool IsHeld => lease.IsHeld;

        public ValueTask DisposeAsync() => lease.DisposeAsync();
    }
}
