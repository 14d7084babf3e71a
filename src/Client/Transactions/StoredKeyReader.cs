using System.Threading.Channels;

namespace AkkaKv.Protocol;

/// <summary>Reads the stored keys for a transaction's callback, one by one or in advance.</summary>
internal sealed class StoredKeyReader(IAkkaKvClient client, CancellationToken cancellationToken)
{
    /// <summary>A callback may start thousands of reads at once, which would overload the nodes and time out.</summary>
    private const int ReadsInFlightLimit = 128;

    /// <summary>Holds one item for each read in flight. Unlike a semaphore, it needs no disposal.</summary>
    private readonly Channel<bool> _readsInFlight = Channel.CreateBounded<bool>(ReadsInFlightLimit);
    private volatile AkkaKvException? _lastFailure;
    private Dictionary<ReadOnlyMemory<byte>, OperationResult> _prefetched = new(KeyComparer.Instance);

    /// <summary>True if the key has been prefetched. All such keys are from one moment.</summary>
    public bool HasPrefetched(ReadOnlyMemory<byte> key) => _prefetched.ContainsKey(key);

    public async Task<TransactionRead> ReadAsync(ReadOnlyMemory<byte> key) =>
        TransactionRead.Of(key, _prefetched.GetValueOrDefault(key) ?? await GetInTurnAsync(key).ConfigureAwait(false));

    /// <summary>Reads keys in one transaction. If that fails, for example because they are too large, they are read one by one.</summary>
    /// <param name="keys">The keys, which may repeat.</param>
    /// <param name="reservation">If not empty, the keys stay locked for a commit with this reservation.</param>
    public async Task<RequestFailure?> PrefetchAsync(IEnumerable<ReadOnlyMemory<byte>> keys, Guid reservation = default)
    {
        var request = new Transact([], [.. keys.Distinct(KeyComparer.Instance).Select(key => new Get(key))])
        {
            Reservation = reservation,
            ReservesFor = reservation == Guid.Empty ? TimeSpan.Zero : Reserve.MaximumDuration,
        };
        var reply = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
        var results = (reply as Transacted)?.Results ?? [];
        _prefetched = request.Operations.Zip(results).ToDictionary(pair => pair.First.Key, pair => pair.Second, KeyComparer.Instance);
        return reply as RequestFailure;
    }

    public void DiscardPrefetched() => _prefetched = new(KeyComparer.Instance);

    private async Task<OperationResult> GetInTurnAsync(ReadOnlyMemory<byte> key)
    {
        var earlierFailure = _lastFailure;
        await _readsInFlight.Writer.WriteAsync(true, cancellationToken).ConfigureAwait(false);
        try
        {
            // During an outage, the waiting reads would otherwise time out one group after another.
            if (_lastFailure is { } failure && failure != earlierFailure) throw failure;
            return await GetAsync(key).ConfigureAwait(false);
        }
        catch (AkkaKvException e) when (e.Failure.IsTransient)
        {
            _lastFailure = e;
            throw;
        }
        finally
        {
            _readsInFlight.Reader.TryRead(out _);
        }
    }

    private async Task<OperationResult> GetAsync(ReadOnlyMemory<byte> key) =>
        await SharedReads.Of(client).GetAsync(key, cancellationToken).ConfigureAwait(false) switch
        {
            NotFound => new OperationResult(""),
            Found { Versions: [var only] } found => new(found.Version)
            {
                Value = only.Value,
                ContentType = only.ContentType,
                ExpiresAtUnixMilliseconds = only.ExpiresAtUnixMilliseconds,
            },
            // The node explains why a transaction cannot read siblings.
            _ => (await client.TransactAsync(new Transact([], [new Get(key)]), cancellationToken).ConfigureAwait(false)).Results[0],
        };
}
