using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>
/// A cluster in memory, for tests. It keeps versions with the nodes' own code: a write replaces what it has seen, concurrent writes become siblings,
/// values expire by <see cref="AkkaKvOptions.TimeProvider"/>. Thread-safe.
/// </summary>
/// <example>
/// <code>
/// await using var kv = new InMemoryAkkaKv();
/// await kv.PutAsync("name", "john");
/// </code>
/// </example>
public sealed class InMemoryAkkaKv : IAkkaKvClient
{
    private readonly MemoryCluster _cluster;
    private readonly MemoryReplica _replica;
    private readonly Lock _gate = new();
    private readonly Queue<(RequestFailure Failure, bool TakesEffect)> _failures = new();

    /// <summary>An empty cluster of ordinary keys. Unlike a real one, it allows locks and counters on every key.</summary>
    /// <param name="options">Serializer and clock; null for the defaults. Nothing connects anywhere.</param>
    public InMemoryAkkaKv(AkkaKvOptions? options = null)
        : this(strongPrefixes: default(byte[][]), options)
    {
    }

    private InMemoryAkkaKv(byte[][]? strongPrefixes, AkkaKvOptions? options)
    {
        Options = (options ?? new AkkaKvOptions()).Connected();
        _cluster = new MemoryCluster(Options.TimeProvider, strongPrefixes);
        _replica = _cluster.AddReplica();
    }

    /// <inheritdoc/>
    public AkkaKvOptions Options { get; }

    /// <summary>
    /// An empty cluster that enforces the rules of strong keys: locks and counters need one, a write with a stale context is refused, and
    /// the other side of a <see cref="Partition"/> cannot use them.
    /// </summary>
    /// <param name="prefixes">The prefixes of strong keys, as in <c>akkakv.cluster.consistency.strong</c>.</param>
    /// <param name="options">Serializer and clock; null for the defaults.</param>
    public static InMemoryAkkaKv WithStrongPrefixes(IEnumerable<string> prefixes, AkkaKvOptions? options = null) =>
        new([.. prefixes.Select(prefix => KeyText.ToBytes(prefix).ToArray())], options);

    /// <inheritdoc/>
    public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled<ClientReply>(cancellationToken);
        (RequestFailure Failure, bool TakesEffect) failure;
        lock (_gate)
        {
            if (!_failures.TryDequeue(out failure)) return Task.FromResult(_replica.Answer(request));
        }

        if (failure.TakesEffect) _replica.Answer(request);
        return Task.FromResult<ClientReply>(failure.Failure);
    }

    /// <summary>
    /// A second client, behind a cut network: it sees what is there now, and from then on neither sees the other's writes. Disposing it ends the cut, and
    /// both sides' writes are merged here. It is on the minority side, where strong keys, locks and counters are unavailable.
    /// </summary>
    public IAkkaKvClient Partition() => new CutOffClient(Options, _replica, _cluster.AddReplica(_replica));

    /// <summary>Answers the next request with a failure. Several calls are for as many requests.</summary>
    /// <param name="failure">The answer.</param>
    /// <param name="takesEffect">True if a write happens all the same, as it may when the answer is a <see cref="RequestTimeout"/>.</param>
    public void FailNext(RequestFailure failure, bool takesEffect = false)
    {
        ArgumentNullException.ThrowIfNull(failure);
        lock (_gate) _failures.Enqueue((failure, takesEffect));
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _replica.Close();
        return ValueTask.CompletedTask;
    }

    /// <summary>The client on the other side of the cut.</summary>
    private sealed class CutOffClient(AkkaKvOptions options, MemoryReplica origin, MemoryReplica replica) : IAkkaKvClient
    {
        public AkkaKvOptions Options => options;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
            cancellationToken.IsCancellationRequested ? Task.FromCanceled<ClientReply>(cancellationToken) : Task.FromResult(replica.Answer(request));

        public ValueTask DisposeAsync()
        {
            replica.Close();
            origin.Merge(replica);
            return ValueTask.CompletedTask;
        }
    }
}
