using System.Collections.Concurrent;
using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The address of a peer's lane port, and the hello of the session that the peer has accepted there.</summary>
internal sealed record LaneRoute(string Host, int Port, LaneHello Hello);

/// <summary>The open lane sessions between this node and its peers. Each lane writes its own entries; any thread may read.</summary>
/// <remarks>
/// A stream connection presents the random number of an open session, which only the two ends know. It thereby inherits every check of the
/// lane handshake, and ends when the session does.
/// </remarks>
internal sealed class LaneSessions
{
    /// <summary>The sessions that this node opened, unless they run over Akka.Remote.</summary>
    public ConcurrentDictionary<ReplicaId, LaneRoute> Outbound { get; } = new();

    /// <summary>The numbers of the sessions that this node accepted.</summary>
    public ConcurrentDictionary<ReplicaId, ulong> Inbound { get; } = new();

    /// <summary>
    /// Generates a session number, never 0. It must be unpredictable: without TLS, it is all that distinguishes a node from a client on the
    /// lane port.
    /// </summary>
    public static ulong NewSession() => Math.Max(1, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));

    /// <summary>True if a hello belongs to a session that this node accepted and that is still open.</summary>
    public bool IsAccepted(LaneHello hello) => Inbound.TryGetValue(hello.Replica, out var session) && session == hello.Session;
}
