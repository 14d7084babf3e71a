using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Reads the whole cluster page by page, in token order and in key order, and compares it with the model.</summary>
internal static class ClusterScan
{
    private static readonly TimeSpan _slack = TimeSpan.FromSeconds(10);

    public static void Verify(Simulation simulation)
    {
        var limit = simulation.Chance.Between(1, 3);
        // Half of the scans have no prefix.
        var prefix = simulation.Chance.Between(0, 1) == 0 ? "" : simulation.Chance.OneOf(simulation.Keys);
        var rows = new List<ScanRow>();
        ReadOnlyMemory<byte> cursor = default;
        do
        {
            var page = Page(simulation, new Scan { Cursor = cursor, Limit = limit, Prefix = Encoding.UTF8.GetBytes(prefix) });
            rows.AddRange(page.Rows);
            cursor = page.Cursor;
        }
        while (!cursor.IsEmpty);

        Compare(simulation, prefix, rows);
        if (List(simulation, new ListKeys(prefix) { Limit = limit }) is { } listed) Compare(simulation, prefix, listed);
    }

    /// <summary>Reads all pages in key order. Returns null if too many indexes are being rebuilt.</summary>
    private static List<ScanRow>? List(Simulation simulation, ListKeys request)
    {
        var rows = new List<ScanRow>();
        do
        {
            ClientReply? reply = null;
            simulation.Chance.OneOf(simulation.Members).Coordinate(request, remainingMilliseconds: 1000, response => reply = response);
            simulation.RunUntil(() => reply is not null, "a listing completed");
            if (reply is IndexNotReady) return null;
            var page = reply as KeyPage ?? throw new SimulationFault($"A listing of a healthy cluster returned {reply}.");
            rows.AddRange(page.Rows);
            request = request with { From = page.Next };
        }
        while (!request.From.IsEmpty);

        if (rows.Zip(rows.Skip(1)).Any(pair => KeyBounds.Compare(pair.First.Key, pair.Second.Key) >= 0))
            throw new SimulationFault("A listing is not in key order.");
        simulation.Checker.Cover("listed at rest");
        return rows;
    }

    private static void Compare(Simulation simulation, string prefix, List<ScanRow> rows)
    {
        var seen = new SortedDictionary<string, List<string>>(StringComparer.Ordinal);
        foreach (var row in rows)
        {
            var values = row.Row.Versions.Where(version => !version.IsDeleted).Select(version => Encoding.UTF8.GetString(version.Value.Span));
            if (!seen.TryAdd(Encoding.UTF8.GetString(row.Key.Span), [.. values.Order(StringComparer.Ordinal)]))
                throw new SimulationFault($"A scan shows {Encoding.UTF8.GetString(row.Key.Span)} twice.");
        }

        foreach (var key in simulation.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            var owner = simulation.OwnersOf(key)[0];
            var held = owner.Disk.RowOf(key)?.Record.Resolve(simulation.PolicyOf(key));
            var shown = seen.GetValueOrDefault(key) ?? [];
            // A value that expires around now may or may not appear: the scan takes time, and each node has its own clock.
            var now = owner.Time.GetUtcNow();
            if (ValuesAt(now + _slack).Except(shown).Any() || shown.Except(ValuesAt(now - _slack)).Any())
                throw new SimulationFault(
                    $"A scan shows {string.Join(' ', shown)} for {key}, but its owners hold {held}.");

            IEnumerable<string> ValuesAt(DateTimeOffset time) => (held?.Versions ?? []).Where(version => !version.IsDeletedAt(time)).Select(KeyHistory.TextOf).OfType<string>();
        }
    }

    private static ScanPage Page(Simulation simulation, Scan scan)
    {
        var node = simulation.Chance.OneOf(simulation.Members);
        var coordinator = Routing.SelectCoordinator(simulation.Ring, Routing.TokenOf(scan)!.Value, scan, node.Id, _ => true, _ => false)!.Value;
        ClientReply? answer = null;
        simulation.NodeOf(coordinator).Coordinate(scan, remainingMilliseconds: 1000, reply => answer = reply);
        simulation.RunUntil(() => answer is not null, "a scan completed");
        return answer as ScanPage
            ?? throw new SimulationFault($"A scan of a healthy cluster returned {answer}. {string.Join(' ', simulation.Members.Select(AwaitedBy))}");
    }

    private static string AwaitedBy(SimNode node)
    {
        var peers = node.Simulation.Members.Where(peer => node.CatchUp.LacksFrom(member => member == peer.Id));
        return $"{node} awaits [{string.Join(' ', peers)}], of which {node.CatchUp.Unheard} have not reported.";
    }
}
