using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The memory of the values of one <see cref="CommitAttempt"/>. Used only on its event loop.</summary>
/// <remarks>
/// An attempt reserves memory before it reads large values. Otherwise all attempts of an overloaded node would read a part of their values,
/// run out of memory or time, and start over, so that hardly any would finish.
/// </remarks>
/// <param name="account">Shared by all attempts of the node.</param>
/// <param name="cluster">Provides the clock.</param>
internal sealed class ValueMemory(MemoryAccount account, IClusterClient cluster)
{
    private const int PollMilliseconds = 20;

    /// <summary>The part of <see cref="HeldBytes"/> that no value uses yet.</summary>
    private long _reservedBytes;

    public static Overloaded Scarce { get; } = Overloaded.Of(OverloadReason.Memory);

    /// <summary>The bytes that the attempt's owner must return to the account.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>Counts a value. Returns false if the attempt must fail for lack of memory.</summary>
    public bool TryHold(long bytes)
    {
        var covered = Math.Min(bytes, _reservedBytes);
        _reservedBytes -= covered;
        if (covered == bytes) return true;
        var isAdmitted = account.Admits(bytes - covered, HeldBytes);
        Take(bytes - covered);
        return isAdmitted;
    }

    /// <summary>Waits for memory for half of the time until the deadline, which leaves the other half for the work.</summary>
    /// <remarks>Waiting attempts are in no order. In a queue, each would get its turn when it has the least time left.</remarks>
    public async ValueTask<bool> TryReserveAsync(long bytes, long deadline)
    {
        var giveUpAt = cluster.Now + ((deadline - cluster.Now) / 2);
        while (account.IsUnderPressure(HeldBytes) || !account.HasRoomFor(bytes, HeldBytes))
        {
            if (cluster.Now >= giveUpAt) return false;
            await cluster.DelayAsync(PollMilliseconds).ConfigureAwait(false);
        }

        _reservedBytes += bytes;
        Take(bytes);
        return true;
    }

    private void Take(long bytes)
    {
        account.Take(bytes);
        HeldBytes += bytes;
    }
}
