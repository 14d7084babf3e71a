using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Requests pages in key order from random nodes while the clients write and faults occur. A page must be sorted and within its range, and
/// must reflect every write that was acknowledged before the request, if their quorums intersect.
/// </summary>
internal sealed class SimLister(Simulation simulation)
{
    private int _left = 60;

    private Chance Chance => simulation.Chance;

    public void Next()
    {
        if (_left-- == 0) return;
        var pause = simulation.Faults.PauseEveryMilliseconds > 0 ? 200_000 : 20_000;
        simulation.Events.After(Chance.Between(0, pause), () =>
        {
            if (Chance.OneOf(simulation.Nodes) is { IsUp: true, IsPaused: false } node) List(node);
            Next();
        });
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    /// <summary>
    /// True if every read that includes this version finds a value: it has one that never expires, and so do all versions that it does not
    /// supersede. A retried write is excluded, because one of its copies can hide another.
    /// </summary>
    private static bool IsCertainlyLive(KeyHistory history, Birth version) => history.Births
        .Where(birth => !version.Past.Contains(birth.Place))
        .All(birth => birth is { Write.Value: not null, ExpiresAt: null } && history.Births.Count(other => other.Write == birth.Write) == 1);

    private void List(SimNode node)
    {
        var request = new ListKeys
        {
            From = Chance.Of(0.3) ? Encoding.UTF8.GetBytes(Chance.OneOf(simulation.Keys)) : default,
            Until = Chance.Of(0.2) ? Encoding.UTF8.GetBytes(Chance.OneOf(simulation.Keys)) : default,
            Limit = Chance.OneOf([1, 2, 3, 1000]),
            R = Chance.Of(0.8) ? Consistency.Default : Consistency.All,
        };
        var before = simulation.Keys.ToDictionary(key => key, key => simulation.Checker.HistoryOf(key).AcknowledgedByLevel());
        var ring = node.Ring;
        node.Coordinate(request, remainingMilliseconds: 300, reply =>
        {
            if (reply is not KeyPage page)
            {
                simulation.Checker.Cover($"listing failed: {reply.GetType().Name}");
                return;
            }

            // A listing that restarts under a newer ring keeps only the promises of both.
            Verify(node, request, page, key => Promised(ring, key).And(Promised(node.Ring, key)));
            if (node.Ring.IsMoving) simulation.Checker.Cover("listed during a move");
            if (simulation.Nodes.Any(other => !other.IsUp)) simulation.Checker.Cover("listed with a node down");
        });

        DotSet Promised(Ring under, string key)
        {
            var partition = under.PartitionOf(Simulation.TokenOf(key));
            var level = QuorumRequirement.Of(under, partition, request.R, under.Document.ReadQuorum, localDataCenter: "");
            return KeyHistory.PromisedTo(LevelPromise.Of(level, under.OwnerIdsOf(partition)), before[key]);
        }
    }

    private void Verify(SimNode node, ListKeys request, KeyPage page, Func<string, DotSet> promised)
    {
        var until = Text(page.Next.IsEmpty ? request.Until : page.Next);
        var covered = simulation.Keys.Order(StringComparer.Ordinal)
            .Where(key => string.CompareOrdinal(key, Text(request.From)) >= 0 && (until.Length == 0 || string.CompareOrdinal(key, until) < 0))
            .ToList();
        var listed = page.Rows.Select(row => Text(row.Key)).ToList();
        var whose = $"The listing of [{Text(request.From)}, {until}) at {node}";
        if (listed.Count > request.Limit || !listed.SequenceEqual(covered.Where(listed.Contains)))
            throw new SimulationFault($"{whose} is unsorted, too long or out of range: {string.Join(' ', listed)}.");
        foreach (var key in covered)
        {
            var history = simulation.Checker.HistoryOf(key);
            var versions = promised(key).Places().Select(place => history.Births[place]).ToList();
            Birth? missed;
            if (listed.IndexOf(key) is >= 0 and var position)
            {
                node.Ring.ContextCodec.Open(page.Rows[position].Row.Context, Simulation.TokenOf(key), out var context);
                missed = versions.Find(birth => !context!.Vector.Covers(birth.Dot));
                if (versions.Count > 0) simulation.Checker.Cover("promised and listed");
            }
            else
            {
                missed = versions.Find(birth => IsCertainlyLive(history, birth));
            }

            if (missed is not null) throw new SimulationFault($"{whose} missed {missed} of {key}, which was acknowledged before it began.");
        }
    }
}
