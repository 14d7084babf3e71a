using System.Diagnostics.Metrics;

namespace AkkaKv.Node;

/// <summary>
/// Measures replica response times for one coordinator, without allocating. It samples one in 16 requests, because reading the clock for
/// every request is too expensive.
/// </summary>
/// <param name="durations">The histogram for the durations.</param>
/// <param name="time">The monotonic clock.</param>
internal sealed class ReplicaTimer(Histogram<double> durations, TimeProvider time)
{
    private const int OneIn = 16;

    /// <summary>The number of samples that can be in flight. If a newer request reuses a slot, the older sample is dropped.</summary>
    private const int Slots = 1024;

    private static readonly KeyValuePair<string, object?> Own = new("replica", "own");
    private static readonly KeyValuePair<string, object?> Peer = new("replica", "peer");

    private readonly (ulong Number, long StartedAt, bool IsOwn)[] _samples = new (ulong, long, bool)[Slots];

    /// <summary>Records that the coordinator sent a request to a replica.</summary>
    public void Begin(ulong number, bool isOwn)
    {
        if (number % OneIn == 0 && durations.Enabled) _samples[SlotOf(number)] = (number, time.GetTimestamp(), isOwn);
    }

    /// <summary>Records a replica response. A request may receive more than one.</summary>
    public void End(ulong number)
    {
        if (number % OneIn != 0) return;
        ref var sample = ref _samples[SlotOf(number)];
        if (sample.Number != number) return;
        durations.Record(time.GetElapsedTime(sample.StartedAt).TotalSeconds, sample.IsOwn ? Own : Peer);
    }

    private static int SlotOf(ulong number) => (int)(number / OneIn % Slots);
}
