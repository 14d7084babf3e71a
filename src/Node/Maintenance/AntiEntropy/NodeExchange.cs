using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Runs the exchanges that this node initiates, one at a time per peer, and records their results.
/// </summary>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="log">Records the results for operators.</param>
/// <param name="local">The local side of each exchange.</param>
/// <param name="send">Sends requests to peers.</param>
/// <param name="rateLimiter">Limits the network traffic of all exchanges together.</param>
internal sealed class NodeExchange(
    NodeContext node, NodeDisk disk, RepairLog log, ILocalSide local, SendToReplica send, IRateLimiter rateLimiter)
    : IPartitionExchange
{
    /// <summary>
    /// Allows one exchange per peer at a time. Never disposed: a semaphore holds no system resources unless its wait handle is used.
    /// </summary>
    private readonly ConcurrentDictionary<ReplicaId, SemaphoreSlim> _peerGates = new();

    /// <inheritdoc/>
    public Task<ExchangeReport> CompareAsync(int partition, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation = default) =>
        CompareAsync(partition, node.Ring?.Document.Partitions.Length ?? 0, peer, mode, cancellation);

    /// <inheritdoc/>
    public async Task<ExchangeReport> CompareAsync(
        int partition, int partitions, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation)
    {
        if (node.Ring is not { } ring) return Failed(RefusalReason.StaleRing, "this node has no ring yet");
        if (ring.Document.Partitions.Length != partitions)
            return Failed(RefusalReason.StaleRing, $"the partition count has changed to {ring.Document.Partitions.Length}");
        ArgumentOutOfRangeException.ThrowIfNegative(partition);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(partition, partitions);
        var range = RangeOf(node, ring, partition);

        ExchangeReport report;
        var gate = _peerGates.GetOrAdd(peer, _ => new SemaphoreSlim(1));
        try
        {
            await gate.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return Failed(RefusalReason.Expired, "the exchange was canceled before it started");
        }

        try
        {
            var remote = new PeerSide(peer, send, number => disk.Directory.Purges.Adopt(ring.RangeOf(partition), number));
            report = await PartitionExchange.RunAsync(local, remote, rateLimiter, range, mode, cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            report = Failed(RefusalReason.Expired, "the exchange was canceled");
        }
        finally
        {
            gate.Release();
        }

        Record(partition, peer, node.Ring?.Document.Partitions.Length == partitions ? mode : ExchangeMode.Give, report, ring.Epoch);
        return report;
    }

    /// <summary>The Merkle tree leaves that cover a partition.</summary>
    public static RepairRange RangeOf(NodeContext node, Ring ring, int partition) =>
        new LeafShape(node.Settings.Repair.LeafBits).RepairRangeOf(partition, ring.Document.Partitions.Length);

    private static ExchangeReport Failed(RefusalReason reason, string detail) =>
        new() { Outcome = ExchangeOutcome.Failed, Refusal = reason, Detail = detail };

    private void Record(int partition, ReplicaId peer, ExchangeMode mode, ExchangeReport report, long ringEpoch)
    {
        // Only an exchange in both directions shows that the two nodes hold the same records.
        if (mode == ExchangeMode.Both) log.Add(partition, peer, report, ringEpoch);
        var meters = node.Meters;
        meters.Exchanges.Add(1, new KeyValuePair<string, object?>("outcome", report.Outcome.ToString().ToLowerInvariant()));
        meters.Differences.Add(report.Differences);
        meters.RepairedRecords.Add(report.RecordsSent, Sent);
        meters.RepairedRecords.Add(report.RecordsReceived, Received);
        meters.RepairBytes.Add(report.BytesSent, Sent);
        meters.RepairBytes.Add(report.BytesReceived, Received);
    }

    private static KeyValuePair<string, object?> Sent => new("direction", "sent");

    private static KeyValuePair<string, object?> Received => new("direction", "received");

    /// <summary>
    /// The peer's side of an exchange. If the peer rejects this node's purge number as stale, this node adopts the peer's number so that
    /// the next exchange succeeds.
    /// </summary>
    /// <param name="peer">The peer.</param>
    /// <param name="send">Sends requests to the peer.</param>
    /// <param name="adopt">Persists the peer's purge number locally.</param>
    internal sealed class PeerSide(ReplicaId peer, SendToReplica send, Action<ulong> adopt) : IRepairSide
    {
        public async Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation)
        {
            var reply = await send(peer, request, cancellation).ConfigureAwait(false);
            if (reply is not ReplicaRefusal { Reason: RefusalReason.StalePurge } refusal) return reply;
            try
            {
                adopt(refusal.PurgeNumber);
            }
            catch (IOException e)
            {
                return new ReplicaRefusal(RefusalReason.ReadOnly, e.Message);
            }

            return refusal;
        }
    }
}
