using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class StoredRestoreStateTests
{
    [Fact]
    public async Task First_save_should_not_replace_a_later_restore_that_began_after_its_read()
    {
        await using var cluster = await OneNode.StartAsync();
        var router = cluster[0].Running.Parts.Traffic.Router;
        var direct = new StoredRestoreState(async request => await router.AskAsync(request, Eventually.Limit));
        var overtaken = new StoredRestoreState(async request =>
        {
            if (request is Put) await direct.SaveAsync(StateOf(id: 4));
            return await router.AskAsync(request, Eventually.Limit);
        });

        await overtaken.SaveAsync(StateOf(id: 3));

        Assert.Equal(4u, (await direct.ReadAsync())!.Id);
    }

    private static RestoreState StateOf(uint id) => new()
    {
        Id = id,
        SourceCluster = Guid.Empty,
        BackupId = "backup",
        Prefix = [],
        Overwrite = true,
        StartedAt = DateTimeOffset.UnixEpoch,
        Writer = Guid.Empty,
    };
}
