using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The result of one step of a purge.</summary>
internal enum PurgeOutcome
{
    /// <summary>All participating members have completed the step.</summary>
    Done = 0,

    /// <summary>There is nothing to purge.</summary>
    Nothing = 1,

    /// <summary>A member is unreachable or holds a stray copy, so nothing may be removed.</summary>
    Blocked = 2,

    /// <summary>Another purge has raised the number at least as high, or the ring has changed. This purge is abandoned.</summary>
    Overtaken = 3,

    /// <summary>The step did not complete and must be retried.</summary>
    Failed = 4,
}

/// <summary>The result of a step with its details.</summary>
/// <param name="Outcome">The result.</param>
/// <param name="Detail">A human-readable reason why the purge cannot continue; otherwise empty.</param>
internal sealed record PurgeReport(PurgeOutcome Outcome, string Detail = "")
{
    /// <summary>The highest purge number that a member has reported.</summary>
    public ulong Number { get; init; }

    /// <summary>After a survey, a hash of the members and replicas that the purge must run with.</summary>
    public ulong RingDigest { get; init; }

    /// <summary>The number of records removed by the replica that removed the most.</summary>
    public long Removed { get; init; }

    /// <summary>After the removal step, the work that needs another purge; null if there is none. Not sent to repair jobs.</summary>
    public PurgeScope? Remainder { get; init; }
}

