using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>
/// A watch of a prefix starts without the members that do not confirm it within a second, and is reset when they do. A test that must not
/// see that reset keeps a confirmed watch open, because the watches of a prefix at one node share their subscription.
/// </summary>
internal static class ConfirmedWatch
{
    /// <summary>Opens a watch of a prefix, and reads until it has caught up with the given number of members.</summary>
    public static async Task<IWatchSubscription> OpenAsync(TestNode node, string prefix, int members = 3)
    {
        var request = new WatchKeys(prefix) { IsPrefix = true };
        var (cluster, filter) = (node.Running.Parts.Context.Ring!.Document.ClusterId, new KeyFilter(request.Key, IsPrefix: true));
        var watch = node.Running.Parts.Watches.Open(request);
        using var limit = new CancellationTokenSource(Eventually.Limit);
        while (true)
        {
            var batch = Assert.IsType<WatchBatch>(await watch.ReadAsync(limit.Token));
            var token = ResumeToken.Parse(batch.ResumeToken, cluster, filter) as PrefixToken;
            if (token?.Positions.Count(position => position.Position > 0) == members) return watch;
        }
    }
}
