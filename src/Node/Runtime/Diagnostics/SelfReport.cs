using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// What a node says of itself in JSON: clock, hints, moves, load, disk space, repair. Its own status has these fields, and other members get them for
/// theirs (<see cref="NodeReport"/>).
/// </summary>
internal static class SelfReport
{
    /// <summary>The report as an object of its own, with the node's HTTP address and, if it is asked for, its load of the last minutes.</summary>
    public static byte[] Of(NodeParts node, bool withHistory)
    {
        using var buffer = new MemoryStream();
        using (var body = new Utf8JsonWriter(buffer))
        {
            body.WriteStartObject();
            if (node.Administration.HttpAddress is { } http) body.WriteString("http", http.ToString());
            if (node.Context.Ring is { } ring) Write(body, node, ring);
            if (withHistory) WriteHistory(body, node.Traffic.History);
            body.WriteEndObject();
        }

        return buffer.ToArray();
    }

    /// <summary>Writes the fields into an object.</summary>
    public static void Write(Utf8JsonWriter body, NodeParts node, Ring ring)
    {
        WriteClock(body, node.Context.Clocks);
        WriteHints(body, node);
        WriteMoving(body, node, ring);
        WriteLoad(body, node.Traffic);
        WriteSpace(body, node);
        WriteRepair(body, node);
    }

    public static void WriteTargets(Utf8JsonWriter body, NodeParts node, IEnumerable<HintTotals> totals)
    {
        body.WriteStartArray("targets");
        foreach (var held in totals.OrderBy(held => held.Target))
        {
            body.WriteStartObject();
            body.WriteString("name", node.Context.NameOf(held.Target));
            body.WriteString("replicaId", held.Target.ToString());
            body.WriteNumber("hints", held.Hints);
            body.WriteNumber("bytes", held.Bytes);
            body.WriteNumber("ranges", held.Ranges);
            if (held.Withheld > 0)
            {
                body.WriteNumber("withheld", held.Withheld);
                body.WriteString("withheldBecause", held.WithheldBecause);
            }

            if (held.OldestAt > 0)
            {
                body.WriteString("oldest", DateTimeOffset.FromUnixTimeMilliseconds(held.OldestAt));
                body.WriteNumber("oldestSeconds", Math.Round(held.Age(node.Context.Time).TotalSeconds, 1));
            }

            body.WriteEndObject();
        }

        body.WriteEndArray();
    }

    private static void WriteClock(Utf8JsonWriter body, ClockWatch clocks)
    {
        body.WriteStartObject("clock");
        body.WriteNumber("leadMilliseconds", clocks.LeadMilliseconds);
        body.WriteBoolean("isTrusted", clocks.MayStamp && clocks.MayJudge);
        body.WriteEndObject();
    }

    private static void WriteHints(Utf8JsonWriter body, NodeParts node)
    {
        var totals = node.Disk.Hints.Totals;
        body.WriteStartObject("hints");
        body.WriteNumber("keys", node.Disk.Hints.Count);
        body.WriteNumber("bytes", node.Disk.Hints.Bytes);
        body.WriteNumber("ranges", totals.Sum(held => held.Ranges));
        WriteTargets(body, node, totals);
        body.WriteEndObject();
    }

    /// <summary>The moves of partitions: in the whole ring, and to and from this node.</summary>
    private static void WriteMoving(Utf8JsonWriter body, NodeParts node, Ring ring)
    {
        var here = node.Administration.Moves?.Figures ?? default;
        body.WriteStartObject("moving");
        body.WriteNumber("pending", ring.PartitionsIn(MovePhase.Pending));
        body.WriteNumber("moved", ring.PartitionsIn(MovePhase.Moved));
        body.WriteNumber("arriving", here.Arriving);
        body.WriteNumber("pulled", here.Pulled);
        body.WriteNumber("pulledBytes", here.PulledBytes);
        body.WriteNumber("toHandOn", here.ToHandOn);
        body.WriteBoolean("paused", node.Administration.Moves?.IsPaused ?? false);
        body.WriteEndObject();
    }

