using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Reads the whole cluster page by page, as an export does, and compares it with the model.</summary>
internal static class ClusterScan
{
    private static readonly TimeSpan _slack = TimeSpan.FromSeconds(10);

    public static void Verify(Simulation simulation)
    {
        var seen = new SortedDictionary<string, List<string>>(StringComparer.Ordinal);
        var limit = simulation.Chance.Between(1, 3);
        // Half of the scans have no prefix.
        var prefix = simulation.Chance.Between(0, 1) == 0 ? "" : simulation.Chance.OneOf(simulation.Keys);
        ReadOnlyMemory<byte> cursor = default;
        do
        {
            var page = Page(simulation, new Scan { Cursor = cursor, Limit = limit, Prefix = Encoding.UTF8.GetBytes(prefix) });
            foreach (var row in page.Rows)
            {
                var values = row.Row.Versions.Where(version => !version.IsDeleted)
                    .Select(version => Encoding.UTF8.GetString(version.Value.Span));
                if (!seen.TryAdd(Encoding.UTF8.GetString(row.Key.Span), [.. values.Order(StringComparer.Ordinal)]))
                    throw new SimulationFault($"A scan shows {Encoding.UTF8.GetString(row.Key.Span)} twice.");
            }

            cursor = page.Cursor;
        }
        while (!cursor.IsEmpty);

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
        return answer as ScanPage ?? throw new SimulationFault($"A scan of a healthy cluster returned {answer}.");
    }
}
