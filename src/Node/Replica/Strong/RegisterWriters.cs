using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Assigns write IDs for strong keys. Each write gets a writer that has no other write in flight, and a stamp that is higher than all of
/// that writer's earlier ones (see <see cref="Register"/>).
/// </summary>
/// <remarks>
/// A caller may count its IDs from 1 and share one writer among all in-flight writes. The receiving node therefore gives its writes a
/// new ID, and only that node may retry them. An ID whose number is a timestamp (<see cref="WriteIdSource.NextStamp()"/>) is stored as its
/// <see cref="WriteId.StoredForm"/>, so every node recognizes that write. The number of writers is bounded by the peak number of in-flight
/// writes. Not thread-safe.
/// </remarks>
/// <param name="time">The clock, for stamps.</param>
internal sealed class RegisterWriters(TimeProvider time)
{
    /// <summary>
    /// How far a client's clock may be ahead. A key that has evicted a stamp accepts only later ones, so stamps must not run away.
    /// </summary>
    private static readonly ulong MaximumLead = HybridTimestamp.Of(TimeSpan.MillisecondsPerDay).Value;

    /// <summary>Idle writers with their last stamps. They are reused in LIFO order, so that a register sees few distinct writers.</summary>
    private readonly Stack<WriteId> _free = new();

    /// <summary>How far the fastest known writer's clock is ahead of this node's.</summary>
    private ulong _lead;

    private ulong Now => HybridTimestamp.Of(time.GetUtcNow().ToUnixTimeMilliseconds()).Value;

    /// <summary>True if the number in a client's write ID is a timestamp.</summary>
    public static bool HasTimestamp(WriteId? id) => id?.Number >= WriteId.FirstStamp;

    /// <summary>
    /// The highest stamp that a version, or an ordinary write that it replaced, can have had, unless that write's client had a clock
    /// that was ahead. <see cref="ClockLeads"/> covers those writes.
    /// </summary>
    public static ulong LatestStampBefore(Sibling version)
    {
        if (version.Timestamp.Value < WriteId.FirstStamp) return 0;
        var written = HybridTimestamp.Of(version.Timestamp.UnixMilliseconds, ushort.MaxValue).Value;
        // Ordinary keys accept any number as a write ID.
        return version.WriteId.Number <= written + MaximumLead ? Math.Max(written, version.WriteId.Number) : written;
    }

    public static BadRequest StampAhead { get; } = new(BadRequest.StampAhead) { CauseCode = CauseCode.StampAhead };

    /// <summary>Returns an error if a client's stamp for a strong key is too far in the future; otherwise null.</summary>
    public RequestFailure? Validate(IProtocolMessage request, Ring ring) =>
        request is WriteRequest { WriteId: { } id } write && ValidateLead(id, time) is { } failure
            && ring.Conflicts.IsStrong(write.Key.Span)
            ? failure
            : null;

    /// <summary>Returns an error if a stamp is too far in the future; otherwise null.</summary>
    public static RequestFailure? ValidateLead(WriteId id, TimeProvider time) =>
        IsTooFarAhead(id.Number, time.GetUtcNow().ToUnixTimeMilliseconds()) ? StampAhead : null;

    /// <param name="stamp">The stamp.</param>
    /// <param name="now">Unix time in milliseconds.</param>
    public static bool IsTooFarAhead(ulong stamp, long now) => stamp > HybridTimestamp.Of(now).Value + MaximumLead;

    /// <summary>
    /// Returns an error if a key requires a stamp that <see cref="Validate"/> would reject; otherwise null. A client would adopt that
    /// stamp, and then fail to write any strong key.
    /// </summary>
    public BadRequest? ExplainIfUnreachable(StaleWrite stale)
    {
        if (stale.Stamp < Now + MaximumLead) return null;
        var hours = new HybridTimestamp(stale.Stamp - Now - MaximumLead).UnixMilliseconds / TimeSpan.MillisecondsPerHour + 1;
        return new BadRequest(FormattableString.Invariant(
            $"The key has seen write IDs from clocks that were over a day ahead. For {hours} h, it accepts only writes without an ID."));
    }

    /// <summary>Returns a new write ID.</summary>
    public WriteId Take()
    {
        // After the clock has been set back, such stamps would make keys reject all writers with correct clocks.
        if (_lead > MaximumLead) _lead = 0;
        while (_free.TryPop(out var free))
        {
            if (free.Number < Now + MaximumLead) return After(free);
        }

        return After(new WriteId(new Guid(RandomNumberGenerator.GetBytes(16)), 0));
    }

    /// <summary>Returns a replacement ID for a write whose only attempt was rejected with <see cref="StaleWrite"/>.</summary>
    /// <param name="refused">The rejected ID.</param>
    /// <param name="forgotten">The stamp that the new ID must exceed.</param>
    public WriteId NextAfter(WriteId refused, ulong forgotten)
    {
        // A write that was sent more than once may have taken effect, so a new ID could apply it twice.
        Invariant.Assert(!refused.IsRetry);
        if (forgotten >= Now + _lead) _lead = forgotten + 1 - Now;
        return After(refused);
    }

    /// <summary>
    /// Returns a writer to the pool once its client has stopped waiting. A write with an unknown outcome can still take effect until the
    /// same writer's next write to that key does.
    /// </summary>
    public void Return(WriteId id) => _free.Push(id.AsFirst());

    private WriteId After(WriteId last) => new(last.Source, Math.Max(Now + _lead, last.Number + 1));
}
