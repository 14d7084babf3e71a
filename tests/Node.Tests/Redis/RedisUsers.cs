using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

internal static class RedisUsers
{
    /// <summary>Replaces the access policy, and waits until the node applies it.</summary>
    public static async Task EnforceAsync(this TestNode node, AccessPolicy policy)
    {
        var parts = node.Running.Parts;
        var before = parts.Context.Access.Policy;
        await parts.RingChanges.ChangeAccessAsync(_ => policy);
        await Eventually.HoldsAsync(() => !ReferenceEquals(parts.Context.Access.Policy, before), $"{node.Name} applies the policy");
    }

    public static async Task<RespClient> LogInAsync(this TestNode node, string user)
    {
        var client = await node.ConnectRedisAsync();
        Assert.Equal("Status OK", await client.TextAsync("AUTH", user, TestPolicy.PasswordOf(user)));
        return client;
    }
}
