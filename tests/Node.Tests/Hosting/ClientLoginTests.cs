using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The .NET clients with a user and a password.</summary>
[Trait("Category", "Slow")]
public sealed class ClientLoginTests
{
    /// <summary>Travels in chunks on a lane.</summary>
    private static readonly byte[] Large = new byte[300_000];

    [Theory]
    [InlineData("lanes and HTTP")]
    [InlineData("HTTP")]
    [InlineData("HTTP with proxy credentials")]
    [InlineData("Akka")]
    [InlineData("Akka with a blocked lane port")]
    public async Task Client_should_log_in_and_report_denials(string route)
    {
        var isBlocked = route == "Akka with a blocked lane port";
        await using var cluster = await OneNode.StartAsync(isBlocked ? $"akkakv.lanes.public-port = {LoopbackPorts.Reserve()}" : "");
        var node = cluster[0];
        await using var ann = Connect("ann", TestUsers.Password);
        await ann.PutAsync("other/key", 1);

        var policy = TestUsers.Policy(AccessMode.Permissive);
        await node.UseAsync(policy);
        await using (var anonymous = Connect(null, null)) Assert.Equal(1, await anonymous.GetValueAsync<int>("other/key"));

        await node.UseAsync(policy with { Mode = AccessMode.Enforced });
        await ann.PutAsync("app/large", Large);
        await ann.PutAsync("app/key", 2);
        Assert.Equal(2, await ann.GetValueAsync<int>("app/key"));
        var forbidden = await Assert.ThrowsAsync<AkkaKvAccessException>(() => ann.GetValueAsync<int>("other/key"));
        Assert.Equal((nameof(Forbidden), "other/key", false), (forbidden.Failure.Error, forbidden.Key, forbidden.IsTransient));

        foreach (var (user, password) in new[] { (null, null), ("ann", "wrong password") })
        {
            await using var client = Connect(user, password);
            var denied = await Assert.ThrowsAsync<AkkaKvAccessException>(() => client.PutAsync("app/key", 3));
            Assert.IsType<Unauthorized>(denied.Failure);
            await Assert.ThrowsAsync<AkkaKvAccessException>(() => client.PutAsync("app/large", Large));
            Assert.DoesNotContain("wrong password", denied.ToString(), StringComparison.Ordinal);
        }

        IAkkaKvClient Connect(string? user, string? password) => route.StartsWith("Akka", StringComparison.Ordinal)
            ? AkkaKvClient.Connect(
                [$"127.0.0.1:{node.Port}"], new AkkaKvClientOptions { User = user, Password = password, Timeout = Eventually.Limit })
            : AkkaKvCluster.Connect(new AkkaKvOptions
            {
                Endpoints = [(route == "HTTP with proxy credentials" ? "proxy:secret@" : "") + node.Running.HttpAddress.Authority],
                User = user,
                Password = password,
                Timeout = Eventually.Limit,
                DisableDirectConnections = route.StartsWith("HTTP", StringComparison.Ordinal),
            });
    }
}
