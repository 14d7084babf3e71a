namespace AkkaKv.Node;

/// <summary>Describes the effect of the staged ring changes, with estimates of the data volume and transfer time.</summary>
internal static class PlanDescription
{
    public static PlanResponse Of(NodeParts node, IReadOnlyList<RingEdit> edits, RingPlan plan, PlannedReceiver[] receivers, bool withRing)
    {
        var ring = node.Context.Ring!;
        var partition = plan.Moves > 0 ? SamplePartition(node, ring, plan) : default;
        var share = node.Background.ShareOf(WorkClass.Move);
        var limit = PlannedReceiver.LowestRateLimit(receivers, assumed: node.Context.Settings.Transfers.BytesPerSecond);
        var duration = MoveEstimate.Of(plan, partition, limit, share);
        var (survivableNow, survivableDuringMoves) = plan.FailuresSurvived;
        // The plan assumes that all members are up. Members that are down already reduce the fault tolerance.
        var survivable = RingHealth.FailuresSurvivable(node);
        var survivableAfterward = Math.Max(0, RingMoves.FailuresSurvivedAfterMoves(plan.After));
        string?[] warnings =
        [
            WarningOf(plan) ?? PlannedReceiver.SpaceWarning(receivers, partition),
            ToleranceWarning(RingMoves.FailuresSurvivedAfterMoves(plan.Before), survivableAfterward),
            edits.Any(edit => edit is PartitionsEdit { Partitions: not null }) ? null : SplitNotice(plan),
            IndexEdit.RebuildWarning(plan.Before, plan.After),
        ];
        var risk = PairRisk.Of(plan.Before);
        var riskAfterward = PairRisk.Of(plan.After);
        return new PlanResponse
        {
            RingEpoch = plan.Before.Epoch,
            Edits = [.. edits.Select(edit => edit.TextIn(ring))],
            Warning = string.Join(' ', warnings.OfType<string>()) is { Length: > 0 } warning ? warning : null,
            Waiting = [.. node.Peers.Waiting.Outside(ring).Select(waiting => waiting.Name)],
            Members =
            [
                .. plan.Shares.Select(share => new PlanMemberInfo
                {
                    Name = share.Member.Name,
                    DataCenter = DataCenterLabel.Of(plan.After, share.Member) ?? DataCenterLabel.Of(plan.Before, share.Member),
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
            Bytes = plan.Moves * partition.Bytes,
            Seconds = Math.Ceiling(duration.TotalSeconds),
            FailuresSurvivable = Math.Clamp(survivableNow, 0, survivable),
            FailuresSurvivableMeanwhile = Math.Clamp(survivableDuringMoves, 0, survivable),
            FailuresSurvivableAfterward = survivableAfterward,
            FatalPairShare = risk.FatalShare,
            FatalPairShareAfterward = riskAfterward.FatalShare,
            MostPeersAfterward = riskAfterward.MostPeers,
            DataCenterLosses = DataCenterLoss.Of(plan.After),
            Ring = withRing ? ShortRing.Of(plan.After) : null,
        };
    }

    /// <summary>A plan that splits the partitions moves the smaller ones.</summary>
    private static PartitionSize SamplePartition(NodeParts node, Ring ring, RingPlan plan)
    {
        var size = PartitionSize.Sample(new StoreRows(node.Disk.Stores), ring, node.Context.Self);
        var parts = Math.Max(1, plan.After.Partitions.Length / ring.Document.Partitions.Length);
        return new PartitionSize(size.Bytes / parts, size.Rows / parts);
    }

    private static string? SplitNotice(RingPlan plan) => plan.After.Partitions.Length > plan.Before.Partitions.Length
        ? $"The {plan.Before.Partitions.Length} partitions are first split into {plan.After.Partitions.Length}, to keep the shares even."
        : null;

    private static string? ToleranceWarning(int before, int after)
    {
        if (after >= before) return null;
        var reduction = $"This change permanently lowers the number of node failures that the cluster survives from {before} to {after}.";
        return after == 0 ? $"{reduction} Any failure or restart will then make keys unavailable at the default quorums." : reduction;
    }

    private static string? WarningOf(RingPlan plan) =>
        plan.Obstacle is { } obstacle ? $"This plan cannot be committed yet. {obstacle}"
        : Findings.RecoveryNeeded(plan.After) is { } needed ? $"{needed.What} Run: {needed.Command}"
        : null;
}
