using System.Globalization;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Compares salvaged records with the cluster, and prints those with writes that it has missed.</summary>
/// <remarks>A key's siblings stay in one row, because the version vector of one can cover the others.</remarks>
/// <param name="terminal">Receives the records as JSON lines.</param>
/// <param name="connection">The cluster; null to print every record.</param>
/// <param name="timeout">The limit for each key.</param>
internal sealed class SalvageExport(Terminal terminal, KvClient? connection, TimeSpan timeout)
{
    private const int ConcurrentRequests = 32;

    private readonly RowWriter _writer = RowWriter.Create(terminal.Output, RecordFormat.Json, takeFirst: false);
    private long _omittedValues;
    private long _omittedDeletions;

    public bool IncludesAbsent { get; init; }

    public bool IncludesDeletions { get; init; }

    public async Task RunAsync(IAsyncEnumerable<SalvagedWrite> salvaged, CancellationToken cancellationToken)
    {
        await foreach (var rows in RowsOf(salvaged).Chunk(ConcurrentRequests))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var states = await Task.WhenAll(rows.Select(row => CompareAsync(row, cancellationToken)));
            foreach (var (row, state) in rows.Zip(states)) Print(row, state);
        }

        _writer.Complete();
        terminal.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"Values printed: {_writer.Rows:N0}."));
        WarnOfOmitted(_omittedDeletions, "Deletions omitted", "Add --deletions to print them. An import then keeps concurrent writes.");
        WarnOfOmitted(
            _omittedValues, "Values omitted because the cluster lacks their keys or their history",
            "Each is a new key, or one that was deleted since. Add --absent to print them, and review them before an import.");
    }

    /// <summary>One row for each key. The writes of a key are consecutive.</summary>
    private static async IAsyncEnumerable<KvRow> RowsOf(IAsyncEnumerable<SalvagedWrite> salvaged)
    {
        byte[] key = [];
        await foreach (var write in salvaged)
        {
            if (write.Key.Span.SequenceEqual(key) || ReservedKeys.IsInternal(write.Key.Span)) continue;
            key = write.Key.ToArray();
            var versions = RecordCodec.Decode(write.Record).Versions.Select(VersionOf).ToList();
            yield return new KvRow(key, versions) { Salvaged = new SalvagedRecord(write.Record.ToArray(), IsForced: false) };
        }
    }

    private static KvVersion VersionOf(Sibling version) => new(
        version.IsTombstone || version.DroppedValueHash is not null ? null : version.Value.ToArray(),
        Version: null,
        version.ContentType.Length > 0 ? version.ContentType : null,
        version.ExpiresAtUnixMilliseconds is { } end ? ApiJson.TimeOf(end) : null);

    private void Print(KvRow row, string state)
    {
        var isDeletion = row.Versions.All(version => version.Value is null);
        switch (state)
        {
            case SalvageResponse.Current:
            case SalvageResponse.Uncertain when isDeletion:
                break;
            case SalvageResponse.Uncertain when !IncludesAbsent:
                _omittedValues++;
                break;
            case SalvageResponse.Missed when isDeletion && !IncludesDeletions:
                _omittedDeletions++;
                terminal.Error.WriteLine($"Deletion omitted: {KvJson.Display(row.Key)}");
                break;
            default:
                var isForced = connection is null || state == SalvageResponse.Uncertain;
                _writer.Write(row with { Salvaged = row.Salvaged! with { IsForced = isForced } });
                break;
        }
    }

    private void WarnOfOmitted(long count, string description, string nextStep)
    {
        if (count > 0) terminal.Warn(string.Create(CultureInfo.InvariantCulture, $"{description}: {count:N0}."), nextStep);
    }

    private async Task<string> CompareAsync(KvRow row, CancellationToken cancellationToken)
    {
        if (connection is null) return SalvageResponse.Missed;
        var response = await connection.SendAsync(row.Salvaged!.CompareRequest(row.Key), timeout, cancellationToken);
        return response.IsSuccess ? AdminQuery.Read<SalvageResponse>(response).State : throw AdminQuery.Refusal(response);
    }
}
