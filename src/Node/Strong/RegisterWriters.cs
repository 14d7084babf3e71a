using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Names writes of strong keys: each gets a writer that has no other write under way, and a stamp that is later than all others of that writer
/// (<see cref="Register"/>).
/// </summary>
/// <remarks>
/// Ids of released clients count from 1, and are shared by all writes that a client has under way. So they get another id from the node that takes
/// them, and only that node may send them again. An id whose number is the time (<see cref="WriteIdSource.NextStamp()"/>) is stored as its
/// <see cref="WriteId.Alias"/>, so every node recognizes that write.
/// Bound: as many writers as writes were ever under way at a time. One thread at a time.
/// </remarks>
/// <param name="time">The clock, for stamps.</param>
internal sealed class RegisterWriters(TimeProvider time)
{
    /// <summary>The stamp of 2020. Counted numbers stay below it.</summary>
    private static readonly ulong First = HybridTimestamp.Of(1_577_836_800_000).Value;

    /// <summary>How far a client's clock may be ahead. A key that has forgotten a stamp takes later ones only, so these must not run away.</summary>
    private static readonly ulong MostAhead = HybridTimestamp.Of(TimeSpan.MillisecondsPerDay).Value;

    /// <summary>The writers without a write, with their last stamps. The latest one comes first, so that a register meets few different ones.</summary>
    private readonly Stack<WriteId> _free = new();

    /// <summary>How far the fastest clock of all writers is ahead of this node's, as far as it was told.</summary>
    private ulong _lead;

    private ulong Now => HybridTimestamp.Of(time.GetUtcNow().ToUnixTimeMilliseconds()).Value;

    /// <summary>True if the number of a client's id is the time.</summary>
    public static bool IsStamp(WriteId? id) => id?.Number >= First;

    /// <summary>
    /// The highest stamp that a version, or an ordinary write that it replaced, can have had. The replaced writes are not stored, so this
    /// assumes that their clients' clocks were not ahead.
    /// </summary>
    public static ulong LatestStampBefore(Sibling version)
    {
        if (version.Timestamp.Value < First) return 0;
        var written = HybridTimestamp.Of(version.Timestamp.UnixMilliseconds, ushort.MaxValue).Value;
        // Ordinary keys accept any number as a write id.
        return version.WriteId.Number <= written + MostAhead ? Math.Max(written, version.WriteId.Number) : written;
    }

    /// <summary>What to answer if a client's stamp for a strong key is too far in the future, else null.</summary>
    public RequestFailure? Validate(IProtocolMessage request, Ring ring)
    {
        if (request is not WriteRequest { WriteId: { } id } write || id.Number <= Now + MostAhead) return null;
        return ring.Conflicts.IsStrong(write.Key.Span)
            ? new BadRequest("The stamp of the write id is more than a day in the future. Correct the client's clock.")
            : null;
    }

    /// <summary>A new id for a write.</summary>
    public WriteId Take() => After(_free.TryPop(out var free) ? free : new WriteId(new Guid(RandomNumberGenerator.GetBytes(16)), 0));

    /// <summary>Another id for a write that was refused as <see cref="StaleWrite"/>. REQUIRES: it was sent once.</summary>
    /// <param name="refused">Its id.</param>
    /// <param name="forgotten">The highest stamp that its key has forgotten.</param>
    public WriteId Later(WriteId refused, ulong forgotten)
    {
        if (forgotten >= Now + _lead) _lead = forgotten + 1 - Now;
        return After(refused);
    }

    /// <summary>
    /// The write is over for its client. If its outcome is unknown, it may still take effect until its writer's next write of that key has.
    /// </summary>
    public void Return(WriteId id) => _free.Push(id.AsFirst());

    private WriteId After(WriteId last) => new(last.Source, Math.Max(Now + _lead, last.Number + 1));
}
