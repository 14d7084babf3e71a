using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends a client request to this node's router.</summary>
internal delegate Task<ClientReply> SendToRouter(IProtocolMessage request, TimeSpan timeout);

/// <summary>Runs the steps of a restore for the admin API. Thread-safe.</summary>
/// <remarks>
/// <code>
/// check        changes nothing, so that the caller can fail before it verifies the backup
/// compare      changes nothing, and finds the keys of a chunk that the cluster already has (ExistingKeys)
/// confirm      changes nothing, and finds the keys that an interrupted run has stored and no client has changed (KeyConfirmation)
/// begin        changes the ring (RestoreRing), and saves the state; or adds a worker to the running restore (SharedRestore)
/// write        stores a chunk on its owners (ChunkWriter), in any order and any number of times
/// checkpoint   saves the progress
/// report       saves the progress of one worker
/// finish       adds the users (RestoreUsers), and marks the restore as complete
/// abort        ends an unfinished restore
/// </code>
/// <para>Clients may have written or deleted any key since a restore was interrupted. Its next run therefore has a new ID, and omits only
/// the keys that are confirmed. Without the overwrite option, it replaces no value that differs from the backup's.</para>
/// <para>The steps share only the stored state, so each one may go to any node. Every step throws <see cref="RestoreException"/> or
/// <see cref="RingChangeException"/> if it fails.</para>
/// </remarks>
internal sealed class RestoreCoordinator
{
    /// <summary>The number of chunks that a node holds in memory.</summary>
    private const int ChunkLimit = 4;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly SendToRouter _router;
    private readonly RingChanges _changes;
    private readonly MemberReports _reports;
    private readonly RestoreOwners _owners;
    private readonly ChunkWriter _writer;
    private readonly ExistingKeys _existing;
    private readonly StoredRestoreState _stored;
    private readonly LastRestore _last;
    private int _chunks;

    public RestoreCoordinator(
        NodeContext node, PeerTable peers, SendToRouter router, RingChanges changes, IRestoreSender sender,
        SendToReplica send, MemberReports reports, LastRestore last, IRestoreTransactions transactions)
    {
        (_node, _peers, _router, _changes, _reports) = (node, peers, router, changes, reports);
        var strongWriter = new StrongKeyWriter(AskAsync, transactions);
        _owners = new RestoreOwners(peers, send, node.Time);
        _writer = new ChunkWriter(sender, _owners, strongWriter, new LeafShape(node.Settings.Repair.LeafBits));
        _existing = new ExistingKeys(_owners, send, AskAsync);
        _stored = new StoredRestoreState(AskAsync);
        _last = last;
    }

    public required KeyConfirmation Confirmation { get; init; }

    /// <summary>Creates the pacer for a chunk.</summary>
    public required Func<RestorePacer> NewPacer { get; init; }

    private long Now => _node.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Returns the latest restore; null if there has been none.</summary>
    public Task<RestoreState?> ReadAsync() => _stored.ReadAsync();

    /// <summary>True unless it is known that no restore has replaced a transaction's writes.</summary>
    public async Task<bool> MayHaveUndoneAsync(ReplacedWrites writes)
    {
        var state = await ReadOrRecallAsync().ConfigureAwait(false);
        if (state?.MayHaveUndone(writes) != true) return false;
        if (state is not { HasEnded: true, IsAborted: false } || state.MayOthersHaveUndone(writes) || writes.HasComplexValue) return true;
        foreach (var key in writes.Keys)
        {
            if (await MayHaveReplacedAsync(state, key).ConfigureAwait(false)) return true;
        }

        return false;
    }

    /// <summary>The rules that the cluster would have if the restore began now.</summary>
    public IEnumerable<ConflictRule> RulesAfter(RestoreRequest request) => RingFor(request)(_node.Ring!.Document)!.ConflictRules;

