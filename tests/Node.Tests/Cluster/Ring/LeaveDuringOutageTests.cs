using System.Net;
using System.Text;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class LeaveDuringOutageTests
{
    private const int Keys = 40;

    [Fact]
    public async Task Node_should_leave_while_another_data_center_is_down_and_pass_on_its_hints()
    {
        await using var cluster = new TestCluster(5, """
            akkakv.cluster { expect = 5, partitions = 8, replicas-by-data-center = ["west=1"] }
            """);
        var (leaving, east, west) = (cluster[3], cluster[0], cluster[4]);
        foreach (var node in cluster.Nodes) node.Hocon += $"\nakkakv.node.data-center = {(node == west ? "west" : "east")}";
        await cluster.StartAllAsync();
        await west.StopAsync();
        for (var key = 0; key < Keys; key++)
            Assert.Equal(HttpStatusCode.NoContent, (await leaving.Http.PutAsync($"/kv/{key}", "value")).Status);
        await Eventually.HoldsAsync(() => leaving.Running.Parts.Disk.Hints.Count > 0, "the leaving node holds hints");

        Assert.Equal(HttpStatusCode.OK, (await east.Http.PostAsync($"/cluster/plan:leave?node={leaving.Name}", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await east.Http.PostAsync("/cluster/commit", "")).Status);
        await Eventually.HoldsAsync(() => leaving.Running.WhenStopped.IsCompleted, "the node has left");

        await west.StartAndServeAsync();
        var stores = west.Running.Parts.Disk.Stores;
        var rowKeys = Enumerable.Range(0, Keys).Select(key => RowKey.Of(Encoding.UTF8.GetBytes($"{key}"))).ToList();
        await Eventually.HoldsAsync(
            () => rowKeys.TrueForAll(rowKey => stores.Any(store => store.Get(rowKey) is not null)), "west has every key");
    }
}
