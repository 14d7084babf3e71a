using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Sends the writes of contended keys to one node, the <em>executor</em>, where they share commits instead of conflicting. Used on the
/// first event loop, except where noted.
/// </summary>
/// <remarks>
/// <code>
/// CommandPipeline -> ForwardedBatch -> ForwardingQueue -> (lane) -> ForwardedRun -> TransactionEngine
/// </code>
/// Any node may run any command, so neither safety nor availability depends on the choice of the executor. A call that it has not run
/// runs on its connection's node.
/// </remarks>
internal sealed class CommandForwarder
{
    /// <summary>The writes of further groups run locally.</summary>
    private const int QueueLimit = 64;

    private readonly Dictionary<(ReplicaId, Token), ForwardingQueue> _busy = [];

    /// <summary>Queues are reused, because each leaves receipts.</summary>
    private readonly Stack<ForwardingQueue> _idle = new();
    private ImmutableList<IReadOnlySet<ReadOnlyMemory<byte>>> _unsettled = [];

    public CommandForwarder(RedisServices services, IRedisPeers peers)
    {
        (Services, Peers) = (services, peers);
        Keys = new ForwardedKeys(Environment, services.Prefixes);
        services.Transactions.Contended.Added += key => Environment.Detach(OnConflictAsync(key));
    }

    public RedisServices Services { get; }

    public IRedisPeers Peers { get; }

    public ForwardedKeys Keys { get; }

    public TransactionEnvironment Environment => Services.Transactions.Environment;

    /// <summary>Where a call should run; null for this node. Any loop may call it.</summary>
    public (ReplicaId Executor, Token Group)? RouteOf(DataCall call)
    {
        if (Keys.IsEmpty || Keys.FindGroup(call.Keys) is not { } group || Services.Cluster.Ring is not { } ring) return null;
        foreach (var owner in ring.OwnerIdsOf(ring.PartitionOf(group)))
        {
            if (owner == Peers.Self) return null;
            if (Peers.IsServing(owner) && !Peers.Ranking.HasRefusedWork(owner)) return (owner, group);
        }

        return null;
    }

    /// <summary>True if a write that was reported as uncertain could still take effect after this call. Any loop may call it.</summary>
    public bool IsUnsettled(DataCall call)
    {
        if (_unsettled.IsEmpty) return false;
        foreach (var keys in _unsettled)
        {
            if (keys.Overlaps(call.Keys.Select(use => use.Key))) return true;
        }

        return false;
    }

    public void Send(ForwardedBatch batch, (ReplicaId Executor, Token Group) route)
    {
        // The executor does not know this node's uncertain writes, which must not take effect after the batch.
        if (Services.Keys.Settler.StartSettling()) batch.Decline();
        else if (_busy.TryGetValue(route, out var queue)) queue.Add(batch);
        else if (_busy.Count + _unsettled.Count < QueueLimit) Environment.Detach(DrainAsync(batch, route));
        else batch.Decline();
    }

    /// <summary>Makes the keys unsettled until a task completes.</summary>
    public async Task HoldAsync(IReadOnlySet<ReadOnlyMemory<byte>> keys, Task settling)
    {
        _unsettled = _unsettled.Add(keys);
        try
        {
            await settling.ConfigureAwait(false);
        }
        finally
        {
            _unsettled = _unsettled.Remove(keys);
        }
    }

    /// <summary>Any loop may call it.</summary>
    private Task<bool> OnConflictAsync(ReadOnlyMemory<byte> key) => Services.CallFirstLoopAsync(() =>
    {
        Keys.Add(key);
        return ValueTask.FromResult(true);
    }).AsTask();

    private async Task DrainAsync(ForwardedBatch first, (ReplicaId Executor, Token Group) route)
    {
        var queue = _busy[route] = _idle.TryPop(out var idle) ? idle : new ForwardingQueue(this);
        queue.Add(first);
        try
        {
            if (await queue.DrainAsync(route.Executor).ConfigureAwait(false)) _idle.Push(queue);
        }
        finally
        {
            _busy.Remove(route);
            queue.DeclineAll();
        }
    }
}
