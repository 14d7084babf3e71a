using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A disaster: all nodes lose power, some holders of a key lose their data, and the operator recovers. The key's history must continue
/// from the newest value that any survivor holds, with revisions above all earlier ones.
/// </summary>
internal sealed class StrongRecovery(StrongRun run, string key)
{
    private readonly List<RegisterOperation> _history = run.HistoryOf(Encoding.UTF8.GetBytes(key));
    private ulong _highestRevision;

    private Simulation Simulation => run.Simulation;

    /// <summary>Recovers the cluster and starts a new history. The caller first waits until no client request is in flight.</summary>
    public void Recover()
    {
        var before = Simulation.Ring;
        var holders = before.WriteOwnerIdsOf(before.PartitionOf(Simulation.TokenOf(key))).Select(Simulation.NodeOf).ToList();
        Simulation.Chance.Shuffle(holders);
        var spared = Simulation.Chance.OneOf(before.Members.Where(member => member.TakesShare).ToList()).ReplicaId;
        var lost = holders.Where(node => node.Id != spared).Take(Simulation.Chance.Between(0, holders.Count)).ToList();
        foreach (var node in Simulation.Nodes) node.Crash();
        // Whether a recovery finds the stray copies of former replicas is unspecified.
        foreach (var node in Simulation.Nodes.Except(holders).Concat(lost)) node.Disk.Lose(key);
        Simulation.Moves.Decide(RecoveredRing(before.Document, [.. lost.Select(node => node.Name)]));
        StartHistory();
        foreach (var node in Simulation.Nodes) node.Disk.Ring = Simulation.Ring;
        foreach (var node in Simulation.Nodes) node.Start();
        run.Cover("recovered");
    }

    /// <summary>Throws <see cref="SimulationFault"/> if a client saw a revision decrease.</summary>
    public void CheckRevisions()
    {
        var lowest = Revisions().Append(ulong.MaxValue).Min();
        if (lowest < _highestRevision) throw new SimulationFault($"The revision of {key} decreased from {_highestRevision} to {lowest}.");
    }

    private RingDocument RecoveredRing(RingDocument ring, List<string> lost)
    {
        var next = lost.Count == 0 ? RingRecovery.AfterRestore(ring)
            : run.Bug == StrongBug.RecoveredWithoutGathering ? RingChange.Recovered(ring, lost)
            : RingRecovery.AfterLoss(ring, lost);
        return run.Bug == StrongBug.RecoveredWithoutRevisionFloor
            ? next
            : RingRecovery.WithRevisionFloor(RuleChange.Marked(next), Simulation.Nodes[0].Time.GetUtcNow(), minimumToken: 1);
    }

    private void StartHistory()
    {
        _highestRevision = Revisions().Append(0UL).Max();
        _history.Clear();
        var records = Simulation.Nodes.Select(node => node.Disk.RowOf(key)).OfType<Row>().Select(row => RegisterCodec.Decode(row.Value));
        if (records.MaxBy(record => record.Accepted)?.Register is not { IsDeleted: false } newest) return;
        var revision = Math.Max(newest.Revision, (ulong)Simulation.Ring.Document.RevisionFloor);
        var written = new Written(default, Register.ETagOf(revision), Register.VersionOf(revision));
        _history.Add(new RegisterOperation(new Put(Encoding.UTF8.GetBytes(key), newest.Value), 0).Told(written, 0));
    }

    private IEnumerable<ulong> Revisions() => _history
        .Select(operation => (operation.Reply as Found)?.ETag ?? (operation.Reply as WriteDone)?.ETag).OfType<string>()
        .Select(etag => ulong.Parse(etag, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
}
