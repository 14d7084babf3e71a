using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Commits a forwarded request and its receipt in one transaction. Used on the first event loop.</summary>
internal sealed class ForwardedRun(RedisServices services, Wire.ForwardCommands request)
{
    /// <summary>How long after a request was sent its blocked clients are presumed to be connected.</summary>
    private const int ClientPresenceMilliseconds = 200;

    private static readonly ReplicaRefusal _unknown = new(RefusalReason.Overloaded, "the commands were not confirmed");

    private readonly List<DelegatedPipeline> _pipelines = [];
    private readonly HashSet<string> _missingScripts = [];

    /// <summary>The outcome of the last run; null if the receipt no longer tells.</summary>
    private Wire.ForwardedReplies? _replies;

    private WriteId Id => new(new Guid(request.Writer.Span), request.Stamp);

    private long AgeMilliseconds =>
        services.Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds() - new HybridTimestamp(Id.Number).UnixMilliseconds;

    /// <summary>Never throws.</summary>
    public async Task<ReplicaReply> CommitAsync()
    {
        var engine = services.Transactions;
        var batch = new ForwardedCalls(services.Keys, _pipelines);
        try
        {
            if (request.SettingsHash == ForwardingCodec.HashSettings(services)) Decode();
            var uses = _pipelines.SelectMany(pipeline => pipeline.Calls).SelectMany(call => call.Keys)
                .Append(new KeyUse(TransactionKeys.Receipt(Id.Source), KeyAccess.Update));
            // The sender would not wait for a large transaction. It runs the calls itself.
            var transaction = CommandKeys.Declare(view => RunAsync(view, batch), [.. uses]) with { MayGrow = false };
            var failure = await engine.RunAsync(transaction, services.Cluster.RequestTimeout / 2).ConfigureAwait(false);
            return failure is null && _replies is not null ? new ForwardedReplies(_replies) : _unknown;
        }
        catch (Exception e)
        {
            engine.Environment.Report(e);
            return _unknown;
        }
        finally
        {
            batch.ReleaseReplies();
        }
    }

    private void Decode()
    {
        foreach (var source in request.Scripts) services.Scripts.TryAdd(source.Span, out _, out _);
        foreach (var pipeline in request.Pipelines)
        {
            var connection = new DelegatedConnection(pipeline.Grants, () => AgeMilliseconds > ClientPresenceMilliseconds);
            var session = new RedisSession(services, connection) { Database = (int)pipeline.Database };
            var calls = pipeline.Calls.Select(call => ForwardingCodec.FromWire(call, session))
                .TakeWhile(call => call?.Commands.All(command => IsPrepared(session, command)) == true);
            _pipelines.Add(new DelegatedPipeline(connection, [.. calls.OfType<DataCall>()]));
        }
    }

    private bool IsPrepared(RedisSession session, QueuedCommand queued)
    {
        if ((queued.Command as ScriptCommand)?.Prepare(session, queued.Arguments) is null) return true;
        _missingScripts.Add(queued.Arguments.Excerpt(1));
        return false;
    }

    private async ValueTask RunAsync(TransactionView view, ForwardedCalls batch)
    {
        var receiptKey = TransactionKeys.Receipt(Id.Source);
        var last = view.Read(receiptKey).Value is { } stored ? Wire.ForwardedReplies.Parser.ParseFrom(stored.Bytes.Span) : null;
        _replies = last?.Stamp == Id.Number ? last : null;
        if (_replies is not null || services.Cluster.ClockFault is not null) return;
        if (ClientTransaction.ValidateAge(Id, view.Now, last?.Stamp ?? 0) is not null) return;

        var replies = new Wire.ForwardedReplies { Stamp = Id.Number, MissingScripts = { _missingScripts } };
        // The sender of an older request may be about to report it as uncertain.
        var age = view.Now - new HybridTimestamp(Id.Number).UnixMilliseconds;
        if (age < services.Cluster.RequestTimeout.TotalMilliseconds)
        {
            await batch.RunAsync(new TransactionKeyView(services.Keys, view)).ConfigureAwait(false);
            replies.Pipelines.Add(batch.Replies);
        }

        view.Set(receiptKey, new StoredValue(replies.ToByteArray(), "", ClientTransaction.ReceiptExpiryOf(Id, view.Now)));
        _replies = replies;
    }
}
