using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends a <see cref="CompactionQuery"/> to one member. Returns null on timeout.</summary>
internal delegate Task<NodeReport?> QueryMemberCompaction(RingMember member, CompactionQuery query);

/// <summary>Starts a forced purge and compaction on all members, and gathers their progress. Thread-safe.</summary>
/// <remarks>
/// There is no coordinator: each member runs its own part, so any node can report progress, and the run survives the node that started it.
/// Runs are numbered, and a member starts a run only if its number is higher than that of the previous one.
/// </remarks>
internal sealed class ClusterCompaction(NodeContext node, PeerTable peers, QueryMemberCompaction ask)
{
    /// <summary>Starts a run, unless one is in progress. Returns the progress in either case.</summary>
    public async Task<CompactionResponse> StartAsync(Ring ring)
    {
        var current = await GatherAsync(ring).ConfigureAwait(false);
        return current.IsRunning ? current : await QueryAllAsync(ring, current.Members.Max(member => member.Run) + 1).ConfigureAwait(false);
    }

    /// <summary>Returns the progress of every member.</summary>
    public Task<CompactionResponse> GatherAsync(Ring ring) => QueryAllAsync(ring, run: 0);

    /// <summary>Returns a member's progress, after starting the given run there if it is new.</summary>
    public async Task<MemberCompactionInfo> QueryAsync(RingMember member, long run)
    {
        var unreachable = new MemberCompactionInfo { Name = member.Name, State = MemberCompactionInfo.Unreachable };
        if (member.ReplicaId != node.Self && !peers.IsReachable(member.ReplicaId)) return unreachable;
        if (await ask(member, new CompactionQuery(run)).ConfigureAwait(false) is not { } report) return unreachable;
        try
        {
            return ApiJson.Deserialize<MemberCompactionInfo>(report.Json) with { Name = member.Name };
        }
        catch (FormatException e)
        {
            return unreachable with { State = MemberCompactionInfo.Failed, Error = $"its progress report is invalid: {e.Message}" };
        }
    }

    private async Task<CompactionResponse> QueryAllAsync(Ring ring, long run)
    {
        var members = await Task.WhenAll(ring.Members.Select(async member =>
        {
            var progress = await QueryAsync(member, run).ConfigureAwait(false);
            return progress with { DataCenter = DataCenterLabel.Of(ring.Document, member) };
        })).ConfigureAwait(false);
        return new CompactionResponse { IsRunning = members.Any(member => member.IsRunning), Members = members };
    }
}
