using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>ASP.NET Core data protection stores its key ring in a list.</summary>
[Collection(RedisNodes.Name)]
[Soak("redis")]
public sealed class DataProtectionTests(RedisNodes nodes)
{
    /// <summary>A key has almost 1 KiB, so the list spans several pages.</summary>
    private const int RotatedKeys = 20;

    [Fact]
    public async Task Applications_on_different_nodes_should_share_keys_and_revocations()
    {
        await using var first = await RedisNodes.ConnectAsync(nodes.Cluster.RedisPortOf(0), "defaultDatabase=1,syncTimeout=60000");
        await using var second = await RedisNodes.ConnectAsync(nodes.Cluster.RedisPortOf(1), "defaultDatabase=1,syncTimeout=60000");
        await using var writer = Application(first);
        var cookie = writer.GetDataProtector("cookies").Protect("alice");
        var (keys, now) = (writer.GetRequiredService<IKeyManager>(), DateTimeOffset.UtcNow);
        List<Guid> ids = [Assert.Single(keys.GetAllKeys()).KeyId];
        for (var day = 1; day <= RotatedKeys; day++) ids.Add(keys.CreateNewKey(now.AddDays(day), now.AddDays(day + 90)).KeyId);

        await using var reader = Application(second);
        Assert.Equal("alice", reader.GetDataProtector("cookies").Unprotect(cookie));
        Assert.Equal(ids, reader.GetRequiredService<IKeyManager>().GetAllKeys().Select(key => key.KeyId));

        keys.RevokeKey(ids[0]);
        await using var restarted = Application(second);
        var error = Assert.Throws<CryptographicException>(() => restarted.GetDataProtector("cookies").Unprotect(cookie));
        Assert.Contains("revoked", error.Message, StringComparison.Ordinal);
    }

    private static ServiceProvider Application(IConnectionMultiplexer connection) =>
        new ServiceCollection().AddDataProtection().PersistKeysToStackExchangeRedis(connection).Services.BuildServiceProvider();
}
