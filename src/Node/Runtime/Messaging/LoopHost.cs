using System.Buffers.Binary;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tells a router that a peer has left a coordinator's request unanswered.</summary>
internal sealed record PeerQuiet(ReplicaId Peer) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>Returns the result of a read to the coordinator that sent it through the router.</summary>
internal sealed record RoutedRead(ClientReply Reply, Action<ClientReply> Then) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>Connects the <see cref="RequestPipeline"/> of one event loop to its node.</summary>
internal sealed class LoopHost(
    int loop, NodeContext node, NodeDisk disk, PeerTable peers, Traffic traffic, NodeLifecycle life, RequestPath path) : IRequestHost
{
    /// <summary>Owned by the loop's coordinator.</summary>
    private Task _adoption = Task.CompletedTask;

    public IPeerView Peers => peers;

    public PeerRanking Ranking => peers.RankingOf(loop);

    public TimeProvider Time => node.Time;

    public ClockMonitor Clocks => node.Clocks;

    public NodeMeters Meters => node.Meters;

    public Admission Admission => traffic.Admission;

    public PartitionPromises PartitionPromises => path.PartitionPromises;

    public Random Random => Random.Shared;

    public TimeSpan BusyTime => traffic.Loops[loop].BusyTime;

    public string? WhyReadOnly => disk.WhyReadOnly is { } outage ? $"On {node.Settings.Name}, {outage}." : null;

    /// <summary>Creates the pipeline of each of a node's loops.</summary>
    public static IEnumerable<RequestPipeline> PipelinesOf(NodeParts parts, RequestPath path)
    {
        var loops = parts.Traffic.LoopCount;
        var settings = RequestSettings.Of(parts.Context.Settings, parts.Disk.Memory, loops);
        for (var loop = 0; loop < loops; loop++)
        {
            var host = new LoopHost(loop, parts.Context, parts.Disk, parts.Peers, parts.Traffic, parts.Lifecycle, path);
            yield return new RequestPipeline(settings, host);
        }
    }

    public NotReady? WhyNotReady(Ring? ring)
    {
        if (ring is null) return new NotReady($"it is waiting for {life.WaitingFor}");
        return life.Phase == NodePhase.Stopping ? new NotReady("it is stopping") : null;
    }

    public ulong NewProposerId() => BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;

    public WriteIdSource NewWriteIds() => new();

    public bool IsOnThisLoop(Token token) => traffic.LoopOf(token) == loop;

    public int? EstimateBytes(RowId row) => path.ReplicaOnThisLoop(row.Token)?.EstimateBytes(row);

    public PurgeState PurgeOf(Token token) => disk.Directory.Purges.Current.ValueOf(token);

    /// <summary>Adopts one number at a time. A later rejection reports a skipped number again.</summary>
    public void AdoptPurge(Token token, ulong number)
    {
        if (_adoption.IsCompleted && disk.Directory.Purges.ShouldAdopt(token, number)) _adoption = AdoptAsync(token, number);
    }

    public void ReportQuietPeer(ReplicaId peer) => path.Routers.OnLoop(loop).Tell(new PeerQuiet(peer), ActorRefs.NoSender);

    public void RecoverIntent(ReadOnlyMemory<byte> key, AttemptId attempt) => path.Transactions.Recover(key, attempt);

    public void ReadThroughRouter(Get read, Action<ClientReply> then) => path.Transactions.Read(read, OnCoordinator(then));

    public void PresentCollection(ScanRow head, TimeSpan timeout, Action<ClientReply> then) =>
        path.Transactions.Present(head, timeout, OnCoordinator(then));

    private Task AdoptAsync(Token token, ulong number) =>
        disk.Metadata.RunAsync(() => disk.Directory.Purges.AdoptIfPossible(token, number));

    private Action<ClientReply> OnCoordinator(Action<ClientReply> then) =>
        reply => path.Coordinators[loop].Tell(new RoutedRead(reply, then), ActorRefs.NoSender);
}
