using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run that is judged only by what clients were told. Both sides of a network partition accept sloppy writes. Listings, scans
/// and queries then run while the links heal one by one, the hints are delivered, and in some runs a node crashes. Each one that succeeds
/// must show the last acknowledged value of every key.
/// </summary>
internal sealed class HealedPartitionRun
{
    private const string Prefix = "key";
    private const string IndexName = "by-kind";

    private readonly Simulation _simulation;
    private readonly Dictionary<string, string> _acknowledged = [];

    /// <summary>The keys whose last write failed, so that it may or may not have taken effect.</summary>
    private readonly HashSet<string> _uncertain = [];
    private int _writes;
    private bool _isHealing = true;

    private HealedPartitionRun(int seed, PlantedBug bug, bool isTraced)
    {
        var nodes = new Chance(seed ^ 0x5eed).Between(4, 5);
        _simulation = Simulation.With(Faults.None, seed, nodes, bug: bug, isTraced: isTraced, isModelled: false);
        QueryRun.Declare(_simulation, IndexName, Prefix, "$.kind");
        foreach (var node in _simulation.Nodes) node.TakeRing(_simulation.Ring);
        foreach (var node in _simulation.Nodes) node.Disk.Keys!.CompletesFields = true;
        _simulation.RunUntilQuiet();
    }

    private Chance Chance => _simulation.Chance;

