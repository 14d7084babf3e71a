namespace AkkaKv.Node;

/// <summary>Describes the effect of the staged ring changes, with estimates of the data volume and transfer time.</summary>
internal static class PlanDescription
{
    public static PlanResponse Of(NodeParts node, IReadOnlyList<RingEdit> edits, RingPlan plan, bool withRing)
    {
        var ring = node.Context.Ring!;
        var partitionBytes = BytesPerPartition(node, ring);
        var (survivableNow, survivableDuringMoves) = plan.FailuresSurvived;
        // The plan assumes that all members are up. Members that are down already reduce the fault tolerance.
        var survivable = RingHealth.FailuresSurvivable(node.Context, node.Peers);
        return new PlanResponse
        {
            RingEpoch = plan.Before.Epoch,
            Edits = [.. edits.Select(edit => edit.TextIn(ring))],
            Warning = WarningOf(plan),
            Waiting = [.. node.Peers.Waiting.Outside(ring).Select(waiting => waiting.Name)],
            Members =
            [
                .. plan.Shares.Select(share => new PlanMemberInfo
                {
                    Name = share.Member.Name,
                    State = share.Member.State.ToString().ToLowerInvariant(),
                    Weight = share.Member.Weight,
                    Before = share.Before,
                    After = share.After,
                }),
            ],
            Streams =
            [
                .. plan.Streams.Select(stream =>
                    new PlanStreamInfo { From = stream.Source.Name, To = stream.Target.Name, Partitions = stream.Partitions }),
            ],
            Replicas = plan.After.Replicas,
            WriteQuorum = plan.After.WriteQuorum,
            ReadQuorum = plan.After.ReadQuorum,
            Moves = plan.Moves,
            Bytes = plan.Moves * partitionBytes,
            Seconds = Math.Ceiling(plan.Time(partitionBytes, node.Context.Settings.Transfers.BytesPerSecond).TotalSeconds),
            FailuresSurvivable = Math.Min(survivableNow, survivable),
            FailuresSurvivableMeanwhile = Math.Min(survivableDuringMoves, survivable),
            Ring = withRing ? ShortRing.Of(plan.After) : null,
        };
    }

    private static string? WarningOf(RingPlan plan) =>
        plan.Obstacle is { } obstacle ? $"This plan cannot be committed yet. {obstacle}"
        : Findings.RecoveryNeeded(plan.After) is { } needed ? $"{needed.What} Run: {needed.Command}"
        : null;

    /// <summary>The mean size of this node's partitions, used as an estimate for all partitions.</summary>
    private static long BytesPerPartition(NodeParts node, Ring ring)
    {
        var shape = new LeafShape(node.Context.Settings.Repair.LeafBits);
        var partitions = ring.Document.Partitions.Length;
        var owned = Enumerable.Range(0, partitions).Where(partition => ring.OwnerIdsOf(partition).Contains(node.Context.Self)).ToList();
        if (owned.Count == 0) return 0;
        return owned.Sum(partition =>
        {
            var (from, until) = shape.RowsOf(shape.RangeOf(partition, partitions));
            return node.Disk.Stores.Sum(store => store.ApproximateSize(from, until));
        }) / owned.Count;
    }
}
