using System.Net;

namespace AkkaKv.Node.Tests;

internal static class TestIndexes
{
    /// <summary>Declares indexes in one commit, and waits until the node can query them.</summary>
    public static async Task DeclareIndexesAsync(this TestNode node, params (string Name, string Prefix, string Path)[] indexes)
    {
        foreach (var (name, prefix, path) in indexes)
            await PostAsync($"/cluster/plan:index?name={name}&prefix={prefix}&path={Uri.EscapeDataString(path)}");
        await PostAsync("/cluster/commit");
        foreach (var (name, _, _) in indexes)
        {
            await Eventually.HoldsAsync(
                async () => (await node.Http.GetAsync($"/kv?index={name}&limit=1&r=all")).Status == HttpStatusCode.OK, $"{name} is ready");
        }

        async Task PostAsync(string target)
        {
            var response = await node.Http.PostAsync(target, "");
            Assert.True(response.Status == HttpStatusCode.OK, response.Text);
        }
    }
}
