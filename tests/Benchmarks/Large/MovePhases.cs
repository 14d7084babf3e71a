using System.Diagnostics;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>
/// The phases that move partitions. Moved bytes are the keys and values in the moved partitions, so they do not depend on how a build
/// stores or transfers them.
/// </summary>
internal sealed class MovePhases(LargeCluster cluster, LargeOptions options, FigureLog log)
{
    private const long CopyLimitBytes = 1_000_000_000;

    /// <summary>The node that receives the administrative requests. It is never restarted.</summary>
    private NodeSlot Admin => cluster.Servers.Nodes[0];

    /// <summary>Joins a fourth node to the idle cluster.</summary>
    public async Task JoinAsync()
    {
        await cluster.SettleAsync();
        var copyRate = CopyTables();
        log.Rate("plain synced copy", copyRate / 1e6, "MB/s");

        cluster.Client.IsStrict = true;
        var receiver = await cluster.StartWaitingNodeAsync();
        var plan = await cluster.Api.PostAsync(Admin, $"cluster/plan:join?node={receiver.Name}");
        var estimate = plan.GetProperty("seconds").GetDouble();
        log.Cost("join: plan's estimate", estimate, "s");
        log.Cost("join: plan's size", plan.GetProperty("bytes").GetDouble() / 1e6, "MB");

        var before = WrittenBytes();
        var cpuSeconds = cluster.Servers.CpuSeconds;
        var move = await CommitAsync(plan, options.LimitOf(LargePhase.Join));
        Record("join", move, copyRate);
        log.Cost("join: time over the plan's estimate", move.Seconds / move.Progress / estimate, "x", move.IsPartial);
        log.Cost("join: server CPU", cluster.Servers.CpuSeconds - cpuSeconds, "s", move.IsPartial);
        await FinishAsync("join", move, receiver, before);
    }

    /// <summary>Deletes the data directory of the node with the most partitions, and starts the node again.</summary>
    public async Task RebuildAsync()
    {
        await cluster.SettleAsync();
        var copyRate = CopyTables();
        var plan = await cluster.Api.GetAsync(Admin, "cluster/plan");
        var node = cluster.Servers.Nodes.Skip(1).OrderBy(node => PartitionsOf(plan, node)).Last();
        var lostReplica = (await cluster.Api.GetAsync(node, "cluster/disks")).GetProperty("replicaId").GetString();
        await cluster.Servers.StopAsync(node);
        Directory.Delete(node.DataDirectory, recursive: true);

        log.Progress($"rebuilding {node.Name}");
        var clock = Stopwatch.StartNew();
        cluster.Servers.Start(node);
        var before = WrittenBytes();
        var epoch = 0L;
        await cluster.RequireAsync($"replace the lost replica of {node.Name}", IsReplacedAsync);
        log.Cost("rebuild: from start until the ring changes", clock.Elapsed.TotalSeconds, "s");

        var move = await AwaitMoveAsync(epoch, PartitionsOf(plan, node), options.LimitOf(LargePhase.Rebuild));
        Record("rebuild", move, copyRate);
        if (move.IsPartial)
            log.Note("The rebuild was still running when the next phase began.");
        else
            await FinishAsync("rebuild", move, node, before);

        async Task<bool> IsReplacedAsync()
        {
            var ring = await cluster.Api.GetAsync(Admin, "cluster/ring?form=short");
            epoch = ring.GetProperty("ringEpoch").GetInt64();
            return ring.GetProperty("members").EnumerateArray().Any(member =>
                member.GetProperty("name").GetString() == node.Name && member.GetProperty("replicaId").GetString() != lostReplica);
        }
    }

    private async Task<Move> CommitAsync(JsonElement plan, TimeSpan limit)
    {
        var clock = Stopwatch.StartNew();
        var epoch = (await cluster.Api.PostAsync(Admin, "cluster/commit")).GetProperty("ringEpoch").GetInt64();
        var move = await AwaitMoveAsync(epoch, plan.GetProperty("moves").GetInt32(), limit);
        return move with { Seconds = clock.Elapsed.TotalSeconds };
    }

    /// <summary>Waits until the new owners have the data of all the partitions that began to move in this epoch.</summary>
    private async Task<Move> AwaitMoveAsync(long epoch, int partitions, TimeSpan limit)
    {
        var clock = Stopwatch.StartNew();
        var (pending, total) = (partitions, 1);
        await cluster.PollAsync(
            async () =>
            {
                var moves = await MovesAsync();
                total = moves.GetProperty("partitions").GetInt32();
                if (moves.GetProperty("ringEpoch").GetInt64() >= epoch)
                    pending = moves.GetProperty("pending").GetInt32();
                return pending == 0;
            },
            limit);
        var done = Math.Max(0, partitions - pending);
        return new Move(clock.Elapsed.TotalSeconds, cluster.LiveBytes * done / total, (double)done / partitions, pending > 0);
    }

