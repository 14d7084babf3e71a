using System.Net;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class PrivateDirectoryTests
{
    [LinuxFact("file modes")]
    public async Task Data_directory_should_be_created_private_and_become_private_again_when_it_is_opened()
    {
        await using var cluster = new TestCluster(3);
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAndServeAsync()));
        await Eventually.HoldsAsync(
            async () => (await cluster.Http.PutAsync("/kv/key?w=all", "value")).Status == HttpStatusCode.NoContent, "the key is stored");
        await cluster[0].StopAsync();
        var path = cluster[0].DataDirectory;
        Assert.Empty(FileModes.NotPrivateIn(path));

        FileModes.Publish(path);
        using (var directory = DataDirectory.Open(LocalFileSystem.Instance, path, cluster[0].Name)) directory.Retire("a test says so");
        Assert.Empty(FileModes.NotPrivateIn(path));

        DataDirectory.Open(LocalFileSystem.Instance, path, cluster[0].Name).Dispose();
        FileModes.Publish(path);
        DataDirectory.Open(LocalFileSystem.Instance, path, cluster[0].Name).Dispose();
        Assert.True(Directory.Exists(Path.Combine(path, "aside-1", "store-0")));
        Assert.Empty(FileModes.NotPrivateIn(path));
    }
}
