using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How recently the members that do not own a partition have reported their holdings, in Unix milliseconds.</summary>
/// <param name="Oldest">All of them were asked at this time or later.</param>
/// <param name="SecondOldest">All but one of them were.</param>
/// <param name="Missing">The member with the oldest report, as the subject and auxiliary verb of a clause.</param>
internal sealed record SurveyCoverage(long Oldest, long SecondOldest, string Missing)
{
    public static SurveyCoverage None { get; } = new(long.MinValue, long.MinValue, "some members have");
}

/// <summary>
/// Finds the stray copies to which no <see cref="StrayMarks">mark</see> leads: those from before the upgrade, those that only a former
/// member had marked, and those of coordinators that were cut off. Thread-safe.
/// </summary>
/// <remarks>
/// <para>An owner asks the other members whether they have records or marks of its partitions, and marks those that do. Each member may
/// respond at a different time, because whatever it receives afterward is marked by its sender.</para>
/// <para>Once all members have reported in a term, that fact is persisted. The reports themselves are kept only in memory, one for each
/// member and partition. They cost the responding member no disk write.</para>
/// </remarks>
/// <param name="table">Stores the marks.</param>
/// <param name="ask">Sends a request to a member.</param>
/// <param name="verifiedClock">The time in Unix milliseconds; null while a majority has not confirmed this node's clock.</param>
/// <param name="time">The monotonic clock.</param>
internal sealed class HoldingsSurvey(PurgeTable table, SendToReplica ask, Func<long?> verifiedClock, TimeProvider time)
{
    private readonly ConcurrentDictionary<(TokenRange Partition, ReplicaId Member), Report> _reports = new();

    /// <summary>A member's report on a partition.</summary>
    /// <param name="Term">The mark term in which it was requested.</param>
    /// <param name="AskedAt">Unix time in milliseconds; the minimum if the clock was not confirmed.</param>
    /// <param name="MonotonicAt">The same time in monotonic milliseconds.</param>
    private readonly record struct Report(uint Term, long AskedAt, long MonotonicAt);

    /// <summary>Asks the members that have not reported in this term, for the partitions that have not been surveyed in it.</summary>
    public Task CompleteTermAsync(IEnumerable<PurgeTopology> partitions, CancellationToken cancellation)
    {
        var pending = partitions.Where(IsTermPending).ToList();
        var members = pending.SelectMany(partition => partition.Others.Where(member => ReportOf(partition, member) is null)).Distinct();
        return AskAllAsync([.. members], pending, cancellation);
    }

    /// <summary>Asks the members whose reports on a partition are too old for a purge.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="neededAfter">The latest <see cref="ReportsNeeded.After"/> of the purge's candidates; null if they need none.</param>
    /// <param name="minimumAgeMilliseconds">Younger reports are not renewed, which limits the number of messages.</param>
    /// <param name="companions">Returns other partitions that the same messages should cover.</param>
    /// <param name="cancellation">Cancels the requests.</param>
    /// <returns>The coverage for the records that existed before this call. New reports cover them whatever the clocks say.</returns>
    public async Task<SurveyCoverage> RefreshAsync(
        PurgeTopology partition, long? neededAfter, long minimumAgeMilliseconds, Func<IEnumerable<PurgeTopology>> companions,
        CancellationToken cancellation)
    {
        if (neededAfter is null && !IsTermPending(partition)) return SurveyCoverage.None;
        var youngSince = Monotonic.Milliseconds(time) - minimumAgeMilliseconds;
        var due = partition.Others
            .Where(member => ReportOf(partition, member) is not { } last || (last.AskedAt < neededAfter && last.MonotonicAt <= youngSince))
            .ToList();
        List<PurgeTopology> partitions = due.Count == 0 ? [partition] : [.. companions().Prepend(partition).DistinctBy(one => one.Range)];
        var renewed = await AskAllAsync(due, partitions, cancellation).ConfigureAwait(false);

        var oldestFirst = partition.Others.Except(renewed)
            .Select(member => (Member: member, AskedAt: ReportOf(partition, member)?.AskedAt ?? long.MinValue))
            .OrderBy(report => report.AskedAt)
            .ToList();
        if (oldestFirst.Count == 0) return SurveyCoverage.None with { Oldest = long.MaxValue, SecondOldest = long.MaxValue };
        var secondOldest = oldestFirst.Count > 1 ? oldestFirst[1].AskedAt : long.MaxValue;
        return new SurveyCoverage(oldestFirst[0].AskedAt, secondOldest, $"{partition.NameOf(oldestFirst[0].Member)} has");
    }

    /// <summary>Forgets the reports from earlier terms, and those on partitions that this node no longer owns.</summary>
    public void Retain(IReadOnlySet<TokenRange> partitions, uint term)
    {
        foreach (var (key, report) in _reports)
        {
            if (report.Term < term || !partitions.Contains(key.Partition)) _reports.TryRemove(key, out _);
        }
    }

    private bool IsTermPending(PurgeTopology partition) => table.MarksOf(partition.Tokens).SurveyedTerm < partition.Term;

    private Report? ReportOf(PurgeTopology partition, ReplicaId member) =>
        _reports.TryGetValue((partition.Tokens, member), out var report) && report.Term >= partition.Term ? report : null;

    /// <summary>Returns the members that have reported on all of the partitions.</summary>
    private async Task<List<ReplicaId>> AskAllAsync(List<ReplicaId> members, List<PurgeTopology> partitions, CancellationToken cancellation)
    {
        if (partitions.Count == 0) return [];
        var report = new Report(partitions[0].Term, verifiedClock() ?? long.MinValue, Monotonic.Milliseconds(time));
        Invariant.Assert(partitions.TrueForAll(partition => partition.Term == report.Term));
        var holdings = await Task.WhenAll(members.Select(member => AskAsync(member, partitions, cancellation))).ConfigureAwait(false);

        // A report counts only once its marks are durable.
        table.MarkAll(members.Zip(holdings).SelectMany(pair => (pair.Second ?? []).Select(range => (range, pair.First))));
        var responders = members.Where((_, index) => holdings[index] is not null).ToList();
        foreach (var partition in partitions)
        {
            foreach (var member in responders.Except(partition.Owners)) _reports[(partition.Tokens, member)] = report;
        }

        var complete = partitions.Where(partition => partition.Others.All(member => ReportOf(partition, member) is not null));
        table.NoteSurveyed(complete.Where(IsTermPending).Select(partition => partition.Tokens), report.Term);
        return responders;
    }

    /// <summary>Returns the partitions in which a member has records or marks without owning them; null if it has not reported.</summary>
    private async Task<List<TokenRange>?> AskAsync(ReplicaId member, List<PurgeTopology> partitions, CancellationToken cancellation)
    {
        List<TokenRange> held = [];
        foreach (var chunk in partitions.Where(partition => !partition.Owners.Contains(member)).Chunk(HoldingsQuery.MaximumPartitions))
        {
            var query = new HoldingsQuery([.. chunk.Select(partition => partition.Range)], chunk[0].Term);
            var reply = await ask(member, query, cancellation).ConfigureAwait(false);
            if (reply is not HoldingsReport report || report.Held.Any(index => index >= chunk.Length)) return null;
            held.AddRange(report.Held.Select(index => chunk[index].Tokens));
        }

        return held;
    }
}
