using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One event loop's view of a <see cref="MemoryAccount"/>. That loop takes and returns bytes, and any thread may read.</summary>
/// <remarks>
/// Every command changes its loop's view several times. The view charges the account only in whole steps of at most 1/4,096 of the limit,
/// so small commands rarely write to memory that other loops read. It rounds down, so an idle loop holds nothing.
/// </remarks>
internal sealed class ByteBudget(MemoryAccount account)
{
    private const int LargestStepBytes = 32 * 1024;

    private readonly long _stepBytes = 1L << BitOperations.Log2((ulong)Math.Clamp(account.Limit / 4096, 1, LargestStepBytes));
    private long _taken;

    public long Limit => account.Limit;

    /// <summary>The bytes of all loops, except for less than a step on each of the others.</summary>
    public long Used => account.Used + Uncharged;

    /// <summary>True if clients that hold memory without making progress should get less time.</summary>
    public bool IsScarce => IsScarceFor(heldBytes: 0);

    private long Uncharged => Volatile.Read(ref _taken) & (_stepBytes - 1);

    /// <summary>Like <see cref="IsScarce"/>, but a client's own bytes count only toward the account's own limit.</summary>
    public bool IsScarceFor(long heldBytes) => Used > Limit / 2 || account.IsUnderPressure(heldBytes);

    public bool HasRoomFor(long bytes) => account.HasRoomFor(Uncharged + bytes);

    /// <summary>True if a large request that holds no memory yet may begin. Otherwise it should wait.</summary>
    public bool HasRoomToBegin(long bytes) => HasRoomFor(bytes) && !account.IsUnderPressure();

    /// <summary>Counts bytes as used, even beyond the limit.</summary>
    public void Take(long bytes)
    {
        var before = _taken;
        var after = before + bytes;
        Invariant.Assert(after >= 0);
        Volatile.Write(ref _taken, after);
        account.Take((after & -_stepBytes) - (before & -_stepBytes));
    }

    public void Return(long bytes) => Take(-bytes);
}
