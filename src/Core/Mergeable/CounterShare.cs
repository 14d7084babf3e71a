namespace AkkaKv.Protocol;

/// <summary>Consecutive writes of one actor, from the end of the previous run.</summary>
/// <param name="Last">The dot counter of the last write.</param>
/// <param name="Sum">What the writes have added.</param>
/// <param name="IsUniform">True if each has added the same amount, so that the run can be split.</param>
internal readonly record struct CounterRun(ulong Last, Int128 Sum, bool IsUniform);

/// <summary>An addition that does not count, because another attempt of the same write does, or was deleted.</summary>
internal readonly record struct CanceledAddition(ulong Counter, long Amount);

/// <summary>What one actor has added to a counter. Only that actor extends it, so a merge keeps the longest. Immutable.</summary>
/// <remarks>
/// A delete knows only the dot counter up to which it has seen a share. The share therefore keeps a short history of its amounts, from
/// which a merge subtracts that part. If the history is too coarse there, the whole run stays, so that no unseen addition is lost.
/// </remarks>
/// <param name="Actor">The actor.</param>
/// <param name="First">The dot counter at which the share begins. The actor's earlier additions were deleted.</param>
/// <param name="Runs">At least one, in order.</param>
internal sealed record CounterShare(VersionActor Actor, ulong First, CounterRun[] Runs)
{
    /// <summary>The number of recent runs that a share keeps apart.</summary>
    public const int RunLimit = 64;

    /// <summary>In the order of their counters, which exceed <see cref="FinalUpTo"/>.</summary>
    public CanceledAddition[] Canceled { get; init; } = [];

    /// <summary>Up to this dot counter, the canceled additions have been subtracted from the runs, and no more are accepted.</summary>
    public ulong FinalUpTo { get; init; }

    /// <summary>The latest dot counter to which the share of a pruned actor was added; 0 if there is none.</summary>
    public ulong InheritedUpTo { get; init; }

    public ulong Last => Runs[^1].Last;

    public Int128 Total
    {
        get
        {
            Int128 total = 0;
            foreach (var run in Runs) total += run.Sum;
            foreach (var addition in Canceled) total -= addition.Amount;
            return total;
        }
    }

    public static CounterShare Begin(Dot dot, long amount) => new(dot.Actor, dot.Counter, [new(dot.Counter, amount, IsUniform: true)]);

    /// <summary>Adds each share of a pruned actor to the write that succeeded it, so that all siblings do so alike.</summary>
    public static CounterShare[] WithoutPruned(CounterShare[] shares, Lineage lineage, Func<VersionActor, bool> isPruned)
    {
        if (!Array.Exists(shares, share => isPruned(share.Actor))) return shares;
        List<CounterShare> kept = [.. shares];
        foreach (var share in shares.Where(share => isPruned(share.Actor)))
        {
            if (lineage.FirstSuccessor(share.Actor, dot => !isPruned(dot.Actor)) is not { } heir) continue;
            var index = kept.FindIndex(other => other.Actor == heir.Actor && other.First <= heir.Counter && heir.Counter <= other.Last);
            if (index < 0) continue;
            var inheritedUpTo = Math.Max(kept[index].InheritedUpTo, heir.Counter);
            kept[index] = kept[index].Collapse(heir.Counter, share.Total) with { InheritedUpTo = inheritedUpTo };
            kept.Remove(share);
        }

        return [.. kept];
    }

    /// <summary>True if some shares lack that of an actor because a successor has inherited it, not because it was deleted.</summary>
    /// <remarks>The vector cannot tell, because a replica that missed the purge can bring the actor's entry back.</remarks>
    public static bool IsInherited(VersionActor actor, CounterShare[] shares, Lineage lineage)
    {
        return !Array.Exists(shares, share => share.Actor == actor) && lineage.FirstSuccessor(actor, HasInherited) is not null;

        bool HasInherited(Dot heir) =>
            Array.Exists(shares, share => share.Actor == heir.Actor && share.First <= heir.Counter && heir.Counter <= share.InheritedUpTo);
    }

    /// <summary>Joins the shares of one actor from two generations.</summary>
    public static CounterShare Join(CounterShare earlier, CounterShare later)
    {
        if (later.After(earlier.Last) is not { } rest) return earlier;
        if (rest.FinalUpTo > 0) earlier = earlier.FinalizeBelow(rest.First);
        CounterRun[] gap = rest.First > earlier.Last + 1 ? [new CounterRun(rest.First - 1, 0, IsUniform: true)] : [];
        return new CounterShare(earlier.Actor, earlier.First, [.. earlier.Runs, .. gap, .. rest.Runs])
        {
            Canceled = [.. earlier.Canceled, .. rest.Canceled],
            FinalUpTo = Math.Max(earlier.FinalUpTo, rest.FinalUpTo),
            InheritedUpTo = Math.Max(earlier.InheritedUpTo, rest.InheritedUpTo),
        };
    }

