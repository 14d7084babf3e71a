using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Protocol;

/// <summary>The <see cref="IDistributedCache"/> behind <c>AddAkkaKvDistributedCache</c>.</summary>
/// <remarks>
/// <para>An entry's expiration times are stored with its value and compared with this process's clock. The value also has a slightly longer
/// TTL, so that the cluster drops entries that are never read again.</para>
/// <para>Reading an entry with a sliding expiration rewrites it, except during the first eighth of its window. The entry therefore expires
/// 1 to 1.125 windows after its last read. A refresh waits until the rewrite is stored. A read leaves a slow rewrite to the
/// <see cref="RewriteQueue"/>, so entries stay readable while the cluster cannot accept writes.</para>
/// <para>While most of a key's replicas are down, a new key cannot be told from one whose entry is only on those replicas. The read is
/// reported as a miss, so that new sessions work. The caller's next write is then provisional: its context keeps it from replacing an entry
/// that the read has not seen, and <see cref="Present"/> prefers that entry once its replicas are back.</para>
/// </remarks>
internal sealed class ClusterCache : IDistributedCache
{
    /// <summary>An entry that expires this soon might not outlast a queued rewrite.</summary>
    private const long UrgentMilliseconds = 10_000;

    /// <summary>
    /// Extra TTL, so that a node with a fast clock does not drop an entry that is still valid by this process's clock.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(1);

    /// <summary>How long a reader waits for the rewrite of its entry. A healthy cluster needs a few milliseconds.</summary>
    private static readonly TimeSpan RewriteWait = TimeSpan.FromMilliseconds(20);

    /// <summary>Replaces <see cref="RewriteWait"/> if the entry is about to expire, or readers must slow down for the queue.</summary>
    private static readonly TimeSpan UrgentRewriteWait = TimeSpan.FromSeconds(1);

    /// <summary>Lets the client report a timeout itself, with its cause, before a synchronous call gives up.</summary>
    private static readonly TimeSpan TimeoutMargin = TimeSpan.FromMilliseconds(500);

    private readonly IAkkaKvClient _client;
    private readonly string _prefix;
    private readonly TimeProvider _time;
    private readonly RewriteQueue _rewrites;
    private readonly UnconfirmedMisses _misses;

    /// <summary>Creates a cache.</summary>
    /// <param name="client">The client; not disposed with the cache.</param>
    /// <param name="prefix">Prepended to every key. A key that then exceeds 1,024 bytes of UTF-8 is shortened with a hash.</param>
    /// <param name="time">The clock for expirations; null for the system's.</param>
    public ClusterCache(IAkkaKvClient client, string prefix, TimeProvider? time)
    {
        _client = client;
        _prefix = prefix;
        _time = time ?? TimeProvider.System;
        _rewrites = new RewriteQueue(client, _time);
        _misses = new UnconfirmedMisses(_time);
    }

    private long Now => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public byte[]? Get(string key) => Block(key, () => GetAsync(key)).Result;

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry could not be read.</exception>
    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (await ReadAsync(Id(key), isRefresh: false, token).ConfigureAwait(false) is not var (entry, rewrite)) return null;
        if (rewrite is not null)
        {
            var isUrgent = entry.Until - Now is > 0 and < UrgentMilliseconds || _rewrites.IsBehind;
            await WaitAsync(rewrite, isUrgent ? UrgentRewriteWait : RewriteWait, token).ConfigureAwait(false);
        }

