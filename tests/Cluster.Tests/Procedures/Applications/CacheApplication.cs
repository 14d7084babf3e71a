using System.Globalization;
using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Cluster.Tests;

/// <summary>Entries of an <see cref="IDistributedCache"/>, with an absolute and a sliding expiration.</summary>
internal sealed class CacheApplication : Application
{
    private static readonly Dictionary<string, DistributedCacheEntryOptions> Entries = new()
    {
        ["absolute"] = new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromHours(1) },
        ["sliding"] = new() { SlidingExpiration = TimeSpan.FromHours(1) },
    };

    private readonly Dictionary<string, long> _values = [];

    public override string Prefix => "cache/";

    public override string? StrongPrefix => null;

    private ClusterCache Cache => new(Client, Prefix, time: null);

    public override async Task<Dictionary<string, long>> ReadAsync()
    {
        foreach (var key in Entries.Keys)
        {
            _values[key] = long.Parse(await Cache.GetStringAsync(key) ?? "0", CultureInfo.InvariantCulture);
            // Without its time to live, an entry would occupy space forever.
            if (_values[key] > 0) Assert.NotNull((await Client.GetEntryAsync<byte[]>(Prefix + key)).ExpiresAt);
        }

        return new(_values);
    }

    public override async Task WriteAsync()
    {
        foreach (var (key, options) in Entries)
        {
            await SetAsync(key, $"{_values[key] + 1}", options);
            _values[key]++;
        }
    }

    private async Task SetAsync(string key, string value, DistributedCacheEntryOptions options)
    {
        try
        {
            await Cache.SetStringAsync(key, value, options);
        }
        catch (AkkaKvTimeoutException)
        {
            // A write that is in flight when its key's rule changes may time out.
            await Cache.SetStringAsync(key, value, options);
        }
    }
}