    /// <summary>Checks that a restore can begin, and returns the unfinished restore that it would repeat, if any.</summary>
    public async Task<RestoreState?> CheckAsync(RestoreRequest request, CancellationToken cancellation)
    {
        var ring = _node.Ring!;
        await _reports.RefreshAsync(ring).ConfigureAwait(false);
        var readOnly = ring.Members.Where(member => _owners.IsUp(member.ReplicaId) && !_reports.IsWritable(member.ReplicaId)).ToList();
        if (readOnly.Count > 0)
        {
            var names = string.Join(", ", readOnly.Select(member => member.Name));
            throw RestoreException.Unavailable($"A restore writes to every node that is up, but these are read-only: {names}.");
        }

        var next = RingFor(request)(ring.Document)!;
        _owners.RequireEnough(ring, next);
        _peers.Features.Check(ring.Document, next);
        await _writer.ProbeAsync(ring, cancellation).ConfigureAwait(false);
        var latest = await ReadAsync().ConfigureAwait(false);
        if (latest?.UnfinishedOutside([.. request.Prefix]) is { Length: > RestoreState.InterruptedLimit } others)
            throw RestoreException.Refused($"{others.Length} other restores are unfinished. Repeat or abort them first.");
        var repeated = latest?.Unfinished.FirstOrDefault(restore => restore.Matches(request) && SharedRestore.MayHaveStoredKeys(restore));
        if (request.Overwrite || request.SkipExisting || repeated is not null) return repeated;
        if (!await HasKeysAsync(request, cancellation).ConfigureAwait(false)) return repeated;
        var keys = request.Prefix.IsEmpty ? "keys" : $"keys that begin with '{Encoding.UTF8.GetString(request.Prefix.AsSpan())}'";
        var remark = latest?.Unfinished is not [.., var unfinished]
            ? ""
            : $" A restore of backup {unfinished.BackupId} was interrupted; to repeat it, use that backup and its original options.";
        throw RestoreException.NotEmpty($"The cluster already has {keys}, so nothing was restored.{remark}");
    }

    /// <summary>Compares a chunk with the cluster, and checks that its values are acceptable.</summary>
    /// <param name="prefix">Keys without this prefix are ignored.</param>
    /// <param name="read">Receives the chunk's entries. It is not called if the node has too many chunks in progress.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    /// <exception cref="InvalidDataException">The entries are malformed.</exception>
    public Task<ChunkOutcome> CompareAsync(byte[] prefix, Func<Task<ReadOnlyMemory<byte>>> read, CancellationToken cancellation) =>
        AdmitAsync(read, async entries =>
        {
            var ring = _node.Ring!;
            var chunk = RestoreChunk.Parse(entries, ring, prefix, Now);
            if (chunk.OversizedStrongValue(ring, _node.Settings.ValueBytesLimit) is { } failure)
                throw RestoreException.Of("A strong key cannot be restored", failure);
            return new ChunkOutcome(chunk, await _existing.FindAsync(chunk, ring, prefix, NewPacer(), cancellation).ConfigureAwait(false));
        });

    /// <summary>Runs the <see cref="KeyConfirmation"/>.</summary>
    /// <param name="run">A new name that all requests of one run share; null for none.</param>
    /// <param name="read">Receives the encoded states. It is not called if the node has too many chunks in progress.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    /// <exception cref="InvalidDataException">The states are malformed.</exception>
    public Task<bool[]> ConfirmAsync(string? run, Func<Task<ReadOnlyMemory<byte>>> read, CancellationToken cancellation) =>
        AdmitAsync(read, states => Confirmation.RunAsync(TokenState.ReadAll(states.Span), run, cancellation));

    /// <summary>Begins a restore. It stops a running one, and replaces the unfinished ones whose prefix it covers.</summary>
    /// <remarks>A worker joins the running restore instead, if that has a place for it.</remarks>
    public async Task<(RestoreState State, bool IsRepeat)> BeginAsync(RestoreRequest request, CancellationToken cancellation)
    {
        if (await TryJoinAsync(request).ConfigureAwait(false) is { } joined) return (joined, joined.IsRepeat);
        var repeated = await CheckAsync(request, cancellation).ConfigureAwait(false);
        var ring = await _changes.ProposeAsync(RingFor(request), cancellation).ConfigureAwait(false);
        var state = new RestoreState
        {
            Id = checked((uint)ring.Epoch),
            SourceCluster = request.Source.ClusterId,
            BackupId = request.BackupId,
            Prefix = [.. request.Prefix],
            Overwrite = request.Overwrite,
            SkipExisting = request.SkipExisting,
            SendsPagesFirst = request.SendsPagesFirst,
            StartedAt = _node.Time.GetUtcNow(),
            Writer = Guid.NewGuid(),
            EarlierParts = repeated?.Parts,
        };
        if (request.Worker is { } claim)
            state = state with { Workers = SharedRestore.Begin(claim, repeated), IsRepeat = repeated is not null };
        await SaveAsync(state).ConfigureAwait(false);
        _node.Events.Add("restore-began", $"Restore of backup {state.BackupId} started");
        return (state, repeated is not null);
    }

