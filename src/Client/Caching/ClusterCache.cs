using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Protocol;

/// <summary>The <see cref="IDistributedCache"/> behind <c>AddAkkaKvDistributedCache</c> and <c>AkkaKvDistributedCache</c>.</summary>
/// <remarks>
/// <para>An entry's expiration times are stored with its value and compared with this process's clock. The value also has a slightly longer
/// TTL, so that the cluster drops entries that are never read again.</para>
/// <para>Reading an entry with a sliding expiration rewrites it, except during the first eighth of its window. The entry therefore expires
/// 1 to 1.125 windows after its last read. The rewrite is conditional, and a concurrent set or removal wins over it. Readers do not wait
/// for a slow rewrite, so entries stay readable while the cluster cannot accept writes. They then expire as if they had not been
/// read.</para>
/// </remarks>
internal sealed class ClusterCache : IDistributedCache
{
    /// <summary>
    /// The limit on rewrites in flight. During a write outage each lasts until its timeout, and they must not starve reads.
    /// </summary>
    private const int RewriteLimit = 256;

    /// <summary>
    /// Extra TTL, so that a node with a fast clock does not drop an entry that is still valid by this process's clock.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMinutes(1);

    /// <summary>How long a reader waits for the rewrite of its entry. A healthy cluster needs a few milliseconds.</summary>
    private static readonly TimeSpan RewriteWait = TimeSpan.FromMilliseconds(20);

    private readonly IAkkaKvClient _client;
    private readonly string _prefix;
    private readonly TimeProvider _time;
    private int _rewrites;

    /// <summary>Creates a cache.</summary>
    /// <param name="client">The client; not disposed with the cache.</param>
    /// <param name="prefix">Prepended to every key. A key that then exceeds 1,024 bytes of UTF-8 is shortened with a hash.</param>
    /// <param name="time">The clock for expirations; null for the system's.</param>
    public ClusterCache(IAkkaKvClient client, string prefix, TimeProvider? time)
    {
        _client = client;
        _prefix = prefix;
        _time = time ?? TimeProvider.System;
    }

    private long Now => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public byte[]? Get(string key) => GetAsync(key).GetAwaiter().GetResult();

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry could not be read.</exception>
    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        var id = Id(key);
        if (await RequestBuilder.SendAsync(_client, new Get(id), token).ConfigureAwait(false) is not Found found) return null;
        var now = Now;
        if (Present(found) is not { } entry || !entry.IsThere(now)) return null;
        if (entry.NeedsTouch(now))
        {
            // The caller has its value. If the expiration cannot be extended now, a later read does it.
            await TouchAsync(id, found, entry.Touched(now), now).WaitAsync(RewriteWait, _time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return entry.Value.ToArray();
    }

    /// <inheritdoc/>
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options).GetAwaiter().GetResult();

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
        return StoreAsync(PutOf(Id(key), CacheEntry.Set(now, latest, window, value), now), token);
    }

    /// <inheritdoc/>
    public void Refresh(string key) => RefreshAsync(key).GetAwaiter().GetResult();

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry could not be read.</exception>
    public Task RefreshAsync(string key, CancellationToken token = default) => GetAsync(key, token);

    /// <inheritdoc/>
    public void Remove(string key) => RemoveAsync(key).GetAwaiter().GetResult();

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry was not removed, or the outcome is unknown.</exception>
    public Task RemoveAsync(string key, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        return RequestBuilder.SendAsync(_client, new Delete(Id(key)), token);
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

    private async Task TouchAsync(ReadOnlyMemory<byte> key, Found found, CacheEntry entry, long now)
    {
        var put = PutOf(key, entry, now) with
        {
            Context = found.Context,
            Condition = new WriteCondition(WriteConditionKind.ETagIs, found.ETag),
        };
        try
        {
            if (Interlocked.Increment(ref _rewrites) <= RewriteLimit)
                await _client.SendAsync(put, CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _rewrites);
        }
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