/// <summary>
/// Runs the steps of one partition's purge (see docs/design/purge.md). First the replicas list their deleted records, and all members raise
/// the purge number. Then each replica removes the records that all replicas listed with the same hash and that have not changed since.
/// Finally all members are told that the purge has ended. This class does no I/O and reads no clock itself.
/// </summary>
/// <remarks>
/// <para>Each step is idempotent, so an interrupted step can be retried. A record is removed if every replica either lists it with the same
/// hash or has no record under its token. A replica without the record may have removed it before the interruption, and will not accept an
/// older copy, because all members have raised the number.</para>
/// <para>Besides <see cref="PurgeCandidates"/>, only one page of each replica's list is in memory at a time.</para>
/// </remarks>
/// <param name="range">The partition.</param>
/// <param name="run">The purge's state, including its next step.</param>
/// <param name="ringEpoch">The epoch of the ring that the purge runs under.</param>
/// <param name="owners">The partition's replicas.</param>
/// <param name="members">All members, including those that are not replicas.</param>
/// <param name="candidates">The records that this node's purges may remove or prune.</param>
/// <param name="ask">Sends a request to a member, including this node.</param>
/// <param name="nameOf">The name of a member.</param>
internal sealed class PurgeRound(
    RepairRange range, PurgeRun run, long ringEpoch, ImmutableArray<ReplicaId> owners, ImmutableArray<ReplicaId> members,
    PurgeCandidates candidates, SendToReplica ask, Func<ReplicaId, string> nameOf)
{
    /// <summary>The replicas of a busy key often differ for a moment, so a record that differs is read and compared again.</summary>
    private const int ComparisonsLimit = 3;

    private const uint CandidatesPerPage = LeafQuery.MaximumLimit;

    /// <summary>The work to do. Every step of a purge must use the same scope.</summary>
    public PurgeScope Scope { get; init; } = PurgeScope.All;

    private PurgeTicket Ticket => new(run.Number, candidates.TicketOf(run.Id) ?? run.Id, ringEpoch, run.RingDigest);

    /// <summary>Runs the next step. This excludes the survey, which involves only this node.</summary>
    /// <param name="own">This node's purge server.</param>
    /// <param name="cancellation">Cancels the step.</param>
    public async Task<PurgeReport> TakeStepAsync(PurgeServer own, CancellationToken cancellation)
    {
        var report = await (run.Phase switch
        {
            PurgePhase.Raise => RaiseAsync(own, cancellation),
            PurgePhase.Remove => RemoveAndPruneAsync(own, cancellation),
            _ => CloseAsync(cancellation),
        }).ConfigureAwait(false);
        if (report.Outcome == PurgeOutcome.Overtaken) candidates.End(run.Id);
        return report;
    }

    /// <summary>
    /// Finds the records that may be removed or pruned. Then all members raise the number and report whether they hold stray copies.
    /// </summary>
    private async Task<PurgeReport> RaiseAsync(PurgeServer own, CancellationToken cancellation)
    {
        if (candidates.TicketOf(run.Id) is null && await FindCandidatesAsync(own, cancellation).ConfigureAwait(false) is { } failure)
            return failure;
        var replies = await BroadcastAsync(members, new PurgeRaise(range, Ticket), cancellation).ConfigureAwait(false);
        if (OvertakenBy(replies) is { } overtaken) return overtaken;
        foreach (var (member, reply) in replies)
        {
            if (reply is PurgeRaised { HoldsCopies: false }) continue;
            var reason = reply is PurgeRaised ? $"{nameOf(member)} holds stray copies" : WhyNot(member, reply);
            return new PurgeReport(PurgeOutcome.Blocked, reason);
        }

        return new PurgeReport(PurgeOutcome.Done);
    }

    /// <summary>Finds the deleted records that every replica lists with the same hash, before any member raises the number.</summary>
    private async Task<PurgeReport?> FindCandidatesAsync(PurgeServer own, CancellationToken cancellation)
    {
        Invariant.Assert(run.Phase == PurgePhase.Raise);
        var alike = new HashSet<(ulong Token, ulong Hash)>();
        var from = StartAt(Scope.RemoveFrom);
        while (from is { } start && alike.Count < PurgeCandidates.RecordsLimit)
        {
            var ticket = Ticket with { Id = PurgeList.BeforeRaising };
            var (pages, until, failure) = await ListAsync(ticket, start, cancellation).ConfigureAwait(false);
            // No member has raised the number yet, so there is nothing to close.
            if (failure is not null) return failure with { Outcome = PurgeOutcome.Blocked };
            alike.UnionWith(pages.Select(page => EntriesOf(page, until)).Aggregate((one, other) => one.Intersect(other)));
            from = until;
        }

        // Pruning waits for the purge that removes the last records.
        var pruning = new PruningCandidates { Next = from is null ? StartAt(Scope.PruneFrom) : null };
        if (await FindPrunableAsync(own, pruning, cancellation).ConfigureAwait(false) is { } incomplete)
            return incomplete with { Outcome = PurgeOutcome.Blocked };
        candidates.Begin(run.Id, alike, from, pruning);
        return null;
    }

    /// <summary>Collects the local records to prune, and the vector entries that are prunable on every replica.</summary>
    private async Task<PurgeReport?> FindPrunableAsync(PurgeServer own, PruningCandidates pruning, CancellationToken cancellation)
    {
        while (pruning is { Next: { } start, IsFull: false })
        {
            var (keys, next) = await own.ToPruneAsync(TokenRange.Of(range), start, cancellation).ConfigureAwait(false);
            var longVectors = keys.Where(key => !key.Actors.IsEmpty).Select(key => key.Token).Distinct();
            var (agreed, failure) = await CompareAsync(own, [.. longVectors], cancellation).ConfigureAwait(false);
            if (failure is not null) return failure;
            pruning.Add(keys.Select(key => key.Token).Distinct(), agreed);
            pruning.Next = next;
        }

        return null;
    }

    /// <summary>Removes the records that all replicas list with the same hash, both now and before the number was raised.</summary>
    private async Task<PurgeReport> RemoveAsync(CancellationToken cancellation)
    {
        // A purge reaches this phase only after all members have raised the number.
        Invariant.Assert(run.Phase == PurgePhase.Remove);
        var alike = candidates.AlikeIn(run.Id);
        if (alike.Count == 0) return new PurgeReport(PurgeOutcome.Done);
        var removed = 0L;
        var last = alike.Max(entry => entry.Token);
        for (ulong? from = alike.Min(entry => entry.Token); from is { } start && start <= last;)
        {
            var (pages, until, failure) = await ListAsync(Ticket, start, cancellation).ConfigureAwait(false);
            if (failure is not null) return failure with { Removed = removed };
            var (common, refusal) = await CommonAsync(pages, until, cancellation).ConfigureAwait(false);
            if (refusal is not null) return refusal with { Removed = removed };
            foreach (var chunk in common.Chunk(PurgeRemove.MaximumRecords))
            {
                var command = new PurgeRemove(
                    range, Ticket, [.. chunk.Select(entry => entry.Token)], [.. chunk.Select(entry => entry.Hash)]);
                var replies = await BroadcastAsync(owners, command, cancellation).ConfigureAwait(false);
                if (FailureOf<PurgeRemoved>(replies) is { } failed) return failed with { Removed = removed };
                removed += replies.Max(reply => ((PurgeRemoved)reply.Reply).Count);
            }

            from = until;
        }

        return new PurgeReport(PurgeOutcome.Done) { Removed = removed };
    }

    /// <summary>Prunes the candidates that all replicas hold with the same hash.</summary>
    /// <param name="own">Reads this node's records.</param>
    /// <param name="cancellation">Cancels the step.</param>
    private async Task<PurgeReport> PruneAsync(PurgeServer own, CancellationToken cancellation)
    {
        Invariant.Assert(run.Phase == PurgePhase.Remove);
        var pruning = candidates.PruningIn(run.Id);
        var hasPrunedVectors = false;
        foreach (var tokens in pruning.Tokens.Chunk(PurgeServer.PrunedKeysPerPage))
        {
            var (agreed, failure) = await CompareAsync(own, [.. tokens], cancellation).ConfigureAwait(false);
            if (failure is not null) return failure;
            if (agreed.Count == 0) continue;
            var command = new PurgePrune(range, Ticket, [.. agreed.Select(pruning.ToPrune)]);
            var replies = await BroadcastAsync(owners, command, cancellation).ConfigureAwait(false);
            if (FailureOf<PurgeRemoved>(replies) is { } failed) return failed;
            hasPrunedVectors |= command.Keys.Any(key => !key.Actors.IsEmpty);
        }

        // Another purge must follow any pruning. Until then, the entries stay in the purge table, and a read with a context that has
        // them and this purge's number cannot tell that they were pruned.
        var isComplete = !hasPrunedVectors && pruning.Next is null;
        return new PurgeReport(PurgeOutcome.Done) { Remainder = isComplete ? null : PurgeScope.Empty with { PruneFrom = pruning.Next } };
    }

    /// <summary>Reads the prunable records with these tokens, and returns those that all replicas hold with the same hash.</summary>
    private async Task<(List<PrunableRecord> Agreed, PurgeReport? Failure)> CompareAsync(
        PurgeServer own, ImmutableArray<ulong> tokens, CancellationToken cancellation)
    {
        List<PrunableRecord> agreed = [];
        for (var comparisons = 0; comparisons < ComparisonsLimit; comparisons++)
        {
            var records = own.PrunableAt(tokens);
            if (records.Count == 0) break;
            var offer = new EntryOffer(range, [.. records.Select(record => record.Token)], [.. records.Select(record => record.Hash)]);
            var replies = await BroadcastAsync(owners, offer, cancellation).ConfigureAwait(false);
            if (FailureOf<EntriesWanted>(replies) is { } failure) return ([], failure);
            var differing = replies.SelectMany(reply => ((EntriesWanted)reply.Reply).Tokens).ToHashSet();
            agreed.AddRange(records.Where(record => !differing.Contains(record.Token)));
            tokens = tokens.RemoveAll(token => !differing.Contains(token));
        }

        return (agreed, null);
    }

    /// <summary>Removes records and then prunes vectors. If pruning fails, the report still counts the removed records.</summary>
    private async Task<PurgeReport> RemoveAndPruneAsync(PurgeServer own, CancellationToken cancellation)
    {
        // Another process started this purge, and only it knew the candidates. Just close the purge; the next one removes them.
        if (candidates.TicketOf(run.Id) is null) return new PurgeReport(PurgeOutcome.Done);
        var removal = await RemoveAsync(cancellation).ConfigureAwait(false);
        if (removal.Outcome != PurgeOutcome.Done) return removal;
        if (candidates.ListedUntil(run.Id) is { } until) return removal with { Remainder = Scope with { RemoveFrom = until } };
        var pruning = await PruneAsync(own, cancellation).ConfigureAwait(false);
        return pruning with { Removed = removal.Removed };
    }

    private async Task<PurgeReport> CloseAsync(CancellationToken cancellation)
    {
        var replies = await BroadcastAsync(members, new PurgeClose(range, Ticket), cancellation).ConfigureAwait(false);
        var report = OvertakenBy(replies) ?? FailureOf<ReplicaStored>(replies) ?? new PurgeReport(PurgeOutcome.Done);
        if (report.Outcome != PurgeOutcome.Failed) candidates.End(run.Id);
        return report;
    }

    /// <summary>
    /// Gets the next page of each replica's list, and the token up to which all lists are complete (null at the end of the partition).
    /// </summary>
    private async Task<(List<(ReplicaId Member, LeafEntries Entries)> Pages, ulong? Until, PurgeReport? Failure)> ListAsync(
        PurgeTicket ticket, ulong from, CancellationToken cancellation)
    {
        var request = new PurgeList(range, ticket, from, CandidatesPerPage);
        var replies = await BroadcastAsync(owners, request, cancellation).ConfigureAwait(false);
        if (FailureOf<LeafEntries>(replies) is { } failure) return ([], null, failure);
        var pages = replies.Select(reply => (reply.Member, Entries: (LeafEntries)reply.Reply)).ToList();
        if (pages.All(page => page.Entries.IsEnd)) return (pages, null, null);
        var until = pages.Min(page => page.Entries.IsEnd ? ulong.MaxValue : page.Entries.NextToken);
        return until > from
            ? (pages, until, null)
            : ([], null, new PurgeReport(PurgeOutcome.Failed, "listing the purge candidates made no progress"));
    }

    private ulong? StartAt(ulong? token) => token is { } first ? Math.Max(first, TokenRange.Of(range).First.Value) : null;

    private static IEnumerable<(ulong Token, ulong Hash)> EntriesOf((ReplicaId Member, LeafEntries Entries) page, ulong? until) =>
        page.Entries.Tokens.Zip(page.Entries.Hashes).Where(entry => until is null || entry.First < until);

    /// <summary>The candidates that every replica either lists with the same hash or does not have.</summary>
    private async Task<(IReadOnlyList<(ulong Token, ulong Hash)> Common, PurgeReport? Failure)> CommonAsync(
        List<(ReplicaId Member, LeafEntries Entries)> pages, ulong? until, CancellationToken cancellation)
    {
        var alike = candidates.AlikeIn(run.Id);
        var lists = pages.Select(page => EntriesOf(page, until).Where(alike.Contains).ToHashSet()).ToList();
        var common = lists.SelectMany(list => list).Distinct().Order().ToList();
        for (var index = 0; index < pages.Count; index++)
        {
            var missing = common.Where(entry => !lists[index].Contains(entry)).Select(entry => entry.Token).Distinct().ToList();
            foreach (var tokens in missing.Chunk(RecordQuery.MaximumTokens))
            {
                var query = new RecordQuery(range, [.. tokens], default, RecordQuery.MaximumLimitBytes) { PurgeNumber = run.Number };
                var reply = await ask(pages[index].Member, query, cancellation).ConfigureAwait(false);
                if (reply is not ReplicaRows rows)
                {
                    var reason = $"{nameOf(pages[index].Member)} did not list its records ({Why(reply)})";
                    return ([], new PurgeReport(PurgeOutcome.Failed, reason));
                }

                var held = rows.Rows.Select(row => RowKey.TokenOf(row.RowKey.Span).Value).ToHashSet();
                // The reply may be truncated. Tokens past its end are left for the next purge.
                var known = rows.IsEnd ? ulong.MaxValue : rows.Rows.IsEmpty ? 0 : RowKey.TokenOf(rows.Rows[^1].RowKey.Span).Value;
                var other = tokens.Where(token => token > known || held.Contains(token)).ToHashSet();
                common.RemoveAll(entry => other.Contains(entry.Token));
            }
        }

        return (common, null);
    }

    private async Task<List<(ReplicaId Member, ReplicaReply Reply)>> BroadcastAsync(
        ImmutableArray<ReplicaId> recipients, RepairRequest request, CancellationToken cancellation)
    {
        var replies = await Task.WhenAll(recipients.Select(member => ask(member, request, cancellation))).ConfigureAwait(false);
        return [.. recipients.Zip(replies)];
    }

    private PurgeReport? FailureOf<T>(List<(ReplicaId Member, ReplicaReply Reply)> replies)
        where T : ReplicaReply
    {
        if (OvertakenBy(replies) is { } overtaken) return overtaken;
        foreach (var (member, reply) in replies)
        {
            if (reply is not T) return new PurgeReport(PurgeOutcome.Failed, WhyNot(member, reply));
        }

        return null;
    }

    private static PurgeReport? OvertakenBy(List<(ReplicaId Member, ReplicaReply Reply)> replies)
    {
        var refusals = replies.Select(reply => reply.Reply).OfType<ReplicaRefusal>()
            .Where(refusal => refusal.Reason == RefusalReason.StalePurge).ToList();
        return refusals.Count == 0
            ? null
            : new PurgeReport(PurgeOutcome.Overtaken, refusals[0].Detail) { Number = refusals.Max(refusal => refusal.PurgeNumber) };
    }

    private string WhyNot(ReplicaId member, ReplicaReply reply) => $"{nameOf(member)} is unavailable ({Why(reply)})";

    private static string Why(ReplicaReply reply) =>
        reply is ReplicaRefusal refusal ? $"{refusal.Reason}: {refusal.Detail}" : reply.GetType().Name;
}
