using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Divides the duration of a request among the delays that overlapped it. Pure.</summary>
internal static class SlowCauses
{
    /// <summary>Gives each moment to its most specific cause, so that the parts add up to the whole.</summary>
    /// <param name="from">When the request started, in Unix milliseconds.</param>
    /// <param name="until">When it ended.</param>
    /// <param name="delays">The delays of its keys, and of the disks of their replicas.</param>
    /// <param name="nameOf">Names a replica.</param>
    public static List<SlowCauseInfo> Of(long from, long until, IReadOnlyList<Delay> delays, Func<ReplicaId, string> nameOf)
    {
        var bounds = delays.SelectMany(delay => new[] { delay.From, delay.Until })
            .Where(time => time > from && time < until).Append(from).Append(until).Distinct().Order().ToList();
        var totals = new Dictionary<(DelayKind? Kind, ulong Replica), long>();
        foreach (var (start, end) in bounds.Zip(bounds.Skip(1)))
        {
            var cause = CauseAmong([.. delays.Where(delay => delay.From <= start && delay.Until >= end)]);
            totals[cause] = totals.GetValueOrDefault(cause) + (end - start);
        }

        return [.. totals.Select(total => Describe(total.Key.Kind, total.Key.Replica, total.Value))];

        SlowCauseInfo Describe(DelayKind? kind, ulong replica, long milliseconds) => new()
        {
            Kind = kind?.ToString().ToLowerInvariant() ?? "queue",
            Node = replica == 0 ? null : nameOf(new ReplicaId(replica)),
            Milliseconds = milliseconds,
        };
    }

    /// <summary>Of several replicas, the last to respond is the cause. A disk counts only while the request waits for its node.</summary>
    private static (DelayKind? Kind, ulong Replica) CauseAmong(List<Delay> concurrent)
    {
        var waits = concurrent.FindAll(delay => delay.Kind != DelayKind.Disk);
        if (waits.Count == 0) return (null, 0);
        var wait = waits.MaxBy(delay => (delay.Kind, delay.Until));
        var isOnDisk = wait.Kind == DelayKind.Replica
            && concurrent.Exists(delay => delay.Kind == DelayKind.Disk && delay.Replica == wait.Replica);
        return (isOnDisk ? DelayKind.Disk : wait.Kind, wait.Replica);
    }
}
