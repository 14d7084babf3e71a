using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>
/// Creates a client's write IDs, so that a strong key recognizes a retry no matter how many writes have followed. Thread-safe.
/// </summary>
/// <remarks>
/// <para>A strong key stores the last result of each <em>writer</em>, for a bounded number of writers. A write borrows a writer until its
/// result is known. A client therefore occupies about one entry per concurrent write of a key, not one per write. The writer of a write
/// that timed out is never reused, so the application can still retry that write.</para>
/// <para>Each writer that a key has seen makes its record larger. Writes to different keys therefore share one writer: a write claims it
/// for a slot, which is a hash of the key. If the slot is taken, the write borrows an exclusive writer. Those are striped by key and reused
/// last in, first out.</para>
/// <para>A writer's stamps never decrease, so a large correction of the clock retires all writers.</para>
/// </remarks>
internal sealed class WriterPool(WriteIdSource stamps)
{
    private const int SlotCount = 65_536;
    private const int StripeCount = 64;
    private const int IdleLimitPerStripe = 1024;

    private readonly Stack<Guid>[] _idle = [.. Enumerable.Range(0, StripeCount).Select(_ => new Stack<Guid>())];

    /// <summary>One bit per slot, set while the shared writer has a write with an unknown result there.</summary>
    private readonly ulong[] _claims = new ulong[SlotCount / 64];
    private readonly Lock _retirement = new();
    private ulong _sharedNumber = 1;
    private ulong _writerCount = 1;

    private Guid Shared => WriterOf(stamps.Source, Volatile.Read(ref _sharedNumber));

    /// <summary>Borrows a writer and returns the ID for one write of a key.</summary>
    public WriteId Take(Token key)
    {
        if (stamps.IsFarAhead) RetireWriters();
        ref var claims = ref ClaimsOf(key, out var slot);
        if ((Interlocked.Or(ref claims, slot) & slot) == 0) return (stamps.NextStamp() with { Source = Shared }).StoredForm;

        var idle = _idle[key.Value % StripeCount];
        bool isReused;
        Guid writer;
        lock (idle) isReused = idle.TryPop(out writer);
        // Read the clock second: the stamp must be higher than that of the writer's previous write.
        var id = stamps.NextStamp();
        return (id with { Source = isReused ? writer : WriterOf(id.Source, Interlocked.Increment(ref _writerCount)) }).StoredForm;
    }

    /// <summary>
    /// Returns a later ID from the same writer. Call this only if no attempt of the rejected write can still take effect.
    /// </summary>
    public WriteId Restamp(WriteId rejected, StaleWrite stale) =>
        (stamps.NextStamp(stale.Stamp) with { Source = rejected.StoredForm.Source }).StoredForm;

    /// <summary>Completes a write. Unless it timed out, its ID must not be sent again.</summary>
    public void Complete(Token key, WriteId id, ClientReply reply)
    {
        // A merge can cancel a duplicate update only while it is its writer's last (RecentWrites).
        if (reply is RequestTimeout or Updated { IsRetried: true }) return;
        var writer = id.StoredForm.Source;
        if (writer == Shared)
        {
            ref var claims = ref ClaimsOf(key, out var slot);
            Interlocked.And(ref claims, ~slot);
            return;
        }

        if (stamps.IsFarAheadOfClock(id.Number)) return;
        var idle = _idle[key.Value % StripeCount];
        lock (idle)
        {
            if (idle.Count < IdleLimitPerStripe) idle.Push(writer);
        }
    }

    /// <summary>The slots of writes in flight stay claimed, as after a timeout, so later writes to them use exclusive writers.</summary>
    private void RetireWriters()
    {
        lock (_retirement)
        {
            if (!stamps.IsFarAhead) return;
            foreach (var idle in _idle)
            {
                lock (idle) idle.Clear();
            }

            Volatile.Write(ref _sharedNumber, Interlocked.Increment(ref _writerCount));
            stamps.FollowClock();
        }
    }

    private ref ulong ClaimsOf(Token key, out ulong slot)
    {
        slot = 1UL << (int)(key.Value % 64);
        return ref _claims[key.Value % SlotCount / 64];
    }

    /// <summary>Writers differ in their second half, which <see cref="WriteId.StoredForm"/> does not change.</summary>
    private static Guid WriterOf(Guid source, ulong number)
    {
        Span<byte> bytes = stackalloc byte[16];
        source.TryWriteBytes(bytes);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]) ^ number);
        return new Guid(bytes);
    }
}
