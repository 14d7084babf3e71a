using System.Text;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Keeps the entries and states of successive exports, as a chain of backups does.</summary>
internal sealed class IncrementalExports(ulong snapshot)
{
    private readonly SortedDictionary<ulong, TokenState> _states = [];
    private readonly Dictionary<ulong, BackupEntry> _entries = [];

    public ulong Snapshot { get; set; } = snapshot;

    public static string Describe(Record record) =>
        string.Join('|', record.Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span)).Order());

    /// <summary>Applies the changes of all tokens, checks the totals, and returns all keys.</summary>
    public async Task<Dictionary<string, string>> UpdateAsync(FakeExportSource cluster, int limitBytes = ExportedRange.LimitBytes)
    {
        var (totals, first) = (default(ExportedRange), 0UL);
        for (; totals.Last != ulong.MaxValue; first = unchecked(totals.Last + 1))
        {
            TokenState[] known = [.. _states.Values.Where(state => state.Token >= first && !state.IsEmpty)];
            var request = new ExportRequest(TokenRange.All with { First = new Token(first) }, Snapshot, known) { WantsStates = true };
            ReadOnlyMemory<byte> response = default;
            await new RangeExport(cluster, limitBytes).RunAsync(request, body => Task.FromResult(response = body.ToArray()), CancellationToken.None);
            var range = ExportedRange.Read(response.Span);
            totals = range with { Keys = totals.Keys + range.Keys, KeyBytes = totals.KeyBytes + range.KeyBytes, Digest = unchecked(totals.Digest + range.Digest) };
            foreach (var state in TokenState.ReadTrailer(ref response)) _states[state.Token] = state;
            for (response = response[ExportedRange.Bytes..]; !response.IsEmpty;)
            {
                var entry = BackupEntry.Read(ref response);
                _entries[entry.Token] = entry;
            }
        }

        var rows = _entries.Values.SelectMany(entry => entry.Rows).ToList();
        Assert.Equal(_entries.Values.Aggregate(0UL, (sum, entry) => unchecked(sum + entry.Digest)), totals.Digest);
        Assert.Equal((rows.Count, rows.Sum(row => row.Key.Length + row.Record.Length)), (totals.Keys, totals.KeyBytes));
        return rows.ToDictionary(row => Encoding.UTF8.GetString(row.Key.Span), row => Describe(RecordCodec.Decode(row.Record)));
    }
}
