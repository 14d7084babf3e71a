using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Checks each state that a watcher receives: it is not older than an earlier one, and that of a strong key was chosen.</summary>
internal sealed class WatchHistory(Simulation simulation)
{
    /// <summary>The nodes that have ever synced each proposal of a strong key.</summary>
    private readonly Dictionary<(string Key, Ballot Ballot), (Register Register, HashSet<ReplicaId> Nodes)> _accepted = [];
    private readonly HashSet<Ring> _rings = [simulation.Ring];
    private readonly Dictionary<(SimWatcher Watcher, string Key), (Found Row, bool IsGone)> _last = [];

    /// <summary>True once a purge has begun. It prunes vectors, so a later value's vector need not include an earlier one's.</summary>
    public bool IsPruning { get; set; }

    public void OnPersisted(SimNode node, byte[] rowKey, Row? row)
    {
        _rings.Add(simulation.Ring);
        if (row is null || !RowKey.IsRecord(rowKey) || !RegisterCodec.IsRegister(row.Value)) return;
        var record = RegisterCodec.Decode(row.Value);
        var proposal = (Encoding.UTF8.GetString(RowKey.KeyOf(rowKey).Span), record.Accepted);
        _accepted.TryAdd(proposal, (record.Register, []));
        _accepted[proposal].Nodes.Add(node.Id);
    }

    /// <summary>A listing omits a key if a majority lacks it, even if its deletion is not agreed. The same value may then return.</summary>
    public void OnUnlisted(SimWatcher watcher, string key) => _last[(watcher, key)] = (_last[(watcher, key)].Row, IsGone: false);

    public void OnState(SimWatcher watcher, string key, Found? row)
    {
        var isKnown = _last.TryGetValue((watcher, key), out var last);
        if (row is null)
        {
            // Whether a value of an ordinary key has expired depends on the serving node's clock.
            var mayReturn = isKnown && !IsStrong(key) && last.Row.Versions.Any(version => version.ExpiresAtUnixMilliseconds is not null);
            if (isKnown) _last[(watcher, key)] = (last.Row, IsGone: !mayReturn);
            return;
        }

        if (IsStrong(key)) CheckChosen(watcher, key, row);
        if (isKnown && IsOlder(key, row, last.Row, last.IsGone))
        {
            throw new SimulationFault(
                $"{watcher} went back from {(last.IsGone ? "the deletion of " : "")}{last.Row.Version} to {row.Version} of {key}.");
        }

        _last[(watcher, key)] = (row, IsGone: false);
    }

    /// <summary>One proposal can apply several writes, and a read between two of them returns the earlier one's value.</summary>
    private static bool Includes(Register register, Found row) => register.Version == row.Version
        ? register.Value.Span.SequenceEqual(row.Value.Span)
        : register.Remembered.Any(write =>
            write.Answer.IsMade && Register.VersionOf(write.Answer.Revision) == row.Version && new HybridTimestamp(write.Stamp) == row.Versions[0].WrittenAt);

    private bool IsStrong(string key) => simulation.PolicyOf(key) == ConflictPolicy.Strong;

    private bool IsOlder(string key, Found row, Found last, bool wasDeleted)
    {
        if (!wasDeleted && row.ETag == last.ETag) return false;
        var isIncluded = Descends(key, last, row);
        return Descends(key, row, last) ? wasDeleted && isIncluded : isIncluded || !IsPruning;
    }

    private bool Descends(string key, Found later, Found earlier) => IsStrong(key)
        ? Register.RevisionOf(later.Version) >= Register.RevisionOf(earlier.Version)
        : VectorOf(key, later).Descends(VectorOf(key, earlier));

    private VersionVector VectorOf(string key, Found row) =>
        Contexts.Decode(simulation.Ring, Simulation.TokenOf(key), row.Context, out var context) is { } failure
            ? throw new SimulationFault($"The context of an event for {key} is invalid: {failure.Message}")
            : context.Vector;

    private void CheckChosen(SimWatcher watcher, string key, Found row)
    {
        _rings.UnionWith(simulation.Nodes.Select(node => node.Ring));
        var proposals = _accepted.Where(proposal => proposal.Key.Key == key).OrderBy(proposal => proposal.Key.Ballot).Select(proposal => proposal.Value).ToList();
        var isChosen = proposals.Exists(proposal => Includes(proposal.Register, row) && IsChosen(proposal.Nodes))
            // The next proposal can complete one that only a minority has accepted, and apply a further write to it.
            || proposals.Zip(proposals.Skip(1)).Any(pair => Includes(pair.First.Register, row)
                && pair.Second.Register.Revision > pair.First.Register.Revision && IsChosen(pair.Second.Nodes));
        if (!isChosen) throw new SimulationFault($"{watcher} saw {key} = {SimWatcher.TextOf(row)} at revision {row.Version}, which no majority has accepted.");
        simulation.Checker.Cover("strong value shown");

        bool IsChosen(HashSet<ReplicaId> nodes) =>
            _rings.Any(ring => ring.MajorityOf(ring.PartitionOf(Simulation.TokenOf(key))).Unreachable(nodes.Contains) is null);
    }
}