    /// <summary>Stores a chunk durably.</summary>
    /// <param name="id">The restore.</param>
    /// <param name="read">Receives the chunk's entries. It is not called if the node has too many chunks in progress.</param>
    /// <param name="cancellation">Cancels the write.</param>
    /// <exception cref="InvalidDataException">The entries are malformed. Nothing was written.</exception>
    public Task<ChunkOutcome> WriteAsync(uint id, Func<Task<ReadOnlyMemory<byte>>> read, CancellationToken cancellation) =>
        AdmitAsync(read, async entries =>
        {
            var state = await RequireRunningAsync(id).ConfigureAwait(false);
            var (ring, now) = (RingWithRules(id), Now);
            var chunk = RestoreChunk.Parse(entries, ring, state.Prefix, now);
            await PrepareForCollectionsAsync(chunk, state, ring, cancellation).ConfigureAwait(false);

            // A key that was restored, deleted and purged no longer shows that it was restored, so rows before the checkpoint are dropped.
            // Read the purge numbers before the checkpoint: a purge that follows a later checkpoint then makes the owners reject the rows.
            var purgeNumbers = await _writer.ReadPurgeNumbersAsync(chunk, ring, cancellation).ConfigureAwait(false);
            state = await RequireRunningAsync(id).ConfigureAwait(false);
            var stored = chunk.Rows.Where(row => state.HasStored(RowKey.TokenOf(row.RowKey.Span).Value)).ToList();
            if (stored.Count > 0) chunk = chunk.Without(stored, ring, now);

            var pacer = NewPacer();
            var existing = state.Overwrite
                ? []
                : await _existing.FindAsync(chunk, ring, state.Prefix, pacer, cancellation).ConfigureAwait(false);
            if (state.SkipExisting)
            {
                chunk = chunk.Without(existing.Select(key => key.Row), ring, now);
            }
            else if (existing.FirstOrDefault(key => key.IsConflict) is { } conflict)
            {
                throw RestoreException.NotEmpty(
                    $"The key '{Encoding.UTF8.GetString(conflict.Key.Span)}' has a value that is not from the backup.");
            }

            if (chunk.OrdinaryPagedKey is { } ordinary) throw NeedsStrongKey(ordinary);

            // Keys that already have the backup's value are written again, because some of their owners may lack it.
            var hinted = await _writer.WriteAsync(chunk, state, ring, purgeNumbers, pacer, cancellation).ConfigureAwait(false);
            return new ChunkOutcome(chunk, existing) { HintedNodes = [.. hinted.Select(ring.NameOf)] };
        });

    /// <summary>Records that the keys of all tokens below a position have been stored.</summary>
    public async Task<RestoreState> CheckpointAsync(uint id, ulong position) =>
        await SaveAsync(await RequireAsync(id).ConfigureAwait(false) with { Position = position }).ConfigureAwait(false);

    /// <summary>Records the progress of a worker, unless the restore is complete.</summary>
    public async Task<RestoreState> ReportAsync(uint id, int worker, WorkerProgress progress)
    {
        var state = await RequireAsync(id).ConfigureAwait(false);
        return state.HasEnded ? state : NotAborted(await SaveAsync(SharedRestore.Report(state, worker, progress)).ConfigureAwait(false));
    }

    /// <summary>Completes a restore whose chunks have all been stored.</summary>
    /// <param name="id">The restore.</param>
    /// <param name="request">The request with which it began.</param>
    /// <param name="restoreUsers">Adds the backup's users to the cluster.</param>
    public async Task<RestoreState> FinishAsync(uint id, RestoreRequest request, Func<Task> restoreUsers)
    {
        var state = await RequireAsync(id).ConfigureAwait(false);
        if (!state.Matches(request)) throw RestoreException.Refused($"Restore {id} began with another backup or with other options.");
        if (state.HasEnded) return state;
        SharedRestore.RequireAllStored(state);
        RingWithRules(id);
        await restoreUsers().ConfigureAwait(false);
        state = NotAborted(await SaveAsync(state with { HasEnded = true, EndedAt = _node.Time.GetUtcNow() }).ConfigureAwait(false));
        _node.Events.Add("restore-ended", $"Restore of backup {state.BackupId} finished");
        return state;
    }

    /// <summary>Ends the unfinished restores, if any, and returns the latest restore. The keys that they have stored remain.</summary>
    public async Task<RestoreState?> AbortAsync()
    {
        var state = await ReadAsync().ConfigureAwait(false);
        if (state is not { Unfinished.Count: > 0 }) return state;
        state = await SaveAsync(state.Aborted(_node.Time.GetUtcNow())).ConfigureAwait(false);
        _node.Events.Add("restore-aborted", $"Restore of backup {state.BackupId} was aborted");
        return state;
    }

    /// <summary>Returns null if the request must begin a new restore.</summary>
    private async Task<RestoreState?> TryJoinAsync(RestoreRequest request)
    {
        if (request.Worker is not { } claim) return null;
        if (SharedRestore.TryJoin(await ReadAsync().ConfigureAwait(false), request) is { } joined)
            return NotAborted(await SaveAsync(joined).ConfigureAwait(false));
        if (!claim.JoinsOnly) return null;
        throw RestoreException.Refused(
            $"Another restore has replaced this one. It has other options, or another process is its worker {claim.Number}.");
    }

