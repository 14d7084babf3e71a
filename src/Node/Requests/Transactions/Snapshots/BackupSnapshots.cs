using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Begins, renews and ends the snapshot of a backup. It keeps no state, so any node can take the next step.</summary>
/// <remarks>
/// <para>Every write of the marker is conditional on the read before it, and each snapshot gets a new random ID. An ID therefore never
/// returns. If a read finds it, and its <see cref="SnapshotFlags"/> are intact afterward, all before-images have been kept until then. The
/// times affect only progress.</para>
/// <para>The snapshot 0 has no marker, and lasts until the cluster's first transaction. See src/Node/Maintenance/Backup/README.md.</para>
/// </remarks>
internal sealed class BackupSnapshots(TransactionEnvironment environment, StepSender steps)
{
    private readonly SnapshotFlags _flags = new(environment, steps);

    /// <summary>How long a snapshot outlives its last renewal, so that an interrupted backup can resume.</summary>
    public TimeSpan Lifetime { get; init; } = TimeSpan.FromMinutes(15);

    /// <summary>Another backup may replace a snapshot that has not been renewed for this long.</summary>
    public TimeSpan IdleLimit { get; init; } = TimeSpan.FromSeconds(15);

    private RingDocument Ring => (environment.Cluster.Ring ?? throw SnapshotException.Unavailable(new NotReady("it has no ring"))).Document;

    private bool HasTransactions => Ring.Features.Contains(NodeFeature.Transactions);

    /// <summary>Returns the ID of a new snapshot.</summary>
    /// <exception cref="SnapshotException">Another backup is running, or the marker is unavailable.</exception>
    public async Task<ulong> BeginAsync()
    {
        if (!HasTransactions) return 0;
        var read = await ReadAsync().ConfigureAwait(false);
        if (SnapshotMarker.Of(read) is not null && IdleTimeOf(read) < IdleLimit) throw SnapshotException.Busy();

        // The claim keeps other backups from overwriting the flags, and transactions from deleting them as leftovers.
        var id = BinaryPrimitives.ReadUInt64LittleEndian(environment.NewId().ToByteArray()) | 1;
        var claim = new SnapshotMarker(Id: 0, Ring.Epoch) { Claimed = id };
        if (!await TryReplaceAsync(read, claim).ConfigureAwait(false)) throw SnapshotException.Busy();
        if (await _flags.SetAsync(id).ConfigureAwait(false) is { } failure)
        {
            await TryEndAsync(id).ConfigureAwait(false);
            throw SnapshotException.Unavailable(failure);
        }

        read = await ReadAsync().ConfigureAwait(false);
        if (SnapshotMarker.Of(read) != claim) throw SnapshotException.Busy();
        var marker = new SnapshotMarker(id, claim.RingEpoch);
        return await TryReplaceAsync(read, marker).ConfigureAwait(false) ? id : throw SnapshotException.Busy();
    }

    /// <summary>Checks that a snapshot has lasted until now, extends it, and returns its ID.</summary>
    /// <exception cref="SnapshotException">The snapshot is lost, or the marker is unavailable.</exception>
    public async Task<ulong> RenewAsync(ulong snapshot)
    {
        if (snapshot == 0 && !HasTransactions) return 0;
        if (snapshot == 0) throw FirstTransaction();
        var read = await ReadAsync().ConfigureAwait(false);
        if (SnapshotMarker.Of(read) is not { } marker || marker.Id != snapshot)
            throw SnapshotException.Lost("the backup was idle for too long");

        // Keys that become ordinary lose their before-images. Comparing the rules would miss a change that has been reverted.
        if (Ring.Partitions.All(partition => partition.ChangedInEpoch > marker.RingEpoch))
            throw SnapshotException.Lost("a rule change, a restore or another ring change affected all partitions");
        if (IdleTimeOf(read) >= IdleLimit / 10) await TryReplaceAsync(read, marker).ConfigureAwait(false);
        return marker.Id;
    }

