using System.Collections;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Knows which members a backup need not read, because they had no rows of a partition after it began. Thread-safe.</summary>
/// <remarks>
/// <para>A backup needs only the writes that were acknowledged before it began, and their copies move only to owners. A member that has
/// reported no rows of a partition therefore gets none that matter until the partition's owners change. That remains true if the member
/// goes down afterward.</para>
/// <para>Each member is asked once for all partitions, and again only if the owners of a requested partition have changed.</para>
/// </remarks>
/// <param name="source">The cluster.</param>
internal sealed class StraySurvey(IExportSource source)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, Report> _reports = [];
    private readonly Dictionary<ReplicaId, Task> _requests = [];

    /// <summary>Returns the members that may hold an earlier write of a partition, including those that have not reported.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="members">Members that are neither old nor new owners of the partition.</param>
    /// <param name="cancellation">Stops the wait.</param>
    public async Task<List<ReplicaId>> FindHoldersAsync(Ring ring, int partition, List<ReplicaId> members, CancellationToken cancellation)
    {
        List<Task> requests;
        lock (_gate)
        {
            requests = [.. members.Where(member => ReportOn(member, ring, partition) is null && source.IsReachable(member))
                .Select(member => RequestTo(member, ring))];
        }

        await Task.WhenAll(requests).WaitAsync(cancellation).ConfigureAwait(false);
        lock (_gate) return members.FindAll(member => ReportOn(member, ring, partition)?.HasRows[partition] != false);
    }

    private Report? ReportOn(ReplicaId member, Ring ring, int partition) =>
        _reports.GetValueOrDefault(member) is { } report && report.Covers(ring, partition) ? report : null;

    /// <summary>Concurrent ranges share one request.</summary>
    private Task RequestTo(ReplicaId member, Ring ring)
    {
        if (_requests.GetValueOrDefault(member) is { IsCompleted: false } running) return running;
        var request = AskAsync(member, ring);
        _requests[member] = request;
        return request;
    }

    private async Task AskAsync(ReplicaId member, Ring ring)
    {
        var reply = await source.AskAsync(member, PartitionSurvey.RequestFor(ring), ring.Epoch, CancellationToken.None)
            .ConfigureAwait(false);
        if (reply is not ReplicaRows found) return;
        lock (_gate)
        {
            var hasRows = new BitArray(ring.Document.Partitions.Length);
            foreach (var partition in found.Rows.Select(row => ring.PartitionOf(RowKey.TokenOf(row.RowKey.Span))))
            {
                // Rows that have arrived since an earlier report are from later writes.
                hasRows[partition] = ReportOn(member, ring, partition)?.HasRows[partition] != false;
            }

            _reports[member] = new Report(ring.Epoch, hasRows);
        }
    }

    /// <summary>The partitions of which a member had rows under one ring.</summary>
    private sealed record Report(long Epoch, BitArray HasRows)
    {
        public bool Covers(Ring ring, int partition) =>
            HasRows.Length == ring.Document.Partitions.Length && Epoch <= ring.Epoch && ring.PartitionAt(partition).ChangedInEpoch <= Epoch;
    }
}
