using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the steps of a restore for the admin API. Thread-safe.</summary>
/// <remarks>
/// <code>
/// check        changes nothing, so that the caller can fail before it verifies the backup
/// begin        changes the ring (RestoreRing), and saves the state; or returns the state of an interrupted restore
/// write        stores a chunk on its owners (ChunkWriter), in any order and any number of times
/// checkpoint   saves the position below which all chunks are stored
/// finish       adds the users (RestoreUsers), and marks the restore as complete
/// </code>
/// A node keeps nothing in memory between steps, so each one may go to any node. Every step throws <see cref="RestoreException"/> or
/// <see cref="RingChangeException"/> if it fails.
/// </remarks>
internal sealed class RestoreCoordinator
{
    /// <summary>The number of chunks that a node holds in memory.</summary>
    private const int ChunkLimit = 4;

    private static readonly byte[] StateKey = [.. "\0akkakv/restore"u8];
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly RouterHandle _router;
    private readonly RingChanges _changes;
    private readonly ChunkWriter _writer;
    private int _chunks;

    public RestoreCoordinator(
        NodeContext node, NodeDisk disk, PeerTable peers, RouterHandle router, RingChanges changes, IRestoreSender sender)
    {
        (_node, _peers, _router, _changes) = (node, peers, router, changes);
        _writer = new ChunkWriter(sender, disk.Directory.Purges, AskAsync, new LeafShape(node.Settings.Repair.LeafBits));
    }

    /// <summary>Returns the latest restore; null if there has been none.</summary>
    public async Task<RestoreState?> ReadAsync() => (await ReadStateAsync().ConfigureAwait(false)).State;

    /// <summary>Checks that a restore can begin, and returns the interrupted restore that it would resume, if any.</summary>
    public async Task<RestoreState?> CheckAsync(RestoreRequest request, CancellationToken cancellation)
    {
        var ring = _node.Ring!;
        if (ring.Members.Where(member => !_peers.IsReachable(member.ReplicaId)).Select(member => member.Name).ToList() is [_, ..] down)
        {
            throw RestoreException.Unavailable(
                $"A restore writes to every replica, but these nodes are down or read-only: {string.Join(", ", down)}.");
        }

        var latest = await ReadAsync().ConfigureAwait(false);
        if (latest?.IsResumedBy(request) == true) return latest;
        _peers.Features.Check(ring.Document, RingFor(request)(ring.Document)!);
        if (!request.Overwrite && await HasKeysAsync(request, cancellation).ConfigureAwait(false))
            throw RestoreException.Refused(NotEmpty(request, latest), "NotEmpty");
        return null;
    }

    /// <summary>Begins a restore, which replaces any other that is in progress, or resumes an interrupted one.</summary>
    public async Task<RestoreState> BeginAsync(RestoreRequest request, CancellationToken cancellation)
    {
        if (await CheckAsync(request, cancellation).ConfigureAwait(false) is { } interrupted) return interrupted;
        var ring = await _changes.ProposeAsync(RingFor(request), cancellation).ConfigureAwait(false);
        var state = new RestoreState
        {
            Id = checked((uint)ring.Epoch),
            SourceCluster = request.Source.ClusterId,
            BackupId = request.BackupId,
            Prefix = [.. request.Prefix],
            Overwrite = request.Overwrite,
            StartedAt = _node.Time.GetUtcNow(),
            Writer = Guid.NewGuid(),
        };
        await SaveAsync(state).ConfigureAwait(false);
        _node.Events.Add("restore-began", $"Restore of backup {state.BackupId} started");
        return state;
    }

    /// <summary>Stores a chunk durably.</summary>
    /// <param name="id">The restore.</param>
    /// <param name="read">Receives the chunk's entries. It is not called if the node has too many chunks in progress.</param>
    /// <param name="cancellation">Cancels the write.</param>
    /// <exception cref="InvalidDataException">The entries are malformed. Nothing was written.</exception>
    public async Task<RestoreChunk> WriteAsync(uint id, Func<Task<ReadOnlyMemory<byte>>> read, CancellationToken cancellation)
    {
        try
        {
            if (Interlocked.Increment(ref _chunks) > ChunkLimit)
                throw RestoreException.Unavailable($"The node is already restoring {ChunkLimit} chunks.");
            var entries = await read().ConfigureAwait(false);
            var state = await RequireAsync(id).ConfigureAwait(false);
            if (state.IsComplete) throw RestoreException.Refused($"Restore {id} is already complete.");
            var ring = RingWithRules(id);
            var chunk = RestoreChunk.Parse(entries, ring, state.Prefix, _node.Time.GetUtcNow().ToUnixTimeMilliseconds());
            await _writer.WriteAsync(chunk, state, ring, cancellation).ConfigureAwait(false);
            return chunk;
        }
        finally
        {
            Interlocked.Decrement(ref _chunks);
        }
    }

