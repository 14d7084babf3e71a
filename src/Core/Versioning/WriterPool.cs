using System.Buffers.Binary;

namespace AkkaKv.Protocol;

/// <summary>
/// Creates a client's write IDs, so that a strong key recognizes a retry no matter how many writes have followed. Thread-safe.
/// </summary>
/// <remarks>
/// <para>A strong key stores the last result of each <em>writer</em>, for a bounded number of writers. A write borrows a writer until its
/// result is known. A client therefore occupies about one entry per concurrent write of a key, not one per write. The writer of a write
/// that timed out is never reused, so the application can still retry that write.</para>
/// <para>Idle writers are striped by key and reused last in, first out, so that each key sees few of them.</para>
/// </remarks>
internal sealed class WriterPool(WriteIdSource stamps)
{
    private const int StripeCount = 64;
    private const int IdleLimitPerStripe = 1024;

    private readonly Stack<Guid>[] _idle = [.. Enumerable.Range(0, StripeCount).Select(_ => new Stack<Guid>())];
    private ulong _writerCount;

    /// <summary>Borrows a writer and returns the ID for one write of a key.</summary>
    public WriteId Take(Token key)
    {
        var idle = _idle[key.Value % StripeCount];
        bool isReused;
        Guid writer;
        lock (idle) isReused = idle.TryPop(out writer);
        // Read the clock second: the stamp must be higher than that of the writer's previous write.
        var id = stamps.NextStamp();
        return (id with { Source = isReused ? writer : NewWriter(id.Source) }).StoredForm;
    }

    /// <summary>
    /// Returns a later ID from the same writer. Call this only if no attempt of the rejected write can still take effect.
    /// </summary>
    public WriteId Restamp(WriteId rejected, StaleWrite stale) =>
        (stamps.NextStamp(stale.Stamp) with { Source = rejected.StoredForm.Source }).StoredForm;

    /// <summary>Completes a write. Unless it timed out, its ID must not be sent again.</summary>
    public void Complete(Token key, WriteId id, ClientReply reply)
    {
        if (reply is RequestTimeout) return;
        var idle = _idle[key.Value % StripeCount];
        lock (idle)
        {
            if (idle.Count < IdleLimitPerStripe) idle.Push(id.StoredForm.Source);
        }
    }

    /// <summary>Writers differ in their second half, which <see cref="WriteId.StoredForm"/> does not change.</summary>
    private Guid NewWriter(Guid source)
    {
        Span<byte> bytes = stackalloc byte[16];
        source.TryWriteBytes(bytes);
        BinaryPrimitives.WriteUInt64BigEndian(
            bytes[8..], BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]) ^ Interlocked.Increment(ref _writerCount));
        return new Guid(bytes);
    }
}