    private void Record(string phase, Move move, double copyRate)
    {
        log.Rate(phase, move.Bytes / 1e6 / move.Seconds, "MB/s", move.IsPartial);
        log.Cost($"{phase}: time", move.Seconds, "s", move.IsPartial);
        log.Rate($"{phase}: moved", move.Bytes / 1e6, "MB", move.IsPartial);
        log.Rate($"{phase}: rate relative to a plain synced copy", 100 * move.Bytes / move.Seconds / copyRate, "%", move.IsPartial);
    }

    /// <summary>Cancels a partial move, waits until the previous owners have dropped their data, and verifies the rows.</summary>
    private async Task FinishAsync(string phase, Move move, NodeSlot receiver, Dictionary<NodeSlot, long> writtenBefore)
    {
        var clock = Stopwatch.StartNew();
        if (move.IsPartial)
        {
            log.Note($"The {phase} reached its time limit, and the remaining partition moves were canceled.");
            await cluster.Api.PostAsync(Admin, "cluster/moves:cancel");
        }

        var isDone = await cluster.PollAsync(IsDoneAsync, options.LimitOf(LargePhase.Settle));
        var doneSeconds = clock.Elapsed.TotalSeconds;
        var (settleSeconds, isUnsettled) = await cluster.SettleAsync(includesDeferred: phase == "join");
        var isPartial = move.IsPartial || !isDone || isUnsettled;
        log.Cost($"{phase}: cleanup and compaction afterward", doneSeconds + settleSeconds, "s", isPartial);
        var written = WrittenBytes().ToDictionary(node => node.Key, node => (double)node.Value - writtenBefore[node.Key]);
        foreach (var (node, bytes) in written)
            log.Cost($"{phase}: written by {(node == receiver ? "the receiver" : node.Name)}", bytes / 1e6, "MB", isPartial);
        log.Cost($"{phase}: written by all nodes over moved bytes", written.Values.Sum() / move.Bytes, "x", isPartial);
        log.Cost($"{phase}: receiver's tables", LargeCluster.FileBytes(receiver, "*.sst") / 1e6, "MB", isPartial);
        log.Cost($"{phase}: receiver's peak resident memory", cluster.Servers.ProcessOf(receiver).PeakMemoryBytes / 1e6, "MB");
        await cluster.VerifyAsync(phase, isSettled: isDone && !isUnsettled);
    }

    private async Task<bool> IsDoneAsync()
    {
        foreach (var node in cluster.Servers.Nodes)
        {
            var moves = await cluster.Api.TryGetAsync(node, "cluster/moves");
            if (moves?.GetProperty("state").GetString()?.StartsWith("done", StringComparison.Ordinal) != true)
                return false;
        }

        return true;
    }

    private Task<JsonElement> MovesAsync() => cluster.Api.GetAsync(Admin, "cluster/moves");

    private Dictionary<NodeSlot, long> WrittenBytes() =>
        cluster.Servers.Nodes.ToDictionary(node => node, node => cluster.Servers.ProcessOf(node).WrittenBytes);

    private static int PartitionsOf(JsonElement plan, NodeSlot node) => plan.GetProperty("members").EnumerateArray()
        .Where(member => member.GetProperty("name").GetString() == node.Name).Sum(member => member.GetProperty("before").GetInt32());

    /// <summary>Copies a node's tables, syncing each copy. Returns the bytes per second, or NaN if there are no tables.</summary>
    private double CopyTables()
    {
        var folder = Directory.CreateDirectory(Path.Combine(Admin.Folder, "copy"));
        var clock = Stopwatch.StartNew();
        var copied = 0L;
        foreach (var path in LargeCluster.Files(Admin, "*.sst").TakeWhile(_ => copied < CopyLimitBytes))
        {
            try
            {
                using var source = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                using var target = File.Create(Path.Combine(folder.FullName, Path.GetRandomFileName()));
                source.CopyTo(target, 1 << 20);
                target.Flush(flushToDisk: true);
                copied += target.Length;
            }
            catch (IOException)
            {
                // A compaction has deleted this table or is still writing it.
            }
        }

        var rate = copied == 0 ? double.NaN : copied / clock.Elapsed.TotalSeconds;
        folder.Delete(recursive: true);
        return rate;
    }

    /// <param name="Seconds">The time until the new owners had the data, or until the time limit.</param>
    /// <param name="Bytes">The size of the keys and values in the partitions that were moved.</param>
    /// <param name="Progress">The fraction of the partitions that were moved.</param>
    /// <param name="IsPartial">Whether the time limit was reached.</param>
    private sealed record Move(double Seconds, double Bytes, double Progress, bool IsPartial);
}
