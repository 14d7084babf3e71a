using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Protocol;

/// <summary>
/// An <see cref="IDistributedCache"/> in AkkaKv, for ASP.NET Core's sessions, <c>HybridCache</c>, and anything else that takes one. With a container it
/// takes one line: <c>services.AddAkkaKvClient().AddAkkaKvDistributedCache()</c>.
/// </summary>
/// <remarks>
/// <para>An entry with a sliding expiration expires between one and one and an eighth windows after its last read. If a read coincides with a new value,
/// the new value wins; if it coincides with a removal, the entry is gone. Entries can be read while the cluster takes no writes. They then expire as if
/// they had not been read.</para>
/// <para>Output caching keeps its pages in an <c>IOutputCacheStore</c>, which this is not.</para>
/// <para>The synchronous methods block their thread until the answer arrives; prefer the asynchronous ones.</para>
/// </remarks>
public sealed class AkkaKvDistributedCache : IDistributedCache
{
    private readonly ClusterCache _cache;

    /// <summary>A cache in a cluster.</summary>
    /// <param name="client">The client; not disposed with the cache.</param>
    /// <param name="prefix">Prepended to every key. A key that then exceeds 1,024 bytes of UTF-8 is shortened with a hash.</param>
    /// <param name="time">The clock for expirations; null for the system's.</param>
    public AkkaKvDistributedCache(AkkaKvClient client, string prefix = "", TimeProvider? time = null)
        : this((IAkkaKvClient)client, prefix, time)
    {
    }

    /// <inheritdoc cref="AkkaKvDistributedCache(AkkaKvClient, string, TimeProvider)"/>
    public AkkaKvDistributedCache(IAkkaKvClient client, string prefix = "", TimeProvider? time = null) => _cache = new ClusterCache(client, prefix, time);

    /// <inheritdoc/>
    public byte[]? Get(string key) => _cache.Get(key);

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry could not be read.</exception>
    public Task<byte[]?> GetAsync(string key, CancellationToken token = default) => _cache.GetAsync(key, token);

    /// <inheritdoc/>
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => _cache.Set(key, value, options);

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry was not stored, or the outcome is unknown.</exception>
    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default) =>
        _cache.SetAsync(key, value, options, token);

    /// <inheritdoc/>
    public void Refresh(string key) => _cache.Refresh(key);

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry could not be read.</exception>
    public Task RefreshAsync(string key, CancellationToken token = default) => _cache.RefreshAsync(key, token);

    /// <inheritdoc/>
    public void Remove(string key) => _cache.Remove(key);

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry was not removed, or the outcome is unknown.</exception>
    public Task RemoveAsync(string key, CancellationToken token = default) => _cache.RemoveAsync(key, token);
}
