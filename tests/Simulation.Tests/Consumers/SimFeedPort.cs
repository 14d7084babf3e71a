using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Sends the requests of updates and leases, without the thread pool that the client's own implementations use.</summary>
internal sealed class SimFeedPort(Simulation simulation, ConsumerClient client, ConsumerBug bug) : IFeedPort
{
    private const int MaximumConflicts = 10;

    public Random Random { get; } = new(simulation.Chance.Between(0, 1_000_000_000));

    public async Task UpdateAsync(string key, Func<byte[]?, byte[]> update, CancellationToken cancellationToken)
    {
        for (var conflicts = 0; ; conflicts++)
        {
            var found = Checked(await client.SendAsync(new Get(key), cancellationToken)) as Found;
            var value = Altered(update(found?.Versions[0].Value.ToArray()));
            WriteCondition condition = found is null ? new(WriteConditionKind.DoesNotExist) : new(WriteConditionKind.ETagIs, found.ETag);
            var reply = await client.SendAsync(new Put(KeyText.ToBytes(key), value) { Condition = condition }, cancellationToken);
            if (reply is PreconditionFailed && conflicts < MaximumConflicts) continue;
            Checked(reply);
            return;
        }
    }

    public async Task<IRangeLock?> TryLockAsync(string key, TimeSpan duration, CancellationToken cancellationToken)
    {
        var request = new Acquire(KeyText.ToBytes(key), simulation.Chance.Guid(), duration);
        var sentAt = client.Options.TimeProvider.GetTimestamp();
        var reply = await client.SendAsync(request, cancellationToken);
        if (reply is LeaseHeld) return null;
        return new RangeLock(client, request with { FencingToken = ((Acquired)Checked(reply)).FencingToken }, sentAt);
    }

    private static ClientReply Checked(ClientReply reply) =>
        reply is RequestFailure failure ? throw RequestBuilder.ExceptionOf(failure, request: null) : reply;

    private byte[] Altered(byte[] value) =>
        bug == ConsumerBug.ListingHasNoToken && ConsumerCheckpoint.Decode(value) is { WaitingSince: not null } listing
            ? (listing with { Token = "" }).Encode()
            : value;

    private sealed class RangeLock : IRangeLock
    {
        private readonly ConsumerClient _client;
        private readonly Acquire _request;
        private readonly CancellationTokenSource _lost = new();
        private long _renewedAt;
        private bool _isReleased;

        public RangeLock(ConsumerClient client, Acquire request, long sentAt)
        {
            _client = client;
            _request = request;
            _renewedAt = sentAt;
            _ = RenewAsync();
        }

        public long FencingToken => _request.FencingToken;

        public CancellationToken Lost => _lost.Token;

        public bool IsHeld => !_isReleased && !_lost.IsCancellationRequested && Time.GetElapsedTime(_renewedAt) < _request.Duration;

        private TimeProvider Time => _client.Options.TimeProvider;

        public async ValueTask DisposeAsync()
        {
            _isReleased = true;
            _lost.Dispose();
            await _client.SendAsync(new Release(_request.Key, _request.Holder));
        }

        private async Task RenewAsync()
        {
            while (true)
            {
                await _client.Process.PassAsync(_request.Duration / 4);
                if (!IsHeld) break;
                var sentAt = Time.GetTimestamp();
                var reply = await _client.SendAsync(_request);
                if (!IsHeld || reply is not (Acquired or RequestFailure { IsTransient: true })) break;
                if (reply is Acquired) _renewedAt = sentAt;
            }

            if (!_isReleased) _lost.Cancel();
        }
    }
}
