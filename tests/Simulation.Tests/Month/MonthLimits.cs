namespace AkkaKv.Simulation.Tests;

/// <summary>Inspects the members' disks after each interval: purges keep up, and tombstones, hints and vectors stay bounded.</summary>
internal sealed class MonthLimits(MonthCluster cluster, MonthClients clients, int partitions, double leastPurgedShare)
{
    /// <summary>Each interval adds one tombstone to every partition, and about one hint to every fourth.</summary>
    private const int TombstonesPerPartition = 3;
    private const int HintsPerPartition = 3;

    /// <summary>After a crash, each of three local owners has a range hint for each of six remote ones.</summary>
    private const int RangesPerPartition = 3 * 6;

    /// <summary>Pruning starts at 8 entries, and each of the nine owners may add one before it is done.</summary>
    private const int VectorEntries = 8 + 9;

    private double _lowestShare = 1;
    private double _shareSum;
    private int _intervals;
    private int _mostTombstones;
    private int _mostHints;
    private int _longestVector;

    private Simulation Simulation => cluster.Simulation;

    public void Check()
    {
        var members = Simulation.Members.Where(member => !member.IsRetired).ToList();
        var records = members.SelectMany(member => member.Disk.Rows).ToList();
        var lasting = clients.LastingKeys.ToHashSet();
        var tombstones = records.Where(row => row.Value.Record.Versions.All(version => version.IsTombstone)).Select(row => row.Key).ToHashSet();
        var share = 1 - (double)clients.LatestDeleted.Count(tombstones.Contains) / clients.LatestDeleted.Count;
        var hints = members.Sum(member => member.Disk.Hints.Count);
        var ranges = members.Sum(member => member.Disk.HintRanges.Count);
        var longest = records.Where(row => lasting.Contains(row.Key)).Max(row => row.Value.Record.Vector.Entries.Length);

        _intervals++;
        _shareSum += share;
        _lowestShare = Math.Min(_lowestShare, share);
        _mostTombstones = Math.Max(_mostTombstones, tombstones.Count);
        _mostHints = Math.Max(_mostHints, hints);
        _longestVector = Math.Max(_longestVector, longest);

        Require(share >= leastPurgedShare, $"only {share:P0} of the partitions were purged");
        Require(tombstones.Count <= TombstonesPerPartition * partitions, $"{tombstones.Count} deleted keys had tombstones");
        Require(hints <= HintsPerPartition * partitions, $"the members held {hints} hints");
        Require(ranges <= RangesPerPartition * cluster.Ring.Document.Partitions.Length, $"the members held {ranges} range hints");
        Require(longest <= VectorEntries, $"a version vector had {longest} entries");
    }

    public override string ToString() =>
        $"{_lowestShare:P0} of the partitions were purged in the worst interval, and {_shareSum / _intervals:P0} on average. "
        + $"At most {_mostTombstones} keys had tombstones, {_mostHints} hints were pending, and a vector had {_longestVector} entries.";

    private void Require(bool isSatisfied, string violation)
    {
        if (!isSatisfied) throw new SimulationFault($"In interval {_intervals}, {violation}.");
    }
}
