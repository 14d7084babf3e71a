using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Carries the frames of a source's real <see cref="FrameScan"/>. A lost message or a restart of the source ends the stream.</summary>
internal sealed class SimRowSource(SimNode node) : IRowSource
{
    /// <summary>The last row received in each move, for <see cref="PlantedBug.PullResumesAfterReceivedRow"/>.</summary>
    private readonly Dictionary<(ReplicaId, RepairRange, long?), ReadOnlyMemory<byte>> _received = [];

    public async IAsyncEnumerable<ReplicaRows> ReadAsync(ReplicaId source, RowStreamRequest request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (simulation, move) = (node.Simulation, (source, request.Partition, request.FenceEpoch));
        var isComparison = request is { WantsOnlyBallots: true, Until.IsEmpty: false };
        if (simulation.Bug == PlantedBug.PullResumesAfterReceivedRow && !isComparison && _received.TryGetValue(move, out var last))
            request = request with { After = last };
        if (!request.After.IsEmpty) simulation.Checker.Cover("pull resumed");
        node.Mover.Repair.UpdateTree();
        var other = simulation.NodeOf(source);
        var process = other.Mover.Repair;
        using var frames = FrameScan.CheckedFrames(process, process.Server.Purges, request, process.RefusalOf).GetEnumerator();
        while (true)
        {
            var reply = other == node
                ? Next()
                : await simulation.Network.CallAsync(node, other, "next frame", () => Task.FromResult(Next()));
            var frame = reply as ReplicaRows ?? throw new RefusalException((ReplicaRefusal)reply);
            if (!frame.Rows.IsEmpty && !isComparison) _received[move] = frame.Rows[^1].RowKey.ToArray();
            // The local listing is the last one of a comparison.
            if (isComparison && other == node && frame.IsEnd) simulation.Checker.Cover("ballots compared");
            yield return frame;
        }

        ReplicaReply Next()
        {
            try
            {
                return other.Mover.Repair == process && frames.MoveNext()
                    ? frames.Current
                    : new ReplicaRefusal(RefusalReason.Unreachable, "the connection was closed");
            }
            catch (RefusalException e)
            {
                return e.Refusal;
            }
        }
    }
}
