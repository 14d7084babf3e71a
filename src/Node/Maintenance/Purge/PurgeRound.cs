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

    /// <summary>After the removal step, why some records had to stay; null if none did. Not sent to repair jobs.</summary>
    public string? HeldBackBy { get; init; }
}

/// <summary>Calls <see cref="HoldingsSurvey.RefreshAsync"/> for the partition of a purge.</summary>
internal delegate Task<SurveyCoverage> RefreshSurvey(long? neededAfter, CancellationToken cancellation);

/// <summary>
/// Runs the steps of one partition's purge (see README.md). First the replicas list their deleted records, and all members that
/// may hold its records raise the purge number (<see cref="PurgeParticipants"/>). Then each replica removes the records that all replicas
/// listed with the same hash and that have not changed since. Finally the participants are told that the purge has ended. This class does
/// no I/O and reads no clock itself.
/// </summary>
/// <remarks>
/// <para>Each step is idempotent, so an interrupted step can be retried. A record is removed if every replica either lists it with the same
/// hash or has no record under its token. A replica without the record may have removed it before the interruption, and will not accept an
/// older copy, because it has raised the number.</para>
/// <para>Besides <see cref="PurgeCandidates"/>, only one page of each replica's list is in memory at a time.</para>
/// </remarks>
/// <param name="topology">The partition in the ring that the purge runs under.</param>
/// <param name="run">The purge's state, including its next step.</param>
/// <param name="candidates">The records that this node's purges may remove or prune.</param>
/// <param name="ask">Sends a request to a member, including this node.</param>
/// <param name="survey">Obtains the reports that the candidates need.</param>
internal sealed class PurgeRound(
    PurgeTopology topology, PurgeRun run, PurgeCandidates candidates, SendToReplica ask, RefreshSurvey survey)
{
    /// <summary>The replicas of a busy key often differ for a moment, so a record that differs is read and compared again.</summary>
    private const int ComparisonsLimit = 3;

    private const uint CandidatesPerPage = LeafQuery.MaximumLimit;

    /// <summary>The work to do. Every step of a purge must use the same scope.</summary>
    public PurgeScope Scope { get; init; } = PurgeScope.All;

    private RepairRange Range => topology.Range;

    private ImmutableArray<ReplicaId> Owners => topology.Owners;

    private PurgeTicket Ticket => new(run.Number, candidates.Of(run.Id)?.Ticket ?? run.Id, topology.RingEpoch, run.RingDigest);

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
    /// Finds the records that may be removed or pruned. Then the owners raise the number, followed by the members that may hold copies.
    /// </summary>
    private async Task<PurgeReport> RaiseAsync(PurgeServer own, CancellationToken cancellation)
    {
        if (candidates.Of(run.Id) is null && await FindCandidatesAsync(own, cancellation).ConfigureAwait(false) is { } failure)
            return failure;
        if (candidates.Of(run.Id) is not { } plan) return new PurgeReport(PurgeOutcome.Failed, "too many purges are running");

        var writers = plan.Records.Values.SelectMany(needs => needs?.Writers ?? []).Concat(plan.Pruning.Writers).ToHashSet();
        var participants = new PurgeParticipants(topology, writers, plan.Coverage);
        for (var members = participants.Next(); !members.IsEmpty; members = participants.Next())
        {
            var replies = await BroadcastAsync(members, new PurgeRaise(Range, Ticket), cancellation).ConfigureAwait(false);
            if (OvertakenBy(replies) is { } overtaken) return overtaken;
            foreach (var (member, reply) in replies) participants.Add(member, reply);
        }

        candidates.Raised(run.Id, participants);
        return participants.Obstacle is { } obstacle ? new PurgeReport(PurgeOutcome.Blocked, obstacle) : new PurgeReport(PurgeOutcome.Done);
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

        var records = topology.IsLocal
            ? await own.NeedsOfAsync(alike, topology, cancellation).ConfigureAwait(false)
            : alike.ToDictionary(entry => entry, _ => default(PurgeNeeds));
        var neededAfter = pruning.Tokens.Count > 0 ? long.MaxValue : records.Values.Max(needs => needs?.Reports?.After);
        var coverage = topology.IsLocal ? await survey(neededAfter, cancellation).ConfigureAwait(false) : SurveyCoverage.None;
        candidates.Begin(run.Id, new PurgePlan(records, from, pruning, coverage));
        return null;
    }

    /// <summary>Collects the local records to prune, and the vector entries that are prunable on every replica.</summary>
    private async Task<PurgeReport?> FindPrunableAsync(PurgeServer own, PruningCandidates pruning, CancellationToken cancellation)
    {
        while (pruning is { Next: { } start, IsFull: false })
        {
            var (keys, next) = await own.ToPruneAsync(topology.Tokens, start, cancellation).ConfigureAwait(false);
            var longVectors = keys.Where(key => !key.Actors.IsEmpty).Select(key => key.Token).Distinct();
            var (agreed, failure) = await CompareAsync(own, [.. longVectors], cancellation).ConfigureAwait(false);
            if (failure is not null) return failure;
            pruning.Add(keys.Select(key => key.Token).Distinct(), agreed);
            pruning.Next = next;
        }

        return null;
    }

    /// <summary>Removes the records that all replicas list with the same hash, both now and before the number was raised.</summary>
    private async Task<PurgeReport> RemoveAsync(HashSet<(ulong Token, ulong Hash)> alike, CancellationToken cancellation)
    {
        // A purge reaches this phase only after all participants have raised the number.
        Invariant.Assert(run.Phase == PurgePhase.Remove);
        if (alike.Count == 0) return new PurgeReport(PurgeOutcome.Done);
        var removed = 0L;
        var last = alike.Max(entry => entry.Token);
        for (ulong? from = alike.Min(entry => entry.Token); from is { } start && start <= last;)
        {
            var (pages, until, failure) = await ListAsync(Ticket, start, cancellation).ConfigureAwait(false);
            if (failure is not null) return failure with { Removed = removed };
            var (common, refusal) = await CommonAsync(alike, pages, until, cancellation).ConfigureAwait(false);
            if (refusal is not null) return refusal with { Removed = removed };
            foreach (var chunk in common.Chunk(PurgeRemove.MaximumRecords))
            {
                var command = new PurgeRemove(
                    Range, Ticket, [.. chunk.Select(entry => entry.Token)], [.. chunk.Select(entry => entry.Hash)]);
                var replies = await BroadcastAsync(Owners, command, cancellation).ConfigureAwait(false);
                if (FailureOf<PurgeRemoved>(replies) is { } failed) return failed with { Removed = removed };
                removed += replies.Max(reply => ((PurgeRemoved)reply.Reply).Count);
            }

            from = until;
        }

        return new PurgeReport(PurgeOutcome.Done) { Removed = removed };
    }

    /// <summary>Prunes the candidates that all replicas hold with the same hash.</summary>
    private async Task<PurgeReport> PruneAsync(
        PurgeServer own, PruningCandidates pruning, PurgeParticipants participants, CancellationToken cancellation)
    {
        Invariant.Assert(run.Phase == PurgePhase.Remove);
        var hasPrunedVectors = false;
        foreach (var tokens in pruning.Tokens.Chunk(PurgeServer.PrunedKeysPerPage))
        {
            var (agreed, failure) = await CompareAsync(own, [.. tokens], cancellation).ConfigureAwait(false);
            if (failure is not null) return failure;
            if (agreed.Count == 0) continue;
            var command = new PurgePrune(Range, Ticket, [.. agreed.Select(record => pruning.ToPrune(record, participants))]);
            var replies = await BroadcastAsync(Owners, command, cancellation).ConfigureAwait(false);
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
            var offer = new EntryOffer(Range, [.. records.Select(record => record.Token)], [.. records.Select(record => record.Hash)]);
            var replies = await BroadcastAsync(Owners, offer, cancellation).ConfigureAwait(false);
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
        if (candidates.Of(run.Id) is not { Participants: { } participants } plan) return new PurgeReport(PurgeOutcome.Done);
        Invariant.Assert(participants.Obstacle is null);

        HashSet<(ulong Token, ulong Hash)> removable = [];
        string? heldBackBy = null;
        foreach (var (entry, needs) in plan.Records)
        {
            var obstacle = needs is null ? null : participants.ObstacleTo(needs);
            if (obstacle is null) removable.Add(entry);
            heldBackBy ??= obstacle;
        }

        var removal = await RemoveAsync(removable, cancellation).ConfigureAwait(false);
        if (removal.Outcome != PurgeOutcome.Done) return removal;
        if (plan.ListedUntil is { } until) return removal with { Remainder = Scope with { RemoveFrom = until }, HeldBackBy = heldBackBy };
        var pruning = await PruneAsync(own, plan.Pruning, participants, cancellation).ConfigureAwait(false);
        return pruning with { Removed = removal.Removed, HeldBackBy = heldBackBy };
    }

    private async Task<PurgeReport> CloseAsync(CancellationToken cancellation)
    {
        var participants = candidates.Of(run.Id)?.Participants;
        var close = new PurgeClose(Range, Ticket) { Cleared = participants?.Cleared ?? [], SurveyedTerm = participants?.SurveyedTerm ?? 0 };
        var others = participants?.RaisedOthers ?? [];
        var replies = await BroadcastAsync(Owners.AddRange(others), close, cancellation).ConfigureAwait(false);

        // Another member that misses the end of a local purge merely keeps its marks.
        replies.RemoveAll(reply => others.Contains(reply.Member));
        var report = FailureOf<ReplicaStored>(replies) ?? new PurgeReport(PurgeOutcome.Done);
        if (report.Outcome != PurgeOutcome.Failed) candidates.End(run.Id);
        return report;
    }

    /// <summary>
    /// Gets the next page of each replica's list, and the token up to which all lists are complete (null at the end of the partition).
    /// </summary>
    private async Task<(List<(ReplicaId Member, LeafEntries Entries)> Pages, ulong? Until, PurgeReport? Failure)> ListAsync(
        PurgeTicket ticket, ulong from, CancellationToken cancellation)
    {
        var request = new PurgeList(Range, ticket, from, CandidatesPerPage);
        var replies = await BroadcastAsync(Owners, request, cancellation).ConfigureAwait(false);
        if (FailureOf<LeafEntries>(replies) is { } failure) return ([], null, failure);
        var pages = replies.Select(reply => (reply.Member, Entries: (LeafEntries)reply.Reply)).ToList();
        if (pages.All(page => page.Entries.IsEnd)) return (pages, null, null);
        var until = pages.Min(page => page.Entries.IsEnd ? ulong.MaxValue : page.Entries.NextToken);
        return until > from
            ? (pages, until, null)
            : ([], null, new PurgeReport(PurgeOutcome.Failed, "listing the purge candidates made no progress"));
    }

    private ulong? StartAt(ulong? token) => token is { } first ? Math.Max(first, topology.Tokens.First.Value) : null;

    private static IEnumerable<(ulong Token, ulong Hash)> EntriesOf((ReplicaId Member, LeafEntries Entries) page, ulong? until) =>
        page.Entries.Tokens.Zip(page.Entries.Hashes).Where(entry => until is null || entry.First < until);

    /// <summary>The candidates that every replica either lists with the same hash or does not have.</summary>
    private async Task<(IReadOnlyList<(ulong Token, ulong Hash)> Common, PurgeReport? Failure)> CommonAsync(
        HashSet<(ulong Token, ulong Hash)> alike, List<(ReplicaId Member, LeafEntries Entries)> pages, ulong? until,
        CancellationToken cancellation)
    {
        var lists = pages.Select(page => EntriesOf(page, until).Where(alike.Contains).ToHashSet()).ToList();
        var common = lists.SelectMany(list => list).Distinct().Order().ToList();
        for (var index = 0; index < pages.Count; index++)
        {
            var missing = common.Where(entry => !lists[index].Contains(entry)).Select(entry => entry.Token).Distinct().ToList();
            foreach (var tokens in missing.Chunk(RecordQuery.MaximumTokens))
            {
                var query = new RecordQuery(Range, [.. tokens], default, RecordQuery.MaximumLimitBytes) { PurgeNumber = run.Number };
                var reply = await ask(pages[index].Member, query, cancellation).ConfigureAwait(false);
                if (reply is not ReplicaRows rows)
                {
                    var reason = $"{topology.NameOf(pages[index].Member)} did not list its records ({Why(reply)})";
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

    private string WhyNot(ReplicaId member, ReplicaReply reply) => $"{topology.NameOf(member)} is unavailable ({Why(reply)})";

    private static string Why(ReplicaReply reply) =>
        reply is ReplicaRefusal refusal ? $"{refusal.Reason}: {refusal.Detail}" : reply.GetType().Name;
}
