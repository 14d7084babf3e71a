using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The hidden keys in all parts of the ring that tell transactions to read the <see cref="SnapshotMarker"/>.</summary>
/// <remarks>
/// A backup writes its ID to every flag once, before its snapshot runs, and counts only if all flags still have that ID after its last
/// export. A transaction that finds any flag missing may therefore ignore backups, and deleting a flag is safe at any time.
/// </remarks>
internal sealed class SnapshotFlags(TransactionEnvironment environment, StepSender steps)
{
    private KeyCopies Keys => environment.Copies.Snapshot;

    /// <summary>Returns the first failure, if any.</summary>
    public async Task<RequestFailure?> SetAsync(ulong snapshot)
    {
        var value = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(value, snapshot);
        var failure = await steps.SendToEachAsync(Keys.All, key => new Put(key, value), reply => reply is Written).ConfigureAwait(false);
        return (RequestFailure?)failure;
    }

    /// <exception cref="SnapshotException">A flag is unavailable.</exception>
    public async Task<bool> AreIntactAsync(ulong snapshot)
    {
        var other = await steps.SendToEachAsync(Keys.All, key => new ReadKey(key), IsIntact).ConfigureAwait(false);
        return other is RequestFailure failure ? throw SnapshotException.Unavailable(failure) : other is null;

        bool IsIntact(ClientReply reply) => reply is KeyRead flag && TransactionKeys.SnapshotOf(flag.Value) == snapshot;
    }

    /// <summary>Stops at a failure. Transactions delete the remaining flags when they meet them.</summary>
    public Task ClearAsync() => steps.SendToEachAsync(Keys.All, key => new Delete(key), reply => reply is not RequestFailure).AsTask();
}