        return entry.Value.ToArray();
    }

    /// <inheritdoc/>
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => Block(key, () => SetAsync(key, value, options));

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry was not stored, or the outcome is unknown.</exception>
    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(options);
        var now = Now;
        var latest = options.AbsoluteExpirationRelativeToNow is { } span ? After(now, span)
            : options.AbsoluteExpiration?.ToUnixTimeMilliseconds() ?? CacheEntry.Never;
        if (latest <= now) throw new ArgumentOutOfRangeException(nameof(options), "The absolute expiration must be in the future.");
        var window = options.SlidingExpiration is { } sliding ? Math.Max(1, (long)sliding.TotalMilliseconds) : 0;
        var id = Id(key);
        var entry = CacheEntry.Set(now, latest, window, value);
        if (_misses.ContextOf(id) is not { } context) return StoreAsync(PutOf(id, entry, now), token);
        return StoreAsync(PutOf(id, entry.AsProvisional(), now) with { Context = context }, token);
    }

    /// <inheritdoc/>
    public void Refresh(string key) => Block(key, () => RefreshAsync(key));

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry could not be read, or its extension is not stored yet.</exception>
    public async Task RefreshAsync(string key, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        var id = Id(key);
        if (await ReadAsync(id, isRefresh: true, token).ConfigureAwait(false) is not { Rewrite: { } rewrite }) return;
        await WaitAsync(rewrite, _client.Options.Timeout, token).ConfigureAwait(false);
        var failure = rewrite.IsCompleted ? rewrite.Result : new RequestTimeout(0, 0) { Cause = "The entry has not been extended yet." };
        if (failure is not null) throw RequestBuilder.ExceptionOf(failure, new Get(id));
    }

    /// <inheritdoc/>
    public void Remove(string key) => Block(key, () => RemoveAsync(key));

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry was not removed, or the outcome is unknown.</exception>
    public Task RemoveAsync(string key, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        var id = Id(key);
        _misses.Remove(id);
        return RequestBuilder.SendAsync(_client, new Delete(id), token);
    }

    /// <summary>
    /// Picks the sibling that was set last, breaking ties by latest expiration and then by latest version. Null if any sibling is a delete.
    /// </summary>
    internal static CacheEntry? Present(Found found)
    {
        CacheEntry? present = null;
        foreach (var version in found.Versions)
        {
            if (version.IsDeleted) return null;
            if (CacheEntry.Decode(version.Value) is not { } entry) continue;
            if (present is not { } best || (entry.SetAt, entry.Until).CompareTo((best.SetAt, best.Until)) >= 0) present = entry;
        }

        return present;
    }

    /// <summary>Under the keep-concurrent policy, each put adds a sibling. At the key's limit, the put must replace those.</summary>
    private async Task StoreAsync(Put put, CancellationToken token)
    {
        try
        {
            await RequestBuilder.SendAsync(_client, put, token).ConfigureAwait(false);
        }
        catch (AkkaKvException e) when (e.Failure is TooManySiblings)
        {
            var current = await RequestBuilder.SendAsync(_client, new Get(put.Key), token).ConfigureAwait(false);
            var replacement = current is Found found ? put with { Context = found.Context } : put;
            await RequestBuilder.SendAsync(_client, replacement, token).ConfigureAwait(false);
        }
    }

    /// <summary>Reads an entry, and queues its rewrite if it needs one. Returns null if the entry is missing or has expired.</summary>
    private async Task<(CacheEntry Entry, Task<RequestFailure?>? Rewrite)?> ReadAsync(
        ReadOnlyMemory<byte> id, bool isRefresh, CancellationToken token)
    {
        // Check before the read too, because a rewrite may finish while the old entry is on its way here.
        var pendingRead = _rewrites.PendingReadOf(id);
        var get = new Get(id);
        var read = await RequestBuilder.SendAsync(_client, get, token).ConfigureAwait(false);
        // A refresh returns nothing that a later write could be based on.
        if (!isRefresh && !TryRecord(id, read)) read = await SloppyRead.ConfirmAsync(_client, get, read, token).ConfigureAwait(false);
        if (read is not Found found || Present(found) is not { } entry) return null;
        var now = Now;
        if (!entry.IsThere(now))
        {
            pendingRead = _rewrites.PendingReadOf(id) ?? pendingRead;
            if (pendingRead is not { } readAt || !entry.Touched(readAt).IsThere(now)) return null;
        }

        return (entry, entry.NeedsTouch(now) ? _rewrites.Add(id, found, entry, now) : null);
    }

    /// <summary>Records whether the key's next write must be provisional. Returns false if it must, but too many others must too.</summary>
    private bool TryRecord(ReadOnlyMemory<byte> id, ClientReply read)
    {
        if (read is NotFound { IsSloppy: true } missing) return _misses.TryAdd(id, missing.Context);
        if (read is Found { IsSloppy: true } found && !HasConfirmedEntry(found)) return _misses.TryAdd(id, found.Context);
        _misses.Remove(id);
        return true;
    }

    private bool HasConfirmedEntry(Found found) => Present(found) is { IsProvisional: false } entry && entry.IsThere(Now);

    /// <summary>Waits until a rewrite has an outcome or the limit has passed.</summary>
    private async Task WaitAsync(Task rewrite, TimeSpan limit, CancellationToken token)
    {
        if (SynchronousCall.Current is { } call) call.Wait(rewrite, limit);
        else await rewrite.WaitAsync(limit, _time, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        token.ThrowIfCancellationRequested();
    }

    /// <summary>Runs an operation on the calling thread. Returns its task if it has succeeded, and throws otherwise.</summary>
    private TTask Block<TTask>(string key, Func<TTask> start)
        where TTask : Task
    {
        var task = SynchronousCall.Run(start, _client.Options.Timeout + TimeoutMargin);
        if (!task.IsCompleted) throw new AkkaKvTimeoutException(new RequestTimeout(0, 0), _prefix + key);
        task.GetAwaiter().GetResult();
        return task;
    }

    /// <summary>The put of an entry, with the time to live that matches its expiration.</summary>
    internal static Put PutOf(ReadOnlyMemory<byte> key, CacheEntry entry, long now) => new(key, entry.Encode())
    {
        TimeToLive = entry.Until - now < (long)(RequestLimits.MaximumTimeToLive - Grace).TotalMilliseconds
            ? TimeSpan.FromMilliseconds(entry.Until - now) + Grace
            : null,
        OmitsMetadata = true,
    };

    private ReadOnlyMemory<byte> Id(string key) => CacheKey.Encode(_prefix + key);

    private static long After(long now, TimeSpan span) => now + (long)span.TotalMilliseconds;
}