    public bool CanCancel(ulong counter) => counter >= First && counter > FinalUpTo && counter <= Last;

    /// <summary>Appends an addition.</summary>
    /// <param name="counter">Its dot counter.</param>
    /// <param name="amount">The amount.</param>
    /// <param name="hasOutage">True to keep the runs from before an outage, because an unreachable replica may have deleted them.</param>
    public CounterShare Add(ulong counter, long amount, bool hasOutage)
    {
        Invariant.Assert(counter > Last);
        List<CounterRun> runs = new(Runs.Length + 2);
        runs.AddRange(Runs);

        // The dots in between belong to writes that were not additions.
        if (counter > Last + 1) Append(runs, counter - 1, amount: 0);
        Append(runs, counter, amount);

        var joinedAt = hasOutage ? RunLimit : 0;
        while (runs.Count > joinedAt + RunLimit)
        {
            runs[joinedAt] = new CounterRun(runs[joinedAt + 1].Last, runs[joinedAt].Sum + runs[joinedAt + 1].Sum, IsUniform: false);
            runs.RemoveAt(joinedAt + 1);
        }

        return this with { Runs = [.. runs] };
    }

    /// <summary>The share without the additions up to a dot counter; null if none remains.</summary>
    public CounterShare? After(ulong deletedUpTo)
    {
        if (deletedUpTo < First) return this;
        if (deletedUpTo >= Last) return null;
        return this with
        {
            First = deletedUpTo + 1,
            Runs = [.. SplitAfter(deletedUpTo).Where(run => run.Last > deletedUpTo)],
            Canceled = [.. Canceled.Where(addition => addition.Counter > deletedUpTo)],
        };
    }

    public CounterShare Cancel(IEnumerable<CanceledAddition> additions) => this with
    {
        Canceled =
        [
            .. Canceled.Concat(additions).Where(addition => CanCancel(addition.Counter))
                .DistinctBy(addition => addition.Counter).OrderBy(addition => addition.Counter),
        ],
    };

    /// <summary>Subtracts the canceled additions below a dot counter from the runs. Only the share's actor may do this.</summary>
    public CounterShare FinalizeBelow(ulong counter)
    {
        var final = Array.FindAll(Canceled, addition => addition.Counter < counter);
        if (final.Length == 0) return this;
        var amount = final.Aggregate(Int128.Zero, (sum, addition) => sum + addition.Amount);
        return Collapse(final[^1].Counter, -amount) with { Canceled = Canceled[final.Length..], FinalUpTo = final[^1].Counter };
    }

    /// <summary>Joins the runs up to a dot counter, and adds an amount to them.</summary>
    private CounterShare Collapse(ulong upTo, Int128 amount)
    {
        var runs = SplitAfter(upTo);
        var count = runs.FindIndex(run => run.Last >= upTo) + 1;
        var sum = runs.Take(count).Aggregate(amount, (total, run) => total + run.Sum);
        return this with { Runs = [new CounterRun(runs[count - 1].Last, sum, IsUniform: false), .. runs.Skip(count)] };
    }

    /// <summary>The runs, with one that ends at the dot counter unless the run around it is not uniform.</summary>
    private List<CounterRun> SplitAfter(ulong counter)
    {
        List<CounterRun> runs = [.. Runs];
        var index = runs.FindIndex(run => run.Last >= counter);
        var around = runs[index];
        if (around.Last == counter || !around.IsUniform) return runs;

        var later = around.Sum / LengthOf(runs, index) * (around.Last - counter);
        runs[index] = around with { Sum = later };
        runs.Insert(index, new CounterRun(counter, around.Sum - later, IsUniform: true));
        return runs;
    }

    /// <summary>Extends the runs to a dot counter, by writes that each add the amount.</summary>
    private void Append(List<CounterRun> runs, ulong last, long amount)
    {
        var previous = runs[^1];
        var sum = (Int128)amount * (last - previous.Last);
        if (previous.IsUniform && previous.Sum == (Int128)amount * LengthOf(runs, runs.Count - 1))
            runs[^1] = new CounterRun(last, previous.Sum + sum, IsUniform: true);
        else
            runs.Add(new CounterRun(last, sum, IsUniform: true));
    }

    private ulong LengthOf(List<CounterRun> runs, int index) => runs[index].Last - (index == 0 ? First - 1 : runs[index - 1].Last);
}