    private List<SimNode> RunningNodes => [.. _simulation.Nodes.Where(node => node.IsUp)];

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, PlantedBug bug = PlantedBug.None, Action<string>? trace = null)
    {
        var run = new HealedPartitionRun(seed, bug, trace is not null);
        try
        {
            run.Run();
            return run._simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in run._simulation.Trace.Lines) trace!(line);
        }
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private void Run()
    {
        var keys = Enumerable.Range(0, 24).Select(number => $"{Prefix}{number}").ToList();
        foreach (var key in keys.Take(8)) Write(Chance.OneOf(RunningNodes), key);
        _simulation.Wait(200);

        var minority = _simulation.OwnersOf(Chance.OneOf(keys)).Take(2).ToList();
        var majority = _simulation.Nodes.Except(minority).ToList();
        var links = minority.SelectMany(_ => majority, (near, far) => (Near: near, Far: far)).ToList();
        foreach (var (near, far) in links) SetLink(near, far, isUp: false);
        _simulation.HandsOver = false;
        var writers = Chance.OneOf([minority, majority, RunningNodes]);
        foreach (var key in keys.Skip(4)) Write(Chance.OneOf(writers), key);
        _simulation.Wait(200);

        foreach (var (near, far) in links) After(Chance.Between(0, 300), () => SetLink(near, far, isUp: true));
        if (Chance.Of(0.5)) After(Chance.Between(0, 500), CrashOneNode);
        After(Chance.Of(0.5) ? Chance.Between(100, 600) : 700, DeliverHints);
        for (var reader = 0; reader < 3; reader++) KeepListing();
        _simulation.Wait(700);

        _isHealing = false;
        _simulation.Wait(3_000);
        foreach (var listing in Listings()) RequireSuccess(listing);
    }

    private void After(int milliseconds, Action action) => _simulation.Events.After(milliseconds * 1_000L, action);

    private void SetLink(SimNode near, SimNode far, bool isUp)
    {
        foreach (var (from, to) in new[] { (near, far), (far, near) })
        {
            if (isUp) _simulation.Network.Heal(from, to);
            else _simulation.Network.Cut(from, to);
        }

        near.Believe(far, isUp && far.IsUp);
        far.Believe(near, isUp && near.IsUp);
    }

    private void CrashOneNode()
    {
        var crashed = Chance.OneOf(RunningNodes);
        crashed.Crash();
        foreach (var node in RunningNodes) node.Believe(crashed, isReachable: false);
    }

    private void DeliverHints()
    {
        _simulation.HandsOver = true;
        foreach (var node in RunningNodes) node.LookAfterHints();
    }

    private void Write(SimNode node, string key)
    {
        var value = $$"""{"kind":"order","write":{{_writes++}}}""";
        if (_simulation.Answer(node, new Call { Request = new Put(key, value) }) is not Written)
        {
            _uncertain.Add(key);
            return;
        }

        _acknowledged[key] = value;
        var owners = _simulation.OwnersOf(key).Count(owner => owner.Disk.Rows.ContainsKey(key));
        if (owners < 2) _simulation.Checker.Cover(owners == 0 ? "write on no owner" : "write on one owner");
    }

    private IListing[] Listings()
    {
        var limit = Chance.OneOf([5, 1_000]);
        return
        [
            new ListKeys(Prefix) { Limit = limit },
            new Scan { Limit = limit },
            new Scan { Limit = limit, Prefix = Encoding.UTF8.GetBytes(Prefix) },
            new QueryIndex(IndexName) { Limit = limit, EqualTo = "order" },
        ];
    }

    private void KeepListing()
    {
        if (_isHealing) ReadPage(Chance.OneOf(Listings()), [], _ => After(Chance.Between(1, 40), KeepListing));
    }

    /// <summary>At most one node is down, and the others have delivered their hints.</summary>
    private void RequireSuccess(IListing listing)
    {
        ClientReply? last = null;
        ReadPage(listing, [], reply => last = reply);
        _simulation.RunUntil(() => last is not null, "the listing has ended");

        // The simulation also damages key indexes, which then need time to be rebuilt.
        if (last is IndexNotReady) return;
        if (last is RequestFailure failure) throw new SimulationFault($"{listing} failed after the partition had healed: {failure.Message}");
        if (RunningNodes.Count < _simulation.Nodes.Length) _simulation.Checker.Cover("listed with a node down");
    }

    /// <summary>Like an export, retries a failed page at another node.</summary>
    private void ReadPage(IListing listing, List<ScanRow> rows, Action<ClientReply> onEnd) =>
        CoordinatorOf(listing).Coordinate(listing, remainingMilliseconds: 1_000, reply => After(1, () =>
        {
            if (reply is RequestFailure)
            {
                _simulation.Checker.Cover("listing failed");
                if (_isHealing) After(Chance.Between(1, 20), () => ReadPage(listing, rows, onEnd));
                else onEnd(reply);
                return;
            }

            var (page, next) = reply is KeyPage keys ? (keys.Rows, keys.Next) : (((ScanPage)reply).Rows, ((ScanPage)reply).Cursor);
            rows.AddRange(page);
            if (next.IsEmpty)
            {
                Verify(listing, rows);
                onEnd(reply);
                return;
            }

            ReadPage(listing is Scan scan ? scan with { Cursor = next } : ((IOrderedListing)listing).PageAt(next, limit: 5), rows, onEnd);
        }));

    private SimNode CoordinatorOf(IListing listing)
    {
        if (listing is not Scan scan) return Chance.OneOf(RunningNodes);
        var owners = _simulation.Ring.OwnersOf(Routing.TokenOf(scan)!.Value).Select(owner => _simulation.NodeOf(owner.ReplicaId));
        return Chance.OneOf(owners.Where(owner => owner.IsUp).ToList());
    }

    private void Verify(IListing listing, List<ScanRow> rows)
    {
        foreach (var (key, value) in _acknowledged.Where(written => !_uncertain.Contains(written.Key)))
        {
            var shown = rows.Where(row => Text(row.Key) == key).SelectMany(row => row.Row.Versions).Select(version => Text(version.Value));
            if (!shown.Contains(value)) throw new SimulationFault($"A {listing.GetType().Name} succeeded without {key} = {value}.");
        }

        if (!_simulation.HandsOver) _simulation.Checker.Cover("listed before the hints were delivered");
    }
}
