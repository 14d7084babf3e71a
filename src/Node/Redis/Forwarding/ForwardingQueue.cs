using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>The batches on their way to one executor, at most one for each connection. One request is in flight at a time.</summary>
/// <remarks>
/// The executor commits a request's replies in a receipt. Without a response, this node <em>settles</em> the request by running
/// an empty one with the same stamp. That either finds the replies, or leaves a receipt which prevents the original from running.
/// </remarks>
internal sealed class ForwardingQueue(CommandForwarder forwarder)
{
    private const int GatherMilliseconds = 1;
    private const int SettlePauseMilliseconds = 100;

    private readonly ReceiptWriters _writers = new(forwarder.Environment);
    private readonly List<ForwardedBatch> _waiting = [];
    private IEnumerable<string> _missingScripts = [];

    private RedisServices Services => forwarder.Services;

    private TransactionEnvironment Environment => forwarder.Environment;

    private int TimeoutMilliseconds => (int)Services.Cluster.RequestTimeout.TotalMilliseconds;

    public void Add(ForwardedBatch batch) => _waiting.Add(batch);

    /// <summary>Sends requests until no batch waits. Returns false if the executor has failed; the queue must not be reused then.</summary>
    public async Task<bool> DrainAsync(ReplicaId executor)
    {
        while (_waiting.Count > 0)
        {
            // Let the other commands of this loop iteration join the request.
            await Services.Cluster.DelayAsync(0).ConfigureAwait(false);
            DeclineAbandoned();
            if (_waiting.Count == 0) break;
            var batches = TakeBatches();
            try
            {
                if (!await SendAsync(executor, batches).ConfigureAwait(false)) return false;
            }
            catch (Exception e)
            {
                foreach (var batch in batches) batch.Outcome.TrySetException(e);
                throw;
            }

            // The clients that were just answered are about to send again. They would otherwise wait for a whole request.
            if (batches.Count + _waiting.Count > 1) await Services.Cluster.DelayAsync(GatherMilliseconds).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Returns the batches that have not been sent to their connections.</summary>
    public void DeclineAll()
    {
        ForwardedBatch[] batches = [.. _waiting];
        _waiting.Clear();
        foreach (var batch in batches) batch.Decline();
    }

    private void DeclineAbandoned()
    {
        foreach (var batch in _waiting.FindAll(batch => batch.IsAbandoned))
        {
            _waiting.Remove(batch);
            batch.Decline();
        }
    }

    private List<ForwardedBatch> TakeBatches()
    {
        var (count, size) = (1, _waiting[0].Size);
        while (count < _waiting.Count && (size += _waiting[count].Size).Fits) count++;
        var batches = _waiting[..count];
        _waiting.RemoveRange(0, count);
        return batches;
    }

    private async Task<bool> SendAsync(ReplicaId executor, List<ForwardedBatch> batches)
    {
        var (request, sentAt) = (CreateRequest(batches), Environment.Now);
        var replies = await AskAsync(executor, request).ConfigureAwait(false);
        var hasRun = replies?.Pipelines.Count > 0;
        if (!hasRun) forwarder.Peers.Ranking.OnRefusedWork(executor);
        replies ??= await SettleAsync(request, sentAt + (2 * TimeoutMilliseconds)).ConfigureAwait(false);
        if (replies is null)
        {
            var settling = SettleAsync(request, sentAt + (long)Transact.RetryWindow.TotalMilliseconds);
            Environment.Detach(forwarder.HoldAsync(batches.SelectMany(batch => batch.Keys).ToHashSet(KeyComparer.Instance), settling));
            foreach (var batch in batches) batch.Outcome.SetResult(null);
            return false;
        }

        _missingScripts = replies.MissingScripts;
        _waiting.InsertRange(0, batches[replies.Pipelines.Count..]);
        Environment.Meters.ForwardedCommands.Add(replies.Pipelines.Sum(pipeline => pipeline.Calls.Count));
        foreach (var (batch, reply) in batches.Zip(replies.Pipelines)) batch.Outcome.SetResult(reply);
        return hasRun;
    }

    private Wire.ForwardCommands CreateRequest(List<ForwardedBatch> batches)
    {
        var id = _writers.Next(batches.SelectMany(batch => batch.Keys));
        var scriptBytes = 0;
        var scripts = _missingScripts.Select(hash => Services.Scripts.Cache.Find(hash)).OfType<Script>()
            .TakeWhile(script => (scriptBytes += script.Source.Length) <= ForwardedSize.BytesLimit);
        return new Wire.ForwardCommands
        {
            Writer = ByteString.CopyFrom(id.Source.ToByteArray()),
            Stamp = id.Number,
            SettingsHash = ForwardingCodec.HashSettings(Services),
            Pipelines = { batches.Select(batch => batch.Request) },
            Scripts = { scripts.Select(script => UnsafeByteOperations.UnsafeWrap(script.Source)) },
        };
    }

    private async Task<Wire.ForwardedReplies?> AskAsync(ReplicaId executor, Wire.ForwardCommands request)
    {
        var response = forwarder.Peers.ForwardAsync(executor, new ForwardCommands(request));
        await Task.WhenAny(response, Services.Cluster.DelayAsync(TimeoutMilliseconds / 2).AsTask()).ConfigureAwait(false);
        return response.IsCompleted ? (await response.ConfigureAwait(false) as ForwardedReplies)?.Body : null;
    }

    /// <summary>Returns null if the outcome is still unknown at the deadline.</summary>
    private async Task<Wire.ForwardedReplies?> SettleAsync(Wire.ForwardCommands request, long deadline)
    {
        var empty = new Wire.ForwardCommands { Writer = request.Writer, Stamp = request.Stamp };
        do
        {
            if (await new ForwardedRun(Services, empty).CommitAsync().ConfigureAwait(false) is ForwardedReplies found) return found.Body;
            await Services.Cluster.DelayAsync(SettlePauseMilliseconds).ConfigureAwait(false);
        }
        while (Environment.Now < deadline);
        return null;
    }
}
