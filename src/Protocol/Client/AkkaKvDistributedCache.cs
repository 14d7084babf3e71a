using System.ComponentModel;
using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Protocol;

/// <summary>
/// An <see cref="IDistributedCache"/> backed by AkkaKv, for ASP.NET Core sessions, <c>HybridCache</c> and other consumers. With dependency
/// injection, register it by calling <c>services.AddAkkaKvClient().AddAkkaKvDistributedCache()</c>.
/// </summary>
/// <remarks>
/// <para>An entry with a sliding expiration expires between 1 and 1.125 windows after its last read. If a read races with a write, the new
/// value wins. If it races with a removal, the entry stays removed. Entries remain readable while the cluster cannot accept writes, and
/// their extensions are stored when it can again. A refresh succeeds only once its extension is stored.</para>
/// <para>Output caching requires an <c>IOutputCacheStore</c>, which this class does not implement.</para>
/// <para>The synchronous methods block the calling thread until the response arrives. Prefer the asynchronous methods.</para>
/// </remarks>
public sealed class AkkaKvDistributedCache : IDistributedCache
{
    private readonly ClusterCache _cache;

    /// <summary>Creates a cache that stores its entries through the given client.</summary>
    /// <param name="client">The client. The cache does not dispose it.</param>
    /// <param name="prefix">A prefix for every key. A prefixed key longer than 1,024 UTF-8 bytes is shortened with a hash.</param>
    /// <param name="time">The clock for expirations, or null for the system clock.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public AkkaKvDistributedCache(AkkaKvClient client, string prefix = "", TimeProvider? time = null)
        : this((IAkkaKvClient)client, prefix, time)
    {
    }

    /// <inheritdoc cref="AkkaKvDistributedCache(AkkaKvClient, string, TimeProvider)"/>
    public AkkaKvDistributedCache(IAkkaKvClient client, string prefix = "", TimeProvider? time = null) =>
        _cache = new ClusterCache(client, prefix, time);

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
    /// <exception cref="AkkaKvException">The entry could not be read, or its extension is not stored yet.</exception>
    public Task RefreshAsync(string key, CancellationToken token = default) => _cache.RefreshAsync(key, token);

    /// <inheritdoc/>
    public void Remove(string key) => _cache.Remove(key);

    /// <inheritdoc/>
    /// <exception cref="AkkaKvException">The entry was not removed, or the outcome is unknown.</exception>
    public Task RemoveAsync(string key, CancellationToken token = default) => _cache.RemoveAsync(key, token);
}
