namespace AkkaKv.Storage;

/// <summary>Chooses the stacks to merge when a store exceeds its garbage limit.</summary>
/// <remarks>
/// A survey estimates every stack, so a large store uses its result for several plans. A plan follows each flush, so the garbage can
/// meanwhile grow by one flush for every <see cref="ShardingOptions.TablesPerStep"/> tables. Every plan examines all tables
/// and ends with a manifest edit, so small stacks share one.
/// </remarks>
/// <param name="sharding">Provides the limit.</param>
/// <param name="groupBytes">The size up to which stacks are merged in one plan.</param>
/// <param name="fits">Whether a stack can be merged without splitting it first.</param>
internal sealed class GarbageSurvey(ShardingOptions sharding, long groupBytes, Func<ShardStack, bool> fits)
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

    /// <summary>Returns the next stacks to merge or split, if any. They are in disjoint shards.</summary>
    public List<ShardStack> Next(List<ShardedTable> tables, CompactionState state, SpaceEstimator space)
    {
        if (--_plansLeft > 0)
        {
            var stacks = TakeChosen(tables, state);
            if (stacks.Count > 0 || !_needsFollowUp)
                return stacks;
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
        var bytesLeft = _plansLeft * groupBytes;
        foreach (var (stack, estimate) in candidates)
        {
            if (_chosen.Any(other => other.Shard.Range.Overlaps(stack.Shard.Range)))
                continue;

            _chosen.Enqueue((stack.Shard, stack.Runs[^1].Tables[0].Info.Number));
            excessBytes -= estimate.ReclaimableBytes;
            _needsFollowUp |= !fits(stack);
            bytesLeft -= Math.Min(stack.Bytes, groupBytes);
            if (excessBytes < 0 || bytesLeft <= 0)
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

    /// <summary>The tables may have changed since the survey, so the stacks are built from the current ones.</summary>
    private List<ShardStack> TakeChosen(List<ShardedTable> tables, CompactionState state)
    {
        var stacks = new List<ShardStack>();
        var bytes = 0L;
        while (_chosen.TryPeek(out var chosen))
        {
            var stack = ShardStack.OwnedBy(chosen.Shard, tables, state.IsStuck)
                .Find(stack => stack.Tables.Any(table => table.Info.Number == chosen.OldestTable));
            if (stack is not null)
            {
                bytes += stack.Bytes;
                if (stacks.Count > 0 && bytes > groupBytes)
                    break;
                stacks.Add(stack);
            }

            _chosen.Dequeue();
        }

        return stacks;
    }
}
