namespace AkkaKv.Storage;

/// <summary>Chooses the stacks to merge when a store exceeds its garbage limit.</summary>
/// <remarks>
/// A survey estimates every stack, so a large store uses its result for several plans. A plan follows each flush, so the garbage can
/// meanwhile grow by one flush for every <see cref="ShardingOptions.TablesPerStep"/> tables.
/// </remarks>
/// <param name="sharding">Provides the limit.</param>
/// <param name="fits">Whether a stack can be merged without splitting it first.</param>
internal sealed class GarbageSurvey(ShardingOptions sharding, Func<ShardStack, bool> fits)
{
    /// <summary>The garbage limit while the disk is nearly full, when space matters more than write amplification.</summary>
    private const double LowSpaceLimit = 0.02;

    /// <summary>Stacks in disjoint shards. Each is identified by the number of its oldest table.</summary>
    private readonly Queue<(Shard Shard, ulong OldestTable)> _chosen = new();

    private int _plansLeft;

    /// <summary>The next survey is due as soon as the chosen stacks have been handled.</summary>
    private bool _needsFollowUp;

    /// <summary>Makes the next plan survey the store again.</summary>
    public void Expire() => _plansLeft = 0;

    /// <summary>Returns the next stack to merge or split, if any.</summary>
    public ShardStack? Next(List<ShardedTable> tables, CompactionState state, SpaceEstimator space)
    {
        if (--_plansLeft > 0)
        {
            var stack = TakeChosen(tables, state);
            if (stack is not null || !_needsFollowUp)
                return stack;
        }

        Survey(tables, state, space);
        return TakeChosen(tables, state);
    }

    private static double RatioOf(SpaceEstimate estimate) => (double)estimate.ReclaimableBytes / LiveBytesOf(estimate);

    private static long LiveBytesOf(SpaceEstimate estimate) => Math.Max(1, estimate.TableBytes - estimate.ReclaimableBytes);

    private void Survey(List<ShardedTable> tables, CompactionState state, SpaceEstimator space)
    {
        _chosen.Clear();
        _plansLeft = sharding.StepsFor(tables.Count);
        _needsFollowUp = false;
        var limit = LimitFor(state);
        var total = space.Estimate(tables.Select(table => table.Info), keepsDeletes: false);
        var excessBytes = total.ReclaimableBytes - (limit * LiveBytesOf(total));
        if (excessBytes < 0)
            return;

        // If no stack that fits has enough garbage, the newer rows are in wider tables, which must be split first.
        var candidates = ShardStack.Of(tables, state.IsStuck)
            .Select(stack => (Stack: stack, Estimate: space.Estimate(stack.Tables.Select(table => table.Info), stack.HasOlderTables)))
            .Where(candidate => RatioOf(candidate.Estimate) >= limit / 2)
            .OrderByDescending(candidate => fits(candidate.Stack))
            .ThenByDescending(candidate => RatioOf(candidate.Estimate));
        foreach (var (stack, estimate) in candidates)
        {
            if (_chosen.Any(other => other.Shard.Range.Overlaps(stack.Shard.Range)))
                continue;

            _chosen.Enqueue((stack.Shard, stack.Runs[^1].Tables[0].Info.Number));
            excessBytes -= estimate.ReclaimableBytes;
            _needsFollowUp |= !fits(stack);
            if (excessBytes < 0 || _chosen.Count == _plansLeft)
                break;
        }

        // Without writes, no later plans would make the survey expire.
        _needsFollowUp |= _chosen.Count > 0 && (excessBytes >= 0 || state.IsIdle || state.IsSpaceLow);
    }

    private double LimitFor(CompactionState state)
    {
        if (state.IsSpaceLow)
            return LowSpaceLimit;
        return state.IsIdle ? sharding.GarbageLimit / 2 : sharding.GarbageLimit;
    }

    /// <summary>The tables may have changed since the survey, so the stack is built from the current ones.</summary>
    private ShardStack? TakeChosen(List<ShardedTable> tables, CompactionState state)
    {
        while (_chosen.TryDequeue(out var chosen))
        {
            var stack = ShardStack.OwnedBy(chosen.Shard, tables, state.IsStuck)
                .Find(stack => stack.Tables.Any(table => table.Info.Number == chosen.OldestTable));
            if (stack is not null)
                return stack;
        }

        return null;
    }
}
