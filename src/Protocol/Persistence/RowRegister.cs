using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>
/// Turns a log row into a write-once register. Any number of writers may compete and fail. Once one of them learns that an entry is
/// decided, every later reader finds that entry.
/// </summary>
/// <remarks>
/// <para>Journal rows are ordinary keys, not strong keys, so their conditional writes are not linearizable: during a network partition, two
/// of them may both succeed and become siblings. Readers see all siblings, however, and that is all that Disk Paxos requires (Gafni and
/// Lamport, "Disk Paxos", 2003): each writer writes its own block to a majority, then reads from a majority. Here, a writer's block is its
/// version of the row. A writer never supersedes a version that it has not read or that has a higher claim, and it copies the entry from
/// any version that it supersedes.</para>
/// <para>There are two phases, each a put followed by a read. <see cref="ClaimAsync"/> writes a version with a claim higher than any seen.
/// Unless the read shows a higher claim, the writer owns the row and must continue with the latest proposed entry, if any.
/// <see cref="ProposeAsync"/> writes the entry under that claim. Unless the read shows a higher claim, the entry is decided. If two writers
/// overlap, the one whose put completes later reads the other's version, so at most one succeeds.</para>
/// <para>Like a Multi-Paxos leader, a log's writer runs phase 1 only once and proposes later entries directly. At most one writer can do so
/// for a given row, because it must have decided the previous row. Any other writer has seen its claim there and makes a higher one.</para>
/// <para>A row can also be abandoned by proposing "no entry". This is not permanent: a later writer may claim the row and propose an entry.
/// It does prevent an entry with an earlier claim from reappearing when a replica comes back.</para>
/// <para>Correctness requires overlapping read and write quorums (W + R &gt; N) and no sloppy quorums.</para>
/// </remarks>
internal sealed class RowRegister(PersistenceRequests requests, Func<Guid> newWriter)
{
    /// <summary>How many times a higher claim may preempt this writer before a second writer is reported.</summary>
    private const int AttemptLimit = 8;

    /// <summary>How many reads may find the replicas in disagreement before the entry is rewritten.</summary>
    private const int ReadsBeforeRewrite = 2;

    /// <summary>Reads the row.</summary>
    public async Task<RowState> ReadAsync(byte[] key, PersistenceOperation operation) =>
        RowState.Of(await requests.GetAsync(key, operation).ConfigureAwait(false));

    /// <summary>
    /// Phase 1: claims a row. Returns the claim, and the state with which to continue; null if other writers kept making higher claims.
    /// </summary>
    /// <param name="key">The row's key.</param>
    /// <param name="generation">The highest known generation of the log.</param>
    /// <param name="seen">The state of the row, if it was read already.</param>
    /// <param name="operation">The operation, whose timeout covers all attempts.</param>
    /// <param name="attempts">The maximum number of claims to make.</param>
    public async Task<(LogClaim Claim, RowState State)?> ClaimAsync(
        byte[] key, ulong generation, RowState seen, PersistenceOperation operation, int attempts = AttemptLimit)
    {
        for (var attempt = 0; attempt < attempts; attempt++)
        {
            if (attempt > 0) await requests.PauseAsync(attempt, operation).ConfigureAwait(false);
            var claim = new LogClaim(Math.Max(generation, seen.Promised.Generation) + 1, newWriter());
            var version = new JournalRow(claim, seen.Latest?.Accepted ?? LogClaim.None, seen.Latest?.Entry);
            var isPut = await requests.PutAsync(key, version.Encode(), seen.Context, operation).ConfigureAwait(false);
            seen = await ReadAsync(key, operation).ConfigureAwait(false);
            if (isPut && seen.Promised == claim) return (claim, seen);
        }

        return null;
    }

    /// <summary>
    /// Phase 2: proposes an entry under a claim. True if the entry is decided, false if another writer has claimed the row.
    /// </summary>
    /// <param name="key">The row's key.</param>
    /// <param name="claim">The claim, to this row or to an earlier one.</param>
    /// <param name="entry">The events, or null to abandon the row.</param>
    /// <param name="seen">The state that <see cref="ClaimAsync"/> returned; <see cref="RowState.Unseen"/> if the claim is to an earlier
    /// row.</param>
    /// <param name="operation">The operation, whose timeout covers all attempts.</param>
    public async Task<bool> ProposeAsync(byte[] key, LogClaim claim, Entry? entry, RowState seen, PersistenceOperation operation)
    {
        var version = new JournalRow(claim, claim, entry);
        var isPut = await requests.PutAsync(key, version.Encode(), seen.Context, operation).ConfigureAwait(false);
        var state = await ReadAsync(key, operation).ConfigureAwait(false);
        // If a reader has rewritten the first attempt (ConfirmAsync), the retry is rejected because the row is no longer empty.
        return state.Promised == claim && (isPut || await ConfirmAsync(key, state, operation).ConfigureAwait(false));
    }

    /// <summary>
    /// True if the entry returned by a read is decided, or the row was abandoned. Unlike <see cref="SettleAsync"/>, this makes no claim and
    /// so never preempts a writer.
    /// </summary>
    /// <remarks>
    /// An entry is decided once a majority holds it and a later read shows no higher claim, regardless of which process performs the writes
    /// and reads. Replicas that disagree are usually about to receive the entry. If they still disagree after a short wait, the entry is
    /// rewritten unchanged.
    /// </remarks>
    public async Task<bool> ConfirmAsync(byte[] key, RowState seen, PersistenceOperation operation)
    {
        for (var attempt = 0; attempt < AttemptLimit; attempt++)
        {
            if (seen.Latest is not { } latest || latest.Accepted != seen.Promised) return false;
            var isHeld = requests.HasEqualQuorums && seen.IsAgreed;
            if (!isHeld && (attempt >= ReadsBeforeRewrite || !requests.HasEqualQuorums))
                isHeld = await requests.PutAsync(key, latest.Encode(), seen.Context, operation).ConfigureAwait(false);
            else if (!isHeld)
                await requests.PauseAsync(0, operation).ConfigureAwait(false);
            var state = await ReadAsync(key, operation).ConfigureAwait(false);
            if (isHeld && state.Promised == seen.Promised) return true;
            seen = state;
        }

        return false;
    }

    /// <summary>
    /// Settles a log's last row for a reader and returns it. The row's entry is then final. If it has no entry, no write to it was
    /// acknowledged, and none will be without a new claim. Throws <see cref="SecondWriterException"/> if other writers keep making higher
    /// claims.
    /// </summary>
    /// <remarks>A row without an entry gets <c>proposal</c>, or is abandoned if that is null.</remarks>
    public async Task<JournalRow> SettleAsync(
        byte[] key, ulong generation, RowState seen, string persistenceId, long row, PersistenceOperation operation, Entry? proposal = null)
    {
        for (var attempt = 0; attempt < AttemptLimit; attempt++)
        {
            if (await ClaimAsync(key, generation, seen, operation).ConfigureAwait(false) is not var (claim, state)) break;
            var entry = state.Accepted?.Entry ?? proposal;
            if (await ProposeAsync(key, claim, entry, state, operation).ConfigureAwait(false)) return new JournalRow(claim, claim, entry);
            seen = await ReadAsync(key, operation).ConfigureAwait(false);
        }

        throw new SecondWriterException(persistenceId, row);
    }
}
