using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>Consecutive runs of similar size that one shard owns. They are merged once there are enough of them.</summary>
/// <param name="Stack">The stack that contains them.</param>
/// <param name="Runs">The runs, newest first, including any narrower ones between them.</param>
/// <param name="Count">The number of runs that the shard owns.</param>
internal sealed record Tier(ShardStack Stack, ImmutableArray<ShardRun> Runs, int Count)
{
    public long Bytes => Runs.Sum(run => run.Bytes);

    /// <summary>Divides a stack into tiers.</summary>
    /// <param name="stack">The stack.</param>
    /// <param name="sizeRatio">A run that is this many times larger than all newer runs of a tier starts the next tier.</param>
    /// <param name="limitBytes">The maximum size of the narrower runs in a tier.</param>
    public static IEnumerable<Tier> Of(ShardStack stack, double sizeRatio, long limitBytes)
    {
        var (runs, between) = (new List<ShardRun>(), new List<ShardRun>());
        var (count, largest, narrowerBytes) = (0, 0L, 0L);

        foreach (var run in stack.Runs)
        {
            if (!run.IsOwnedBy(stack.Shard))
            {
                between.Add(run);
                narrowerBytes += run.Bytes;
                continue;
            }

            if (count > 0 && run.Bytes <= sizeRatio * largest && narrowerBytes <= limitBytes)
            {
                runs.AddRange(between);
            }
            else
            {
                if (count > 0)
                    yield return new Tier(stack, [.. runs], count);
                runs.Clear();
                (count, largest, narrowerBytes) = (0, 0, 0);
            }

            between.Clear();
            runs.Add(run);
            (count, largest) = (count + 1, Math.Max(largest, run.Bytes));
        }

        if (count > 0)
            yield return new Tier(stack, [.. runs], count);
    }
}