    /// <summary>The last check of a backup. Unlike <see cref="RenewAsync"/>, it does not rely on this node's ring being current.</summary>
    /// <inheritdoc cref="RenewAsync"/>
    public async Task<ulong> ConfirmAsync(ulong snapshot)
    {
        var id = await RenewAsync(snapshot).ConfigureAwait(false);
        if (id == 0)
        {
            await ConfirmNoTransactionsAsync().ConfigureAwait(false);
            return id;
        }

        if (await _flags.AreIntactAsync(id).ConfigureAwait(false)) return id;
        await TryEndAsync(id).ConfigureAwait(false);
        throw SnapshotException.Lost("some keys lacked a majority meanwhile");
    }

    /// <summary>Ends a snapshot if it still exists, so that its before-images are discarded and the next backup can begin.</summary>
    /// <returns>False if the marker is unavailable. The snapshot then expires.</returns>
    public async Task<bool> TryEndAsync(ulong snapshot)
    {
        if (snapshot == 0 || !HasTransactions) return snapshot == 0;
        var deadline = environment.DefaultDeadline;
        while (environment.Now < deadline && await steps.ReadAsync(TransactionKeys.Snapshot, deadline).ConfigureAwait(false) is { } read)
        {
            if (SnapshotMarker.Of(read)?.BelongsTo(snapshot) != true) return true;
            await _flags.ClearAsync().ConfigureAwait(false);
            var delete = new Delete(TransactionKeys.Snapshot) { Condition = Unchanged(read) };
            var reply = await steps.SendAsync(delete, environment.DefaultDeadline).ConfigureAwait(false);
            if (reply is not PreconditionFailed) return reply is not RequestFailure;
        }

        return false;
    }

    private static SnapshotException FirstTransaction() => SnapshotException.Lost("the cluster has run its first transaction");

    private static WriteCondition Unchanged(KeyRead read) =>
        read.Value is null ? new(WriteConditionKind.DoesNotExist) : new(WriteConditionKind.ETagIs, Register.ETagOf(read.Revision));

    /// <summary>A renewal far in the future counts as old, so that a wrong clock cannot block backups.</summary>
    private TimeSpan IdleTimeOf(KeyRead read) =>
        (environment.Cluster.Time.GetUtcNow() + Lifetime - DateTimeOffset.FromUnixTimeMilliseconds(read.Value!.ExpiresAt ?? 0)).Duration();

    private async Task ConfirmNoTransactionsAsync()
    {
        if (environment.Cluster.Ring!.Conflicts is { HasStrong: false, HasBecoming: false }) return;
        ReadOnlyMemory<byte>[] keys = [TransactionKeys.Enabled, .. environment.Copies.Enabled.All];
        var other = await steps.SendToEachAsync(keys, key => new Get(key), reply => reply is NotFound).ConfigureAwait(false);
        if (other is RequestFailure failure) throw SnapshotException.Unavailable(failure);
        if (other is not null) throw FirstTransaction();
    }

    private async Task<KeyRead> ReadAsync()
    {
        if (!HasTransactions) throw SnapshotException.Unavailable(new NotReady("its ring does not have transactions yet"));
        var reply = await steps.SendAsync(new ReadKey(TransactionKeys.Snapshot), environment.DefaultDeadline).ConfigureAwait(false);
        return reply as KeyRead ?? throw SnapshotException.Unavailable((RequestFailure)reply);
    }

    private async Task<bool> TryReplaceAsync(KeyRead read, SnapshotMarker marker)
    {
        var put = new Put(TransactionKeys.Snapshot, marker.Encode()) { TimeToLive = Lifetime, Condition = Unchanged(read) };
        var reply = await steps.SendAsync(put, environment.DefaultDeadline).ConfigureAwait(false);
        return reply is RequestFailure failure and not PreconditionFailed ? throw SnapshotException.Unavailable(failure) : reply is Written;
    }
}
