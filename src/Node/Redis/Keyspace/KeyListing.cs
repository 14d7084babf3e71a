using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads the stored keys with a prefix in byte order, page by page, on behalf of a connection.</summary>
/// <remarks>
/// A listing reads from a majority, whatever the cluster's default. It therefore overlaps every acknowledged write of a strong key: it
/// shows a key that was set before it started, and omits one that was deleted.
/// </remarks>
/// <param name="session">The connection. Its rights are checked for each page.</param>
/// <param name="prefix">The stored prefix.</param>
internal sealed class KeyListing(RedisSession session, ReadOnlyMemory<byte> prefix)
{
    private readonly long _startedAt = session.Services.Cluster.Time.GetTimestamp();

    /// <summary>
    /// True to require the write right, and to include ordinary keys whose latest sibling is a delete. Redis commands see those as missing.
    /// </summary>
    public bool IsForDeleting { get; init; }

    /// <summary>The stored key with which the next page starts; empty for the first page.</summary>
    public ReadOnlyMemory<byte> Position { get; set; }

    public bool IsComplete { get; private set; }

    /// <summary>Why the latest page could not be read; null if it was.</summary>
    public RequestFailure? Failure { get; private set; }

    /// <summary>The number of keys in the pages so far.</summary>
    public long Count { get; private set; }

    public bool CanContinue => !IsComplete && Failure is null;

    public TimeSpan Elapsed => session.Services.Cluster.Time.GetElapsedTime(_startedAt);

    /// <summary>Reads up to this many keys. The page may be empty even if more keys follow, and is empty after a failure.</summary>
    public async ValueTask<ImmutableArray<ScanRow>> NextAsync(long limit = ListKeys.MaximumLimit)
    {
        Invariant.Assert(!IsComplete);
        var right = IsForDeleting ? AccessRight.Write : AccessRight.Read;
        var reply = session.Connection.CheckKey(prefix.Span, right) ?? await SendAsync(new ListKeys
        {
            Prefix = prefix,
            From = Position,
            Limit = (int)Math.Clamp(limit, 1, ListKeys.MaximumLimit),
            OmitsValues = true,
            R = Consistency.Quorum,
        }).ConfigureAwait(false);
        Failure = reply as RequestFailure;
        if (Failure is not null) return [];
        var page = (KeyPage)reply;
        var rows = IsForDeleting ? page.Rows : page.Rows.RemoveAll(row => !KeySnapshot.Of(row.Row).Exists);
        (Position, IsComplete, Count) = (page.Next, page.Next.IsEmpty, Count + rows.Length);
        return rows;
    }

    private ValueTask<ClientReply> SendAsync(ListKeys request)
    {
        var cluster = session.Services.Cluster;
        return session.Services.Keys.RepeatWhileHeldAsync(until => cluster.SendWithRetriesAsync(request, until), cluster.DefaultDeadline);
    }
}
