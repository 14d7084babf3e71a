using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>The calls that one connection of another node has forwarded.</summary>
internal sealed record DelegatedPipeline(DelegatedConnection Connection, List<DataCall> Calls);

/// <summary>Runs the pipelines of a forwarded request, and collects their replies for its receipt.</summary>
/// <remarks>
/// A pipeline ends before a call that is aborted, denied, or has a large reply. Its own node runs that call, and reports the error. The
/// pipelines that have not begun when the batch ends get no entry, and are sent again.
/// </remarks>
internal sealed class ForwardedCalls(KeyQueues queues, List<DelegatedPipeline> pipelines) : CallBatch(queues)
{
    /// <summary>The index of the running pipeline.</summary>
    private int _pipeline;

    /// <summary>The wire form of the running call's reply.</summary>
    private Wire.CallReply? _reply;
    private int _replyBytes;

    /// <summary>The replies of the last run, for the pipelines from the first.</summary>
    public List<Wire.PipelineReplies> Replies { get; } = [];

    protected override void Restart()
    {
        Replies.Clear();
        _pipeline = 0;
        _replyBytes = 0;
    }

    protected override ICall? Peek(KeyView view)
    {
        for (; _pipeline < pipelines.Count; _pipeline++)
        {
            var (connection, calls) = pipelines[_pipeline];
            var answered = _pipeline < Replies.Count ? Replies[_pipeline].Calls.Count : 0;
            connection.WasDenied = false;
            if (answered < calls.Count) return calls[answered];
            EnsureEntry();
        }

        return null;
    }

    protected override CallResult Review(CallResult result)
    {
        _reply = ToWire(result);
        return _reply is null ? CallResult.Aborted(RespValue.Null) : result;
    }

    protected override bool Record(CallResult result, KeyView view)
    {
        EnsureEntry();
        if (!HasReply(result))
        {
            _pipeline++;
            return true;
        }

        Replies[_pipeline].Calls.Add(_reply);
        _replyBytes += _reply!.CalculateSize();
        return _replyBytes < ForwardedSize.BytesLimit && ((TransactionKeyView)view).KeyCount <= ForwardedSize.KeyLimit;
    }

    /// <summary>A call that lacks pages runs again, unless its collection is damaged.</summary>
    private static bool HasReply(CallResult result) => result.Outcome is CallOutcome.Done or CallOutcome.NeedsPages;

    /// <summary>The wire format of forwarded replies has no such kind.</summary>
    private static bool HasEncodedPart(in RespValue reply)
    {
        foreach (ref readonly var item in reply.Items)
        {
            if (HasEncodedPart(item)) return true;
        }

        return reply.Kind == RespKind.Encoded;
    }

    /// <summary>Returns null if the call must run on its own node.</summary>
    private Wire.CallReply? ToWire(CallResult result)
    {
        if (!HasReply(result) || result.Reply.IsClusterFailure || pipelines[_pipeline].Connection.WasDenied) return null;
        if (result.Reply.Limit != RedisLimit.None || ReplyBudget.SizeOf(result.Reply) > ForwardedSize.BytesLimit) return null;
        if (HasEncodedPart(result.Reply)) return null;
        var wire = ForwardingCodec.ToWire(result.Reply, result.Deferred ?? []);
        return wire.CalculateSize() <= ForwardedSize.BytesLimit ? wire : null;
    }

    private void EnsureEntry()
    {
        if (Replies.Count == _pipeline) Replies.Add(new Wire.PipelineReplies());
    }
}
