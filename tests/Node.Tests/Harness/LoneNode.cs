using Akka.Actor;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The in-memory state of node n1 in a three-node ring, with a frozen clock and no actor system.</summary>
internal sealed class LoneNode : IDisposable
{
    public LoneNode(string hocon = "", bool hasRing = true, FaultInjectionFileSystem? files = null)
    {
        var settings = NodeSettings.FromHocon(
            """
            akkakv.node { name = n1, data-directory = "/data" }
            akkakv.lanes { heartbeat-interval = 10ms, silence-limit = 2s }
            """ + "\n" + hocon);
        Parts = NodeParts.Open(settings, files ?? new FaultInjectionFileSystem(), Time);
        Parts.Lifecycle.PublicPort = 4053;
        Path.Pipelines = [.. LoopHost.PipelinesOf(Parts, Path)];
        Document = Rings.Of(Parts.Context.Self, Second, Third);
        if (hasRing) Parts.Lifecycle.Use(Ring);
    }

    public static ReplicaId Second { get; } = new(0x2222);

    public static ReplicaId Third { get; } = new(0x3333);

    public FakeTimeProvider Time { get; } = new(DateTimeOffset.UnixEpoch.AddYears(56));

    public NodeParts Parts { get; }

    /// <summary>The actors that receive requests. A test sets the ones that it mocks.</summary>
    public RequestPath Path { get; } = new();

    public RingDocument Document { get; }

    public Ring Ring => new(Document);

    /// <summary>A key whose preference list starts with these owners.</summary>
    public byte[] KeyOf(params ReplicaId[] owners)
    {
        for (var number = 0; ; number++)
        {
            var key = BitConverter.GetBytes(number);
            if (Ring.OwnersOf(Token.Of(key)).Select(owner => owner.ReplicaId).Take(owners.Length).SequenceEqual(owners)) return key;
        }
    }

    /// <summary>The node's router, which sends requests along <see cref="Path"/>.</summary>
    public Props Router() => RequestRouterActor.Props(Parts.Context, Parts.Peers, Parts.Traffic, Path);

    public void Reaches(params ReplicaId[] replicas)
    {
        foreach (var replica in replicas) Parts.Peers.States[replica] = new PeerState(true, "");
    }

    public void Dispose() => Parts.Dispose();
}
