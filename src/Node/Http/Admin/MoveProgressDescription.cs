using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Combines the ring and the members' reports into the progress of the partition moves across the cluster.</summary>
internal static class MoveProgressDescription
{
    /// <summary>Gathers the members' reports and describes the progress.</summary>
    public static async Task<MoveProgressInfo> GatherAsync(NodeParts node, Ring ring)
    {
        var reports = new Dictionary<ReplicaId, MovingInfo>();
        foreach (var (member, report) in await node.Reports.GatherAsync(ring, withHistory: false).ConfigureAwait(false))
        {
            if (MovesIn(report) is { } moves) reports[member] = moves;
        }

        // The gathered reports may be a second old.
        reports[node.Context.Self] = SelfReport.Moves(node, ring);
        return Of(ring.Document, reports);
    }

    /// <summary>Describes the progress. The ring determines what is left for a member that has no report.</summary>
    public static MoveProgressInfo Of(RingDocument ring, IReadOnlyDictionary<ReplicaId, MovingInfo> reports)
    {
        var pending = ring.Partitions.Where(partition => partition.Phase == MovePhase.Pending)
            .SelectMany(partition => RingMoves.PullersOf(ring, partition)).CountBy(index => index).ToDictionary();
        var partitionBytes = (long)(reports.Values.Select(report => report.PartitionBytes).Where(bytes => bytes > 0).Average() ?? 0);
        // A member that is down holds up the moves even if it has nothing left to receive.
        var isBusy = pending.Count > 0 || reports.Values.Any(report => report.ToHandOff > 0);
        List<MemberMovesInfo> members =
        [
            .. ring.Members
                .Select((member, index) => member.IsPresent
                    ? Describe(ring, member, pending.GetValueOrDefault(index), reports.GetValueOrDefault(member.ReplicaId), partitionBytes)
                    : null)
                .OfType<MemberMovesInfo>()
                .Where(member => member.PartitionsDone + member.PartitionsLeft + member.ToHandOff > 0
                    || (isBusy && member.Error is not null)),
        ];
        var isStalled = members.Exists(member => member is { SecondsLeft: null } or { ToHandOff: > 0, Error: not null });
        return new MoveProgressInfo
        {
            IsFinished = !RingMoves.AreUnfinished(ring) && !AwaitsHandoff(ring, reports),
            PartitionsDone = members.Sum(member => member.PartitionsDone),
            PartitionsLeft = members.Sum(member => member.PartitionsLeft),
            BytesDone = members.Sum(member => member.BytesDone),
            BytesLeft = members.Sum(member => member.BytesLeft),
            BytesPerSecond = members.Sum(member => member.BytesPerSecond),
            SecondsLeft = isStalled ? null : members.Max(member => member.SecondsLeft) ?? 0,
            ToHandOff = members.Sum(member => member.ToHandOff),
            Members = members,
        };
    }

    /// <summary>While a member is down, fallbacks keep copies for it that have nothing to do with the moves.</summary>
    private static bool AwaitsHandoff(RingDocument ring, IReadOnlyDictionary<ReplicaId, MovingInfo> reports)
    {
        var members = ring.Members.Where(member => member.IsPresent).Select(member => reports.GetValueOrDefault(member.ReplicaId)).ToList();
        return !members.Contains(null) && members.Exists(report => report!.ToHandOff > 0 || report.CleanEpoch < ring.Epoch);
    }

    private static MemberMovesInfo Describe(
        RingDocument ring, RingMember member, int pending, MovingInfo? report, long estimatedPartitionBytes)
    {
        // A received partition stays pending until the next ring, and a report may predate the current one.
        var left = report is { Arriving: > 0 } ? Math.Min(pending, report.Arriving - report.Pulled) : pending;
        var (done, doneBytes, partialBytes) = (report?.CompletedPartitions ?? 0, report?.CompletedBytes ?? 0, report?.PartialBytes ?? 0);
        var partitionBytes = done > 0 && doneBytes > 0 ? doneBytes / done : estimatedPartitionBytes;
        var bytesLeft = Math.Max(0, (left * partitionBytes) - partialBytes);
        var rate = left > 0 ? report?.BytesPerSecond ?? 0 : 0;
        return new MemberMovesInfo
        {
            Name = member.Name,
            DataCenter = DataCenterLabel.Of(ring, member),
            PartitionsDone = done,
            PartitionsLeft = left,
            BytesDone = doneBytes + partialBytes,
            BytesLeft = bytesLeft,
            BytesPerSecond = rate,
            SecondsLeft = left == 0 ? 0 : rate > 0 && report?.Paused == false ? Math.Ceiling((double)bytesLeft / rate) : null,
            ToHandOff = report?.ToHandOff ?? 0,
            Paused = report?.Paused ?? false,
            Error = report is null ? "the node did not report its progress" : report.Error,
        };
    }

    private static MovingInfo? MovesIn(JsonElement report)
    {
        try
        {
            return report.TryGetProperty("moving", out var moves)
                ? ApiJson.Deserialize<MovingInfo>(Encoding.UTF8.GetBytes(moves.GetRawText()))
                : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
