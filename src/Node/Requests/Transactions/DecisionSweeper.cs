using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Retires the decision keys that their owners have abandoned, and all decision keys before strong keys become ordinary.</summary>
/// <param name="engine">The node's transactions.</param>
/// <param name="proposeAsync">Proposes a ring change, and ignores a failure.</param>
internal sealed class DecisionSweeper(TransactionEngine engine, Func<RingUpdate, Task> proposeAsync)
{
    private const int Concurrency = 32;
    private const int SeenLimit = 65_536;

    /// <summary>The decision keys in the previous listing, with their ETags.</summary>
    private HashSet<(Guid Id, string ETag)> _seen = [];
    private long _dueAt;

    /// <summary>A key that has not changed for this long is retired. A live owner deletes its unused keys sooner.</summary>
    public int IntervalMilliseconds { get; init; } = DecisionPool.IdleMilliseconds * 3 / 2;

    private IClusterClient Cluster => engine.Environment.Cluster;

    /// <summary>Called about once a second, one call at a time.</summary>
    /// <param name="isLeader">True if this node should look for abandoned keys. Several leaders only repeat each other's work.</param>
    public async Task RunAsync(bool isLeader)
    {
        if (Cluster.Ring is not { } ring || !ring.Document.Features.Contains(NodeFeature.Transactions)) return;
        if (ring is { Document.DeferredRules.KnownInEpoch: > 0 and var epoch, IsMoving: false })
        {
            // A majority could miss a key whose only copy in it is hidden by a delete that is never chosen.
            if (await RetireAsync(Consistency.All, _ => true).ConfigureAwait(false)
                && await new CollectionSearch(engine, ring.Document).FindObstacleAsync().ConfigureAwait(false) is null)
                await proposeAsync(current => RuleChange.Drained(current, epoch)).ConfigureAwait(false);
        }
        else if (isLeader && engine.Environment.Now >= _dueAt)
        {
            (var previous, _seen) = (_seen, []);
            await RetireAsync(Consistency.Quorum, key => _seen.Count < SeenLimit && _seen.Add(key) && previous.Contains(key))
                .ConfigureAwait(false);
            _dueAt = engine.Environment.Now + IntervalMilliseconds;
        }
    }

    /// <summary>Returns true if the listing was complete, and all selected keys were retired.</summary>
    private async Task<bool> RetireAsync(Consistency level, Func<(Guid Id, string ETag), bool> isSelected)
    {
        var isComplete = true;
        var list = new ListKeys { Prefix = TransactionKeys.DecisionPrefix, OmitsValues = true, R = level, IsFromNode = true };
        while (await Cluster.SendAsync(list).ConfigureAwait(false) is KeyPage page)
        {
            await StepSender.ForEachAsync(page.Rows, RetireRowAsync, Concurrency).ConfigureAwait(false);
            if (page.Next.IsEmpty) return isComplete;
            list = list with { From = page.Next };
        }

        return false;

        async ValueTask RetireRowAsync(ScanRow row)
        {
            if (TransactionKeys.DecisionOf(row.Key.Span) is not { } id || !isSelected((id, row.Row.ETag))) return;
            if (!await engine.Recovery.RetireAsync(id).ConfigureAwait(false)) isComplete = false;
        }
    }
}
