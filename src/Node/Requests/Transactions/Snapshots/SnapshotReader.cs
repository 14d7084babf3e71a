using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the running snapshot. Every writing attempt does so, so a loop's attempts share their reads.</summary>
/// <remarks>
/// An attempt reads one of the <see cref="SnapshotFlags"/> on its own replicas, and the marker only if that flag is set. If the marker then
/// lacks a majority, the backup cannot finish either. The attempt deletes the flag, which makes the backup start over.
/// </remarks>
internal sealed class SnapshotReader(TransactionEnvironment environment, StepSender steps)
{
    private static readonly KeyRead _noMarker = new(0);

    /// <summary>For each key that is being read, the callers that wait for the next read.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, List<TaskCompletionSource<ClientReply>>> _waiting = new(KeyComparer.Instance);

    /// <summary>The snapshot in the latest response; 0 for none.</summary>
    public ulong LastSeen { get; private set; }

    /// <summary>Returns the marker as of some time after this call, or a failure.</summary>
    /// <param name="near">A token on whose owners the caller depends in any case.</param>
    public async Task<ClientReply> ReadAsync(Token near)
    {
        var sets = environment.Cluster.Ring!.OwnerSets;
        var usesFlags = sets.Of(near) != sets.Of(TransactionKeys.Snapshot);
        var reply = await (usesFlags ? ReadWithFlagAsync(near) : ReadSharedAsync(TransactionKeys.Snapshot)).ConfigureAwait(false);
        if (reply is KeyRead read) LastSeen = TransactionKeys.SnapshotOf(read.Value);
        return reply;
    }

    private async Task<ClientReply> ReadWithFlagAsync(Token near)
    {
        // During a backup, the flag would only add a round trip.
        if (LastSeen != 0 && await ReadSharedAsync(TransactionKeys.Snapshot).ConfigureAwait(false) is KeyRead running) return running;

        var key = environment.Copies.Snapshot.FindNear(near, environment.Cluster);
        var reply = await ReadSharedAsync(key).ConfigureAwait(false);
        // The next attempt can choose another flag.
        if (reply is NotEnoughReplicas few) return few with { Outage = "" };
        if (reply is not KeyRead { Value: not null } flag) return reply;

        reply = await ReadSharedAsync(TransactionKeys.Snapshot).ConfigureAwait(false);
        if (reply is RequestFailure { IsOutage: true })
            return await DeleteAsync(key, condition: default).ConfigureAwait(false) ?? (ClientReply)_noMarker;
        if (reply is KeyRead marker && SnapshotMarker.Of(marker)?.BelongsTo(TransactionKeys.SnapshotOf(flag.Value)) != true)
            environment.Detach(DeleteAsync(key, new WriteCondition(WriteConditionKind.ETagIs, Register.ETagOf(flag.Revision))));
        return reply;
    }

    private async Task<RequestFailure?> DeleteAsync(ReadOnlyMemory<byte> flag, WriteCondition condition)
    {
        var delete = new Delete(flag) { Condition = condition };
        return await steps.SendAsync(delete, environment.DefaultDeadline).ConfigureAwait(false) as RequestFailure;
    }

    /// <summary>Returns the response to a read that began after this call.</summary>
    private Task<ClientReply> ReadSharedAsync(ReadOnlyMemory<byte> key)
    {
        var reader = new TaskCompletionSource<ClientReply>();
        if (_waiting.TryGetValue(key, out var readers)) readers.Add(reader);
        else environment.Detach(ServeAsync(key, [reader]));
        return reader.Task;
    }

    private async Task ServeAsync(ReadOnlyMemory<byte> key, List<TaskCompletionSource<ClientReply>> readers)
    {
        while (readers.Count > 0)
        {
            _waiting[key] = [];
            var reply = await steps.SendAsync(new ReadKey(key), environment.DefaultDeadline).ConfigureAwait(false);
            foreach (var reader in readers) reader.SetResult(reply);
            readers = _waiting[key];
        }

        _waiting.Remove(key);
    }
}
