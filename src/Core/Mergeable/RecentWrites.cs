using System.IO.Hashing;

namespace AkkaKv.Protocol;

/// <summary>Identifies an update across its attempts.</summary>
/// <param name="Writer">A hash of the writer, which has one write of the key in flight at a time (<see cref="WriterPool"/>).</param>
/// <param name="Stamp">Increases with each write of the writer.</param>
internal readonly record struct WriteKey(ulong Writer, ulong Stamp)
{
    /// <summary>True if the stamp is the time of the first attempt, and not a mere sequence number.</summary>
    public bool HasTime => Stamp >= WriteId.FirstStamp;

    public static WriteKey Of(WriteId id)
    {
        Span<byte> writer = stackalloc byte[16];
        id.StoredForm.Source.TryWriteBytes(writer);
        return new WriteKey(XxHash3.HashToUInt64(writer), id.Number);
    }
}

/// <summary>An attempt of an update that has been applied.</summary>
/// <param name="Key">The update.</param>
/// <param name="Dot">The attempt's dot.</param>
/// <param name="AppliedAt">Unix time in seconds.</param>
/// <param name="Amount">What it has added to a counter.</param>
/// <param name="IsRetry">True if the update is known to have had several attempts.</param>
internal readonly record struct RecentWrite(WriteKey Key, Dot Dot, long AppliedAt, long Amount, bool IsRetry);

/// <summary>The last update of each recent writer of a mergeable value, by which retries are recognized. Immutable.</summary>
/// <remarks>
/// <para>A writer is reused only after an update that had one attempt. An update with several attempts is therefore its writer's last, and
/// each replica that applied one remembers it, however many other writes follow.</para>
/// <para>An entry must stay until the attempts on other replicas have been merged, so age alone cannot expire it. It takes two writes at
/// which all members were in contact: one at least <see cref="HorizonSeconds"/> after the entry, and another that much later, with no
/// outage noticed in between.</para>
/// </remarks>
/// <param name="Entries">Oldest first.</param>
internal sealed record RecentWrites(RecentWrite[] Entries)
{
    public const int Limit = 1024;

    /// <summary>The number of entries that are kept regardless of their age.</summary>
    public const int AlwaysKept = 8;

    /// <summary>The longest request timeout.</summary>
    public const long HorizonSeconds = 60;

    /// <summary>The least time for which a write is remembered, also after its value was deleted or has expired.</summary>
    public const long RetentionMilliseconds = 2 * HorizonSeconds * 1000;

    public static RecentWrites Empty { get; } = new([]);

    /// <summary>The highest stamp of an update that may have been applied although it has no entry.</summary>
    public ulong ForgottenUpTo { get; init; }

    /// <summary>The time of a write since which no outage has been noticed, in Unix seconds; 0 if there is none.</summary>
    public long Checkpoint { get; init; }

    /// <summary>True from a write during an outage until the members have been in contact for <see cref="HorizonSeconds"/>.</summary>
    public bool HasOutage { get; init; }

    public static RecentWrites Merge(IReadOnlyList<RecentWrites> all)
    {
        var retriesFirst = all.SelectMany(writes => writes.Entries).OrderBy(entry => !entry.IsRetry);
        var entries = retriesFirst.DistinctBy(entry => entry.Dot).ToList();
        var latest = entries.GroupBy(entry => entry.Key.Writer).ToDictionary(same => same.Key, same => same.Max(entry => entry.Key.Stamp));
        entries.RemoveAll(entry => entry.Key.Stamp < latest[entry.Key.Writer]);
        return new RecentWrites([.. entries.OrderBy(entry => entry.AppliedAt).ThenBy(entry => entry.Dot)])
        {
            ForgottenUpTo = all.Max(writes => writes.ForgottenUpTo),
            Checkpoint = all.Min(writes => writes.Checkpoint),
            HasOutage = all.Any(writes => writes.HasOutage),
        };
    }

    /// <summary>True if the update has been applied, or its writer has moved on.</summary>
    public bool Contains(WriteKey key)
    {
        foreach (var entry in Entries)
        {
            if (entry.Key.Writer == key.Writer && entry.Key.Stamp >= key.Stamp) return true;
        }

        return false;
    }

