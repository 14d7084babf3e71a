using Akka.Actor;
using AkkaKv.Node;
using Xunit;

namespace AkkaKv.Pbm.Tests;

/// <summary>Petabridge.Cmd has no login, so it must not run beside enforced logins by accident.</summary>
[Trait("Category", "Slow")]
public sealed class PbmAccessTests : IAsyncLifetime
{
    private const string Reason = "Petabridge.Cmd is not served, because it would bypass the enforced logins";
    private const string StartsEnforced = "akkakv { cluster.start-enforced = on, http.admin-token = a-token-for-the-tests }";

    private readonly PbmNode _node = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task Host_should_stop_when_logins_are_enforced_and_stay_off_after_a_restart()
    {
        await _node.InitializeAsync();
        var host = await _node.WhenHostStarted;
        var password = await _node.Parts.Context.Access.HashAsync("a long password");

        await _node.Parts.RingChanges.ChangeAccessAsync(policy => policy.WithFirstAdmin("root", password), CancellationToken.None);

        await host.WatchAsync().WaitAsync(PbmNode.Limit);
        await _node.WarnsAsync(Reason);
        await _node.StartAsync();
        await _node.WarnsAsync(Reason);
        Assert.False(_node.WhenHostStarted.IsCompleted);
    }

    [Fact]
    public async Task Node_whose_first_ring_is_enforced_should_start_the_host_only_with_the_setting()
    {
        await _node.StartAsync(StartsEnforced);
        await _node.FormClusterAsync();
        await _node.WarnsAsync(Reason);
        Assert.False(_node.WhenHostStarted.IsCompleted);

        await _node.StartAsync("akkakv.security.allow-pbm = on");

        Assert.True(_node.Parts.Context.Access.WhenEnforced.IsCompleted);
        var host = await _node.WhenHostStarted.WaitAsync(PbmNode.Limit);
        Assert.Equal(host, (await host.Ask<ActorIdentity>(new Identify(null), PbmNode.Limit)).Subject);
    }
}
