using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A port that records replica requests, so that the test controls the content and order of the responses.</summary>
internal sealed class ScriptedPort : ICoordinatorPort
{
    private readonly Dictionary<ulong, ClientReply> _replies = [];
    private readonly EventQueue _events = new();

    /// <summary>The requests that the test has not taken yet, in order.</summary>
    public List<(ReplicaId Replica, ulong Number, ReplicaRequest Request)> Asks { get; } = [];

    /// <summary>A coordinator that considers every node reachable.</summary>
    public Coordinator Coordinator(ReplicaId self, Ring? ring) => Host(self, ring).CreateCoordinator(this);

    /// <summary>A node with this port's clock.</summary>
    public ScriptedHost Host(ReplicaId self, Ring? ring)
    {
        var settings = ScriptedHost.ProductionDelays with { RequestLimit = 10, HedgeAfterMilliseconds = 20 };
        return new ScriptedHost(self, new NodeClock(_events)) { Settings = settings, Ring = ring };
    }

    public void Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch) => Asks.Add((replica, number, request));

    public bool TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return false;
    }

    public void Reply(ulong ticket, ClientReply reply) => _replies.Add(ticket, DeferredReply.Expand(reply));

    public ClientReply? ReplyTo(ulong ticket) => _replies.GetValueOrDefault(ticket);

    /// <summary>Takes the request sent to a replica.</summary>
    public (ulong Number, T Request) Take<T>(ReplicaId replica)
        where T : ReplicaRequest
    {
        var place = Asks.FindIndex(ask => ask.Replica == replica && ask.Request is T);
        Assert.True(place >= 0, $"{replica} was not asked for {typeof(T).Name}.");
        var (_, number, request) = Asks[place];
        Asks.RemoveAt(place);
        return (number, (T)request);
    }

    /// <summary>Advances the clock.</summary>
    public void Wait(long milliseconds)
    {
        _events.After(milliseconds * 1_000, () => { });
        _events.Step();
    }
}
