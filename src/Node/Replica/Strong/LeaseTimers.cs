using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides when leases expire, by how long this process has seen each one unchanged on its own monotonic clock.</summary>
/// <remarks>
/// <para>A lease that has not changed for its whole duration was not renewed. Its holder started counting before this process saw it, so
/// the holder considers it expired first. Wall clocks are not used. Clock rates are assumed to be accurate to 1%, which a 3% margin
/// covers.</para>
/// <para>A process that reads a lease for the first time waits for the full duration. Beyond <see cref="Limit"/> leases, the oldest
/// observations are evicted, and their countdowns restart.</para>
/// </remarks>
internal sealed class LeaseTimers
{
    /// <summary>The maximum number of tracked leases.</summary>
    public const int Limit = 65_536;

    private readonly Dictionary<byte[], LinkedListNode<Observation>> _byKey = new(RowKeyComparer.Instance);
    private readonly LinkedList<Observation> _byAge = [];

    /// <summary>When this process first saw the current state of a lease.</summary>
    private readonly record struct Observation(byte[] RowKey, WriteId WrittenBy, ulong Revision, long Since, bool IsProposedHere);

    /// <summary>How many milliseconds a lease may still be held; 0 if it has expired, or if the register is not a lease.</summary>
    /// <param name="rowKey">The row key.</param>
    /// <param name="register">The key's current register.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public long LeftOf(byte[] rowKey, Register register, long now)
    {
        if (Observe(rowKey, register, now, isProposedHere: false) is not { } since) return 0;
        var duration = register.Lease!.Value.DurationMilliseconds;
        return Math.Max(0, since + duration + (duration * 3 / 100) + 1 - now);
    }

    /// <summary>Starts the countdown for a lease that this process grants or renews.</summary>
    public void Proposed(byte[] rowKey, Register register, long now) => Observe(rowKey, register, now, isProposedHere: true);

    /// <summary>True if the lease was last renewed through another process, or before this one started.</summary>
    public bool IsAgeUnknown(byte[] rowKey) => _byKey.TryGetValue(rowKey, out var entry) && !entry.Value.IsProposedHere;

    /// <summary>Returns when the lease's current state was first seen; null if the register is not a lease.</summary>
    private long? Observe(byte[] rowKey, Register register, long now, bool isProposedHere)
    {
        if (register.Lease is null && _byKey.Count == 0) return null;
        if (_byKey.TryGetValue(rowKey, out var entry))
        {
            // The revision alone is not enough: two processes may have proposed different changes under one revision.
            var seen = entry.Value;
            if (register.Lease is not null && seen.WrittenBy == register.WrittenBy && seen.Revision == register.Revision) return seen.Since;
            Forget(entry);
        }

        if (register.Lease is null) return null;
        _byKey.Add(rowKey, _byAge.AddLast(new Observation(rowKey, register.WrittenBy, register.Revision, now, isProposedHere)));
        if (_byKey.Count > Limit) Forget(_byAge.First!);
        return now;
    }

    private void Forget(LinkedListNode<Observation> entry)
    {
        _byKey.Remove(entry.Value.RowKey);
        _byAge.Remove(entry);
    }
}