    /// <summary>Records that the keys of all tokens below a position have been stored.</summary>
    public async Task<RestoreState> CheckpointAsync(uint id, ulong position) =>
        await SaveAsync(await RequireAsync(id).ConfigureAwait(false) with { Position = position }).ConfigureAwait(false);

    /// <summary>Completes a restore whose chunks have all been stored.</summary>
    /// <param name="id">The restore.</param>
    /// <param name="request">The request with which it began.</param>
    /// <param name="restoreUsers">Adds the backup's users to the cluster.</param>
    public async Task<RestoreState> FinishAsync(uint id, RestoreRequest request, Func<Task> restoreUsers)
    {
        var state = await RequireAsync(id).ConfigureAwait(false);
        if (!(state with { IsComplete = false }).IsResumedBy(request))
            throw RestoreException.Refused($"Restore {id} began with another backup or with other options.");
        if (state.IsComplete) return state;
        RingWithRules(id);
        await restoreUsers().ConfigureAwait(false);
        state = await SaveAsync(state with { IsComplete = true }).ConfigureAwait(false);
        _node.Events.Add("restore-ended", $"Restore of backup {state.BackupId} finished");
        return state;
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

    private static string NotEmpty(RestoreRequest request, RestoreState? latest)
    {
        var keys = request.Prefix.IsEmpty ? "keys" : $"keys that begin with '{Encoding.UTF8.GetString(request.Prefix.AsSpan())}'";
        var interrupted = latest is { IsComplete: false }
            ? $" A restore of backup {latest.BackupId} was interrupted; it resumes only with that backup and its original options."
            : "";
        return $"The cluster already has {keys}, so nothing was restored.{interrupted}";
    }

    private async Task<RestoreState> RequireAsync(uint id) => await ReadAsync().ConfigureAwait(false) switch
    {
        { } state when state.Id == id => state,
        { } state when state.Id > id => throw RestoreException.Refused($"A restore of backup {state.BackupId} has replaced this one."),
        _ => throw RestoreException.Refused($"There is no restore with the ID {id}."),
    };

    private async Task<(RestoreState? State, ReadOnlyMemory<byte> Context)> ReadStateAsync() =>
        await AskAsync(new Get(StateKey) { IsFromNode = true, IsStrict = true, R = Consistency.Quorum }).ConfigureAwait(false) switch
        {
            Found found => (
                found.Versions.Where(version => !version.IsDeleted).Select(version => RestoreState.Decode(version.Value.Span))
                    .MaxBy(state => state.Order),
                found.Context),
            RequestFailure failure => throw RestoreException.Of("The state of the restore cannot be read", failure),
            _ => (null, default),
        };

    /// <summary>Saves the state, unless a later one is stored. Concurrent saves become siblings, of which readers use the latest.</summary>
    private async Task<RestoreState> SaveAsync(RestoreState state)
    {
        var (stored, context) = await ReadStateAsync().ConfigureAwait(false);
        if (stored?.Id > state.Id) throw RestoreException.Refused($"A restore of backup {stored.BackupId} has replaced this one.");
        if (stored?.Order.CompareTo(state.Order) >= 0) return stored;
        var put = new Put(StateKey, state.Encode()) { IsFromNode = true, IsStrict = true, W = Consistency.Quorum, Context = context };
        return await AskAsync(put).ConfigureAwait(false) is RequestFailure failure
            ? throw RestoreException.Of("The state of the restore cannot be saved", failure)
            : state;
    }

    private Task<ClientReply> AskAsync(IProtocolMessage request) => _router.AskAsync(request, RequestTimeout);
}
