using System.Globalization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Compares salvaged writes with the cluster, and prints those that it has missed.</summary>
/// <param name="terminal">Receives the values as JSON lines, and the deletions as messages, because an import cannot apply them.</param>
/// <param name="connection">The cluster; null to print every write.</param>
/// <param name="timeout">The limit for each key.</param>
internal sealed class SalvageExport(Terminal terminal, KvClient? connection, TimeSpan timeout)
{
    private const int ConcurrentRequests = 32;

    private readonly RowWriter _writer = RowWriter.Create(terminal.Output, RecordFormat.Json, takeFirst: false);
    private long _omitted;

    private enum ClusterState
    {
        /// <summary>A replica has this write or a later one.</summary>
        Current,

        Older,

        /// <summary>The key never arrived, or it was deleted later and its tombstone was purged.</summary>
        Absent,
    }

    public bool IncludesAbsent { get; init; }

    public async Task RunAsync(IAsyncEnumerable<SalvagedWrite> salvaged, CancellationToken cancellationToken)
    {
        await foreach (var writes in salvaged.Chunk(ConcurrentRequests))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var states = await Task.WhenAll(writes.Select(write => CompareAsync(write, cancellationToken)));
            foreach (var (write, state) in writes.Zip(states)) Print(write, state);
        }

        _writer.Complete();
        terminal.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Values printed: {_writer.Rows:N0}."));
        if (_omitted == 0) return;
        terminal.Warn(
            string.Create(CultureInfo.InvariantCulture, $"Values omitted because the cluster lacks their keys: {_omitted:N0}."),
            "Each is a new key, or one that was deleted since. Add --absent to print them, and review them before an import.");
    }

    private static KvRow RowOf(SalvagedWrite write) => new(
        write.Key.ToArray(),
        [new KvVersion(write.Value?.ToArray(), Version: null, write.ContentType.Length > 0 ? write.ContentType : null, write.ExpiresAt)]);

    private void Print(SalvagedWrite write, ClusterState state)
    {
        switch (state)
        {
            case ClusterState.Current:
            case ClusterState.Absent when write.Value is null:
                break;
            case ClusterState.Absent when !IncludesAbsent:
                _omitted++;
                break;
            case ClusterState.Older when write.Value is null:
                terminal.Error.WriteLine($"Deletion to repeat: {KvJson.Display(write.Key.Span)}");
                break;
            default:
                _writer.Write(RowOf(write));
                break;
        }
    }

    private async Task<ClusterState> CompareAsync(SalvagedWrite write, CancellationToken cancellationToken)
    {
        if (connection is null) return ClusterState.Older;
        var response = await connection.TryEachServerAsync(KvRequest.Explain(write.Key.Span), timeout, cancellationToken);
        if (!response.IsSuccess) throw AdminQuery.Refusal(response);
        var replicas = AdminQuery.Read<ExplainResponse>(response).Replicas;
        var versions = replicas.SelectMany(replica => replica.Siblings ?? []).ToList();
        if (versions.Exists(version => version.WrittenAt >= write.WrittenAt)) return ClusterState.Current;
        if (replicas.FirstOrDefault(replica => replica is { Role: "owner", State: not ("held" or "nothing") }) is { } silent)
        {
            throw new CliException(
                ExitCode.Unavailable, $"Cannot compare {KvJson.Display(write.Key.Span)}, because {silent.Name} did not respond.",
                "Repeat the command when `akkakv status` shows no problems.");
        }

        return versions.Count > 0 ? ClusterState.Older : ClusterState.Absent;
    }
}