    private async Task<T> AdmitAsync<T>(Func<Task<ReadOnlyMemory<byte>>> read, Func<ReadOnlyMemory<byte>, Task<T>> process)
    {
        try
        {
            return Interlocked.Increment(ref _chunks) > ChunkLimit
                ? throw RestoreException.Unavailable($"The node is already restoring {ChunkLimit} chunks.")
                : await process(await read().ConfigureAwait(false)).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _chunks);
        }
    }

    /// <summary>Like <see cref="ReadAsync"/>, but falls back on this node's copy. No restore can proceed in that case.</summary>
    private async Task<RestoreState?> ReadOrRecallAsync()
    {
        try
        {
            return await ReadAsync().ConfigureAwait(false);
        }
        catch (RestoreException)
        {
            return _last.Latest;
        }
    }

    /// <summary>Sends a write that cannot take effect under the restore's write ID. It succeeds only as a duplicate.</summary>
    /// <remarks>The key may remember the rejection, and then skip the restore's own write, so the restore must have finished.</remarks>
    private async Task<bool> MayHaveReplacedAsync(RestoreState finished, ReplacedKey replaced)
    {
        Invariant.Assert(finished.HasEnded);
        var probe = new Delete(replaced.Key) { Condition = WriteCondition.Never, WriteId = finished.WriteId };
        return await AskAsync(probe).ConfigureAwait(false) switch
        {
            PreconditionFailed => false,
            // A duplicate returns the version of the original write.
            Deleted { Version.Length: > 0 } restored => Register.RevisionOf(restored.Version) >= Register.RevisionOf(replaced.Version),
            _ => true,
        };
    }

    private async Task PrepareForCollectionsAsync(RestoreChunk chunk, RestoreState state, Ring ring, CancellationToken cancellation)
    {
        if (!state.SendsPagesFirst && chunk.StrongWrites.Exists(RestoredCollections.HasId))
            throw RestoreException.Refused("The backup has large Redis collections, which this CLI cannot restore. Use a newer CLI.");
        var hasCollections = chunk.StrongWrites.Exists(
            put => CollectionKeys.Contains(put.Key.Span) || CollectionTypes.IsReserved(put.ContentType));
        if (ring.Document.Features.Contains(NodeFeature.Transactions) || !hasCollections) return;
        await _changes.ProposeAsync(RuleChange.RequireTransactions, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns this node's ring, provided that the rules of the restore are in effect in it.</summary>
    private Ring RingWithRules(uint id) => _node.Ring is { Conflicts.HasBecoming: false } ring && ring.Epoch >= id
        ? ring
        : throw RestoreException.Unavailable("The backup's rules are not in effect yet. See 'akkakv cluster rules'.");

    private RingUpdate RingFor(RestoreRequest request)
    {
        var now = _node.Time.GetUtcNow();
        return ring => RestoreRing.Of(ring, request, now, _node.Settings.MinimumFencingToken);
    }

    private async Task<bool> HasKeysAsync(RestoreRequest request, CancellationToken cancellation)
    {
        // A page can be empty before the end if it covers only deleted keys.
        var list = new ListKeys { Prefix = request.Prefix.AsMemory(), Limit = 100, OmitsValues = true };
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var reply = await AskAsync(list).ConfigureAwait(false);
            if (reply is not KeyPage page) throw RestoreException.Of("The cluster cannot be checked for keys", (RequestFailure)reply);
            if (!page.Rows.IsEmpty || page.Next.IsEmpty) return !page.Rows.IsEmpty;
            list = list with { From = page.Next };
        }
    }

    private static RestoreException NeedsStrongKey(ReadOnlyMemory<byte> key) => RestoreException.Refused(
        $"The Redis collection {TransactionEvaluator.Describe(key)} needs a strong key, but its key is ordinary in this cluster. "
        + "Make its prefix strong, and restore the backup again.");

    private static RestoreState NotAborted(RestoreState state) =>
        state.IsAborted ? throw RestoreException.Refused($"The restore of backup {state.BackupId} has been aborted.") : state;

    private async Task<RestoreState> RequireAsync(uint id) => await ReadAsync().ConfigureAwait(false) switch
    {
        { } state when state.Id == id => NotAborted(state),
        { } state when state.Id > id => throw StoredRestoreState.ReplacedBy(state),
        _ => throw RestoreException.Refused($"There is no restore with the ID {id}."),
    };

    private async Task<RestoreState> RequireRunningAsync(uint id) =>
        await RequireAsync(id).ConfigureAwait(false) is { HasEnded: false } state
            ? state
            : throw RestoreException.Refused($"Restore {id} is already complete.");

    private async Task<RestoreState> SaveAsync(RestoreState state)
    {
        state = await _stored.SaveAsync(state).ConfigureAwait(false);
        _last.Note(state);
        return state;
    }

    private Task<ClientReply> AskAsync(IProtocolMessage request) => _router(request, RequestTimeout);
}
