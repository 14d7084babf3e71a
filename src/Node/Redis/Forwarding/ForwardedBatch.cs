using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Consecutive calls of one connection that another node runs.</summary>
internal sealed class ForwardedBatch(RedisSession session) : IPipelineBatch
{
    private readonly List<DataCall> _calls = [];

    /// <summary>Null if the outcome is unknown.</summary>
    private Wire.PipelineReplies? _replies;

    public Wire.ForwardedPipeline Request { get; } = new()
    {
        Database = (uint)session.Database,
        Grants = { session.Connection.DelegateRights().Select(AccessPolicyCodec.ToWire) },
    };

    /// <summary>The keys that the calls name.</summary>
    public HashSet<ReadOnlyMemory<byte>> Keys { get; } = new(KeyComparer.Instance);

    public ForwardedSize Size { get; private set; }

    /// <summary>The route of the first call that has one.</summary>
    public (ReplicaId Executor, Token Group)? Route { get; private set; }

    /// <summary>Completed on the first loop; with null if the outcome is unknown.</summary>
    public TaskCompletionSource<Wire.PipelineReplies?> Outcome { get; } = new();

    public int Count => _calls.Count;

    public int AnsweredCount => _replies?.Calls.Count ?? Count;

    /// <summary>True if the batch would take an element for a client that has left.</summary>
    public bool IsAbandoned => _calls.Exists(call => call.NeedsClient) && session.Connection.HasClientLeft;

    /// <summary>Adds a call, unless it must run on this node or does not fit.</summary>
    public bool TryAdd(DataCall call)
    {
        if (call.ExpectsOutage) return false;
        var keys = call.Keys.Select(use => use.Key).Take(Transaction.OrdinaryKeys).Where(key => !Keys.Contains(key)).ToList();
        var ring = session.Services.Cluster.Ring!;
        if (keys.Exists(key => TransactionView.Validate(key, ring) is not null) || ForwardingCodec.ToWire(call) is not { } wire)
            return false;
        var size = Size + new ForwardedSize(1, keys.Count, wire.CalculateSize() + (Count == 0 ? Request.CalculateSize() : 0));
        if (!size.Fits) return false;
        Size = size;
        Route ??= session.Services.Forwarder!.RouteOf(call);
        Keys.UnionWith(keys);
        Request.Calls.Add(wire);
        _calls.Add(call);
        return true;
    }

    /// <summary>Reports that none of the calls has run, or ever will.</summary>
    public void Decline() => Outcome.TrySetResult(new Wire.PipelineReplies());

    public async ValueTask<bool> CommitAsync()
    {
        _replies = await session.Services.CallFirstLoopAsync<Wire.PipelineReplies?>(() =>
        {
            session.Services.Forwarder!.Send(this, Route!.Value);
            return new(Outcome.Task);
        }).ConfigureAwait(false);
        return true;
    }

    public ValueTask<RespValue> ReplyAsync(int index) => _replies?.Calls[index] is { } reply
        ? DeferredCommand.RunAsync(reply.Deferred.Select(ForwardingCodec.FromWire), session, ForwardingCodec.ReplyOf(reply))
        : new(RedisFailures.ToError(new RequestTimeout(0, 0), _calls[index].MayWrite));
}

/// <summary>The size of a batch or a request. The limits leave room in a transaction for keys that scripts do not declare.</summary>
internal readonly record struct ForwardedSize(int Calls, int Keys, long Bytes)
{
    public const int KeyLimit = Transaction.OrdinaryKeys / 2;
    public const int BytesLimit = 256 * 1024;

    private const int CallLimit = 256;

    public bool Fits => Calls <= CallLimit && Keys <= KeyLimit && Bytes <= BytesLimit;

    public static ForwardedSize operator +(ForwardedSize left, ForwardedSize right) =>
        new(left.Calls + right.Calls, left.Keys + right.Keys, left.Bytes + right.Bytes);
}