    private static void WriteLoad(Utf8JsonWriter body, Traffic traffic)
    {
        body.WriteStartObject("load");
        Write(body, "reads", traffic.Load.Figures(ofWrites: false));
        Write(body, "writes", traffic.Load.Figures(ofWrites: true));
        body.WriteNumber("requestsActive", traffic.Admission.Count);
        body.WriteNumber("requestsLimit", traffic.Admission.Limit);
        body.WriteStartArray("hotKeys");
        foreach (var (key, perSecond) in traffic.HotKeys.Latest)
        {
            body.WriteStartObject();
            KvJson.Bytes(body, "key", key.Span);
            body.WriteNumber("perSecond", Math.Round(perSecond));
            body.WriteEndObject();
        }

        body.WriteEndArray();
        body.WriteEndObject();
    }

    private static void WriteSpace(Utf8JsonWriter body, NodeParts node)
    {
        body.WriteStartObject("space");
        var statistics = node.Disk.Stores.Select(store => store.Statistics).ToList();
        body.WriteNumber("tableBytes", statistics.Sum(store => store.Tables.BytesPerLevel.Sum()));
        body.WriteNumber("memtableBytes", statistics.Sum(store => store.Tables.MemtableBytes + store.Tables.ClosedMemtableBytes));
        if (DiskSpace.Of(node.Context.Settings.DataDirectory) is { } space) body.WriteNumber("freeBytes", space.Free);
        body.WriteNumber("readOnlyStores", node.Disk.Stores.Count(store => !store.State.AcceptsCommits));
        if (node.Disk.WhyReadOnly is { } outage) body.WriteString("readOnlyBecause", outage);
        body.WriteNumber("stalledStores", statistics.Count(store => store.Commits.IsStalled));
        body.WriteEndObject();
    }

    private static void WriteRepair(Utf8JsonWriter body, NodeParts node)
    {
        body.WriteStartObject("repair");
        body.WriteBoolean("enabled", node.Context.Settings.Repair.IsEnabled);
        body.WriteNumber("oldestExchangeSeconds", Math.Round(node.Administration.Repairs.OldestSeconds, 1));
        body.WriteNumber("intervalSeconds", node.Context.Settings.Repair.Interval.TotalSeconds);
        body.WriteEndObject();
    }

    /// <summary>Points at equal distances, the latest last.</summary>
    private static void WriteHistory(Utf8JsonWriter body, LoadHistory history)
    {
        var points = history.Points;
        body.WriteStartObject("history");
        body.WriteNumber("intervalSeconds", LoadHistory.Interval.TotalSeconds);
        Write("readsPerSecond", point => point.Reads.PerSecond);
        Write("writesPerSecond", point => point.Writes.PerSecond);
        Write("p99Milliseconds", point => Math.Max(point.Reads.P99.TotalMilliseconds, point.Writes.P99.TotalMilliseconds));
        body.WriteEndObject();

        void Write(string name, Func<LoadPoint, double> figure)
        {
            body.WriteStartArray(name);
            foreach (var point in points) body.WriteNumberValue(Math.Round(figure(point), 1));
            body.WriteEndArray();
        }
    }

    private static void Write(Utf8JsonWriter body, string name, LoadFigures figures)
    {
        body.WriteStartObject(name);
        body.WriteNumber("perSecond", Math.Round(figures.PerSecond, 1));
        body.WriteNumber("p50Milliseconds", Math.Round(figures.P50.TotalMilliseconds, 3));
        body.WriteNumber("p99Milliseconds", Math.Round(figures.P99.TotalMilliseconds, 3));
        body.WriteNumber("p999Milliseconds", Math.Round(figures.P999.TotalMilliseconds, 3));
        body.WriteEndObject();
    }
}
