namespace AkkaKv.Protocol;

/// <summary>The latest acknowledged write of a client's updates of one ordinary key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Put">The write; null for a delete.</param>
/// <param name="Context">The context from the response to the write.</param>
/// <param name="Timestamp">When the response arrived, on the client's monotonic clock.</param>
internal sealed record LastWrite(string Key, Put? Put, ReadOnlyMemory<byte> Context, long Timestamp)
{
    /// <summary>
    /// A key that was deleted and purged looks like one whose write a read has missed. The write is then assumed to be missed only for
    /// this long, because building on it could bring back a deleted value.
    /// </summary>
    public static readonly TimeSpan UnverifiedLifetime = TimeSpan.FromMinutes(1);

    private const int OverheadBytes = 384;

    /// <summary>An estimate of the memory that this entry retains.</summary>
    public int Bytes => OverheadBytes + (3 * Key.Length) + Context.Length + (Put?.Value.Length ?? 0);

    /// <summary>True if a read returned neither this write nor a version that supersedes it.</summary>
    /// <param name="readContext">The context of the read.</param>
    /// <param name="age">The time since the write.</param>
    public bool IsMissedBy(ReadOnlyMemory<byte> readContext, TimeSpan age)
    {
        if (readContext.Span.SequenceEqual(Context.Span)) return false;
        if (ContextSummary.Of(readContext) is not { } read || ContextSummary.Of(Context) is not { } written) return false;
        if (read.Includes(written)) return false;
        var mayBePurged = read.Counters.Count == 0 || read.PurgeNumber > written.PurgeNumber;
        return !mayBePurged || age < UnverifiedLifetime;
    }

    /// <summary>The response of a sloppy read that finds only this write.</summary>
    /// <param name="age">The time since the write.</param>
    public ClientReply AsRead(TimeSpan age)
    {
        if (Put is null || Put.TimeToLive <= age) return new NotFound(Context) { IsSloppy = true };
        var value = new VersionedValue(Put.Value, Put.ContentType, IsDeleted: false, Version: "")
        {
            TimeToLive = Put.TimeToLive - age,
            ExpiresAtUnixMilliseconds = Put.ExpiresAtUnixMilliseconds,
        };
        return new Found([value], Context, ETag: "", Version: "", IsSloppy: true);
    }
}
