using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A simulated cluster with a feed and the rule for its consumers.</summary>
internal sealed class ConsumerCluster
{
    public const string Prefix = "w/";
    public const string Consumer = "copy";

    private int _resets;

    public ConsumerCluster(int seed, int nodes, int pageKeys, bool isTraced = false)
    {
        var watches = WatchShape.Default with { PageKeys = pageKeys };
        Simulation = Simulation.With(Faults.None, seed, nodes, isTraced: isTraced, isModelled: false, watches: watches);
        WatchRun.MakeStrong(Simulation, ConsumerKeys.Prefix);
        WatchRun.DeclareFeed(Simulation, Prefix, TimeSpan.FromHours(1));
        // A member that is down when a watch begins counts as a gap, unless the feed is clearly older than the watch.
        Simulation.Wait(7_000);
    }

    public Simulation Simulation { get; }

    public static string TextOf(IEnumerable<string> siblings) => string.Join('|', siblings.Distinct().Order(StringComparer.Ordinal));

    /// <summary>Sends a request to the healthy cluster.</summary>
    public ClientReply Send(ClientRequest request)
    {
        var reply = Simulation.Answer(Simulation.Chance.OneOf(Simulation.Members), new Call { Request = request });
        if (reply is RequestFailure failure) throw new SimulationFault($"A request to a healthy cluster failed: {failure.Message}");
        return reply;
    }

    /// <summary>The values of a key on all of its replicas.</summary>
    public string[] Read(string key) => Send(new Get(key) { R = Consistency.All }) is Found found
        ? [.. found.Versions.Where(version => !version.IsDeleted).Select(version => Encoding.UTF8.GetString(version.Value.Span))]
        : [];

    /// <summary>The consumer's progress, as a node would report it now.</summary>
    public ConsumerInfo Describe(int ranges)
    {
        var values = Enumerable.Range(0, ranges).Select(range => Send(new Get(ConsumerKeys.CheckpointOf(Consumer, range)))).OfType<Found>();
        var checkpoints = values.Select(found => ConsumerCheckpoint.Decode(found.Versions[0].Value)!).ToList();
        var now = Simulation.Nodes[0].Time.GetUtcNow().ToUnixTimeSeconds();
        return ConsumerProgress.Of(checkpoints, Simulation.Ring.Document.ClusterId, now, previous: null).Describe(Consumer, now);
    }

    /// <summary>Resets all watches of the prefix, by adding a rule for unused keys in it.</summary>
    public void ResetWatches() => WatchRun.MakeStrong(Simulation, $"{Prefix}unused{++_resets}/");
}
