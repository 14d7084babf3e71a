using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The memory that one consumer holds, under the rules of its <see cref="MemoryAccountant"/>. Thread-safe.</summary>
/// <remarks>Threads that check for room at the same moment can exceed a limit by one allocation each.</remarks>
internal sealed class MemoryAccount(MemoryAccountant accountant, string name, long limit, long reserve, bool isShared)
{
    /// <summary>Rejecting a request of this size would save little, so only the account's own limit can do that.</summary>
    public const int SmallRequestBytes = 64 * 1024;

    private long _used;

    public string Name => name;

    public long Limit => limit;

    /// <summary>True if the account counts toward the accountant's limit, and is subject to it.</summary>
    public bool IsShared => isShared;

    public long Used => Volatile.Read(ref _used);

    /// <inheritdoc cref="MemoryAccountant.ReadWindowBytes"/>
    public long ReadWindowBytes => accountant.ReadWindowBytesOf(limit, isShared);

    /// <summary>Creates an account that has only its own limit.</summary>
    public static MemoryAccount Standalone(long limit = long.MaxValue) => MemoryAccountant.Unlimited().Open("standalone", limit);

    /// <summary>True if a request may take more memory.</summary>
    /// <param name="bytes">The additional bytes.</param>
    /// <param name="heldBytes">The bytes that the request holds in this account.</param>
    public bool HasRoomFor(long bytes, long heldBytes = 0) =>
        Used + bytes <= limit && (IsWithinReserve(heldBytes) || accountant.Used + bytes <= accountant.Limit);

    /// <summary>Like <see cref="HasRoomFor"/>, for a request that fails if there is no room.</summary>
    public bool Admits(long bytes, long heldBytes = 0) =>
        heldBytes + bytes <= SmallRequestBytes ? Used + bytes <= limit : HasRoomFor(bytes, heldBytes);

    /// <summary>True if this account is beyond its reserve, and more than half of the shared limit is in use.</summary>
    /// <param name="heldBytes">Bytes in this account to leave out, so that a client does not cause its own pressure.</param>
    public bool IsUnderPressure(long heldBytes = 0) => !IsWithinReserve(heldBytes) && accountant.Used - heldBytes > accountant.Limit / 2;

    /// <summary>Takes bytes if the account <see cref="Admits"/> them.</summary>
    public bool TryTake(long bytes, long heldBytes = 0)
    {
        if (!Admits(bytes, heldBytes)) return false;
        Take(bytes);
        return true;
    }

    /// <summary>Counts bytes as used, even beyond the limits. A negative number returns bytes.</summary>
    public void Take(long bytes)
    {
        if (bytes == 0) return;
        var used = Interlocked.Add(ref _used, bytes);
        Invariant.Assert(used >= 0);
    }

    public void Return(long bytes) => Take(-bytes);

    private bool IsWithinReserve(long heldBytes) => !isShared || Used - heldBytes < reserve;
}
