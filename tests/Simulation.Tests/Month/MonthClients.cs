using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Applications in all data centers. Each partition has one key that is overwritten throughout the run, and in each interval one that is
/// written and deleted. Reads check that no acknowledged write is lost, and that no deleted key returns.
/// </summary>
internal sealed class MonthClients
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(400);

    private readonly MonthCluster _cluster;
    private readonly int _partitions;

    /// <summary>The last acknowledged value of each lasting key.</summary>
    private readonly Dictionary<string, int> _lasting;

    /// <summary>The keys whose deletion was acknowledged, by interval.</summary>
    private readonly List<List<string>> _deleted = [];

    public MonthClients(MonthCluster cluster)
    {
        _cluster = cluster;
        _partitions = cluster.Ring.Document.Partitions.Length;
        _lasting = KeysOfAllPartitions("key-lasting").ToDictionary(key => key, _ => -1);
    }

    public IReadOnlyList<string> LatestDeleted => _deleted[^1];

    public IEnumerable<string> LastingKeys => _lasting.Keys;

    private Chance Chance => _cluster.Chance;

    private Simulation Simulation => _cluster.Simulation;

    /// <summary>Schedules the requests of the next interval in its first eighth.</summary>
    public void BeginInterval()
    {
        var interval = _deleted.Count;
        List<string> deleted = [];
        _deleted.Add(deleted);
        foreach (var key in KeysOfAllPartitions($"key-{interval}")) Soon(() => PutAndDelete(key, deleted));
        foreach (var key in _lasting.Keys.Where(_ => interval == 0 || Chance.Of(0.25))) Soon(() => Overwrite(key, interval));
    }

    /// <summary>Reads every key from all of its replicas. All members must be running.</summary>
    public void CheckAll()
    {
        var members = _cluster.RunningMembers;
        foreach (var key in _deleted.SelectMany(keys => keys))
        {
            var reply = Read(key);
            if (reply is not NotFound) throw new SimulationFault($"A read of the deleted key {key} returned {Trace.Short(reply)}.");
        }

        foreach (var (key, acknowledged) in _lasting.Where(key => key.Value >= 0))
        {
            var reply = Read(key);
            if (reply is not Found found || found.Versions.Max(ValueOf) < acknowledged)
                throw new SimulationFault($"{key} was written in interval {acknowledged}, but a read returned {Trace.Short(reply)}.");
        }

        ClientReply Read(string key) => Simulation.Answer(Chance.OneOf(members), new Call { Request = new Get(key) { R = Consistency.All } });
    }

    private static int ValueOf(VersionedValue version) =>
        version.IsDeleted ? -1 : int.Parse(Encoding.UTF8.GetString(version.Value.Span), CultureInfo.InvariantCulture);

    /// <summary>One key in each partition.</summary>
    private string[] KeysOfAllPartitions(string prefix)
    {
        var keys = new string[_partitions];
        var missing = _partitions;
        for (var number = 0; missing > 0; number++)
        {
            var key = $"{prefix}-{number}";
            var partition = (int)((UInt128)Simulation.TokenOf(key).Value * (uint)_partitions >> 64);
            if (keys[partition] is not null) continue;
            keys[partition] = key;
            missing--;
        }

        return keys;
    }

    private void Soon(Action request) => _cluster.After(Chance.Between(0, MonthShape.Interval / 8), request);

    /// <summary>Half of the deletes have no context. A key is not checked if a write to it has failed, because its state is unknown.</summary>
    private void PutAndDelete(string key, List<string> deleted)
    {
        var node = AnyMember();
        Send<Written>(node, new Put(key, "short-lived"), written =>
        {
            var delete = Chance.Of(0.5) ? new Delete(key) { Context = written.Context } : new Delete(key);
            Send<Deleted>(node, delete, _ => deleted.Add(key));
        });
    }

    private void Overwrite(string key, int interval) => Send<ClientReply>(AnyMember(), new Get(key), read =>
    {
        var context = read is Found found ? found.Context : ((NotFound)read).Context;
        var put = new Put(key, interval.ToString(CultureInfo.InvariantCulture)) { Context = context };
        Send<Written>(AnyMember(), put, _ => _lasting[key] = Math.Max(_lasting[key], interval));
    });

    private SimNode AnyMember()
    {
        var node = Chance.OneOf(Simulation.Nodes);
        while (!node.IsUp || node.Ring.MemberOf(node.Id) is null) node = Chance.OneOf(Simulation.Nodes);
        return node;
    }

    /// <summary>There is no response if the node stops.</summary>
    private void Send<TReply>(SimNode node, ClientRequest request, Action<TReply> onSuccess)
        where TReply : ClientReply
    {
        if (!node.IsUp) return;
        Simulation.Submit(node, new Call { Request = request with { Timeout = Timeout } }, reply =>
        {
            Simulation.Checker.Cover(reply is RequestFailure ? $"request failed with {reply.GetType().Name}" : "request succeeded");
            if (reply is TReply success and not RequestFailure) onSuccess(success);
        });
    }
}
