using System.Net;
using System.Runtime.InteropServices;

namespace AkkaKv.Node;

/// <summary>Admits one event per interval for each combination of caller, address and topic. Thread-safe.</summary>
/// <remarks>Memory is bounded by forgetting all clients when there are too many, which only admits their next events early.</remarks>
internal sealed class ClientSampler(TimeSpan interval)
{
    public const int ClientLimit = 4_096;

    private readonly Lock _gate = new();
    private readonly Dictionary<(Caller Caller, IPAddress? Source, string Topic), (long DueAt, long Skipped)> _clients = [];

    /// <summary>Returns the number of this client's events that were skipped since its last one, or null if this one is skipped.</summary>
    public long? Admit(Caller caller, IPAddress? source, long nowMilliseconds, string topic = "")
    {
        var key = (caller.Shared, source, topic);
        lock (_gate)
        {
            if (_clients.Count == ClientLimit && !_clients.ContainsKey(key)) _clients.Clear();
            ref var client = ref CollectionsMarshal.GetValueRefOrAddDefault(_clients, key, out var isKnown);
            if (isKnown && nowMilliseconds < client.DueAt)
            {
                client.Skipped++;
                return null;
            }

            var skipped = client.Skipped;
            client = (nowMilliseconds + (long)interval.TotalMilliseconds, 0);
            return skipped;
        }
    }
}
