using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>
/// An in-memory cluster for tests. It uses the same versioning code as real nodes: a write replaces the versions that it has seen,
/// concurrent writes become siblings, and values expire according to <see cref="AkkaKvOptions.TimeProvider"/>. Thread-safe.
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

    /// <summary>
    /// Creates an empty cluster in which <c>lock/</c> and <c>counter/</c> are strong, as in every new cluster. Unlike a real one, it allows
    /// locks and counters on every key, until the application calls <see cref="AkkaKvDeclarationExtensions.DeclareAsync"/> or its host
    /// starts with declarations.
    /// </summary>
    /// <param name="options">The serializer and clock; null for the defaults. Connection options are ignored.</param>
    public InMemoryAkkaKv(AkkaKvOptions? options = null)
        : this(options, firstRules: [])
    {
    }

    private InMemoryAkkaKv(AkkaKvOptions? options, IEnumerable<RuleDeclaration> firstRules)
    {
        Options = (options ?? new AkkaKvOptions()).Connected();
        _cluster = new MemoryCluster(Options.TimeProvider, firstRules);
        _replica = _cluster.AddReplica();
    }

    /// <inheritdoc/>
    public AkkaKvOptions Options { get; }

    /// <summary>
    /// Creates an empty cluster that enforces the rules of strong keys: locks and counters require a strong key, a write with a stale
    /// context is rejected, and strong keys are unavailable on the other side of a <see cref="Partition"/>.
    /// </summary>
    /// <param name="prefixes">The prefixes of strong keys, as in <c>akkakv.cluster.consistency.strong</c>.</param>
    /// <param name="options">Serializer and clock; null for the defaults.</param>
    public static InMemoryAkkaKv WithStrongPrefixes(IEnumerable<string> prefixes, AkkaKvOptions? options = null) =>
        WithDeclarations(prefixes.Distinct().Aggregate(new AkkaKvDeclarations(), (all, prefix) => all.Strong(prefix)), options);

    /// <summary>
    /// Creates an empty cluster that has these rules, feeds and indexes, and enforces them like a real one. <c>lock/</c> and
    /// <c>counter/</c> are strong, unless they are declared otherwise.
    /// </summary>
    /// <param name="declarations">The application's declarations.</param>
    /// <param name="options">Serializer and clock; null for the defaults.</param>
    public static InMemoryAkkaKv WithDeclarations(AkkaKvDeclarations declarations, AkkaKvOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(declarations);
        var kv = new InMemoryAkkaKv(options, declarations.All.OfType<RuleDeclaration>());
        kv._replica.Handle(new Declare(declarations.All, IsCheckOnly: false));
        return kv;
    }

    /// <inheritdoc/>
    public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled<ClientReply>(cancellationToken);
        (RequestFailure Failure, bool TakesEffect) failure;
        lock (_gate)
        {
            if (!_failures.TryDequeue(out failure)) return Task.FromResult(ReplyAnnotations.Add(_replica.Handle(request), request));
        }

        if (failure.TakesEffect) _replica.Handle(request);
        return Task.FromResult(ReplyAnnotations.Add(failure.Failure, request));
    }

    /// <inheritdoc/>
    /// <remarks><see cref="FailNext()"/> does not affect watches, and there are no batches without events.</remarks>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
        MemoryWatch.ReadAsync(_replica, request, Options.TimeProvider, cancellationToken);

    /// <summary>
    /// Simulates a network partition and returns a client on the minority side, where strong keys, locks and <c>AddAsync</c> are
    /// unavailable. It starts with the current data, and neither side sees the other's later writes. Disposing it heals the partition and
    /// merges its writes into this cluster.
    /// </summary>
    public IAkkaKvClient Partition() => new MinorityClient(Options, _replica, _cluster.AddReplica(_replica));

    /// <summary>Makes the next request fail as in an outage, with <see cref="AkkaKvUnavailableException"/>.</summary>
    public void FailNext() => FailNext(new NotEnoughReplicas(2, 1));

    /// <summary>Makes the next request fail. Each call queues one failure.</summary>
    /// <param name="failure">The failure to return.</param>
    /// <param name="takesEffect">True to apply a write anyway, as can happen with a <see cref="RequestTimeout"/>.</param>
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

    /// <summary>The client on the minority side of a partition.</summary>
    private sealed class MinorityClient(AkkaKvOptions options, MemoryReplica origin, MemoryReplica replica) : IAkkaKvClient
    {
        public AkkaKvOptions Options => options;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default) =>
            cancellationToken.IsCancellationRequested
                ? Task.FromCanceled<ClientReply>(cancellationToken)
                : Task.FromResult(ReplyAnnotations.Add(replica.Handle(request), request));

        public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
            MemoryWatch.ReadAsync(replica, request, options.TimeProvider, cancellationToken);

        public ValueTask DisposeAsync()
        {
            replica.Close();
            origin.Merge(replica);
            return ValueTask.CompletedTask;
        }
    }
}