    public bool MayHaveForgotten(WriteKey key) => key.HasTime && key.Stamp <= ForgottenUpTo;

    /// <summary>Notes that updates up to a stamp may have been applied without leaving an entry.</summary>
    /// <param name="stamp">The stamp.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public RecentWrites Forgetting(ulong stamp, long now) =>
        stamp <= ForgottenUpTo ? this : this with { ForgottenUpTo = Math.Max(ForgottenUpTo, Plausible(stamp, now / 1000)) };

    /// <summary>The time before which a write at this time lets things expire, in Unix seconds.</summary>
    public long ExpiredBefore(long now, bool isSettled) => IsCheckpointDue(now, isSettled) ? Checkpoint - HorizonSeconds : long.MinValue;

    /// <summary>Notes whether the members are in contact, and removes the entries that have expired.</summary>
    /// <param name="now">Unix time in seconds.</param>
    /// <param name="isSettled">True if all members are in contact.</param>
    public RecentWrites At(long now, bool isSettled)
    {
        if (!isSettled) return this with { Checkpoint = 0, HasOutage = true };

        // A checkpoint in the future comes from a wrong clock.
        if (Checkpoint == 0 || Checkpoint > now + HorizonSeconds) return this with { Checkpoint = now };
        if (!IsCheckpointDue(now, isSettled)) return this;

        var expiredBefore = ExpiredBefore(now, isSettled);
        var expired = Entries.SkipLast(AlwaysKept).Where(entry => entry.AppliedAt < expiredBefore);
        return Forget([.. expired]) with { Checkpoint = now, HasOutage = false };
    }

    /// <summary>Adds an entry, which replaces the earlier ones of its writer.</summary>
    public RecentWrites With(RecentWrite write)
    {
        var replaced = 0;
        foreach (ref readonly var entry in Entries.AsSpan())
        {
            if (entry.Key.Writer == write.Key.Writer) replaced++;
        }

        var entries = GC.AllocateUninitializedArray<RecentWrite>(Entries.Length - replaced + 1);
        var count = 0;
        foreach (ref readonly var entry in Entries.AsSpan())
        {
            if (entry.Key.Writer != write.Key.Writer) entries[count++] = entry;
        }

        entries[count] = write;
        return this with { Entries = entries };
    }

    public RecentWrites WithRetryOf(WriteKey key) =>
        this with { Entries = Array.ConvertAll(Entries, entry => entry.Key == key ? entry with { IsRetry = true } : entry) };

    /// <summary>Evicts the oldest entries above the limit. Retries are likely to have a duplicate, so they may keep half of it.</summary>
    public RecentWrites WithinLimit()
    {
        var excess = Entries.Length - Limit;
        if (excess <= 0) return this;
        var prefersRetries = Entries.Count(entry => entry.IsRetry) <= Limit / 2;
        return Forget([.. Entries.Where(entry => !(prefersRetries && entry.IsRetry)).Take(excess)]);
    }

    /// <summary>One client with a clock that is far ahead must not block the retries of all others.</summary>
    private static ulong Plausible(ulong stamp, long seenAtSeconds) =>
        Math.Min(stamp, HybridTimestamp.Of((seenAtSeconds + 2) * 1000).Value);

    private bool IsCheckpointDue(long now, bool isSettled) => isSettled && Checkpoint != 0 && now >= Checkpoint + HorizonSeconds;

    /// <param name="forgotten">Some of the entries, in their order.</param>
    private RecentWrites Forget(RecentWrite[] forgotten)
    {
        if (forgotten.Length == 0) return this;
        var kept = new RecentWrite[Entries.Length - forgotten.Length];
        var forgottenUpTo = ForgottenUpTo;
        var next = 0;
        for (var i = 0; i < Entries.Length; i++)
        {
            var entry = Entries[i];
            if (next == forgotten.Length || entry.Dot != forgotten[next].Dot)
            {
                kept[i - next] = entry;
                continue;
            }

            forgottenUpTo = Math.Max(forgottenUpTo, Plausible(entry.Key.Stamp, entry.AppliedAt));
            next++;
        }

        return this with { Entries = kept, ForgottenUpTo = forgottenUpTo };
    }
}
