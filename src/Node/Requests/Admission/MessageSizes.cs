using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Measures the keys and values of client messages, which do not depend on how a listener encodes them.</summary>
internal static class MessageSizes
{
    /// <summary>Even an empty page takes seeks in many stores, and may have skipped many rows.</summary>
    private const int PageOverheadRows = 256;

    public static RequestSize Of(IProtocolMessage request) => request switch
    {
        Get get => new RequestSize(1, get.Key.Length),
        Put put => new RequestSize(1, put.Key.Length + put.Value.Length),
        MergeableUpdate update => new RequestSize(1, update.Key.Length + (int)update.Bytes),
        ClientRequest other => new RequestSize(1, other.Key.Length),
        MultiRequest several => Sum(several.Requests) with { IsSplit = true },
        Transact { Operations.IsDefault: false } transaction => Sum(transaction.Operations),
        _ => new RequestSize(1, 0),
    };

    public static ResponseSize OfResponse(IProtocolMessage response) => response switch
    {
        ScanPage page => Sum(page.Rows),
        KeyPage page => Sum(page.Rows),
        _ => new ResponseSize(BytesOf(response), Rows: 0),
    };

    /// <summary>The size of the values in a response.</summary>
    public static long BytesOf(IProtocolMessage response)
    {
        var bytes = 0L;
        switch (response)
        {
            case PlainReply plain:
                bytes = plain.ValueBytes;
                break;
            case Found found:
                foreach (var version in found.Versions) bytes += version.Value.Length;
                break;
            case Updated updated:
                bytes = updated.Value.Length;
                break;
            case KeyRead read:
                bytes = read.Value?.Bytes.Length ?? 0;
                break;
            case KeysRead keys:
                foreach (var register in keys.Registers) bytes += register?.Value.Length ?? 0;
                break;
            case Transacted done:
                foreach (var result in done.Results) bytes += result.Value.Length;
                break;
            case ScanPage page:
                foreach (var row in page.Rows) bytes += BytesOf(row.Row);
                break;
            case KeyPage page:
                foreach (var row in page.Rows) bytes += BytesOf(row.Row);
                break;
            case MultiReply several:
                foreach (var one in several.Replies) bytes += BytesOf(one);
                break;
        }

        return bytes;
    }

    private static ResponseSize Sum(ImmutableArray<ScanRow> rows) =>
        new(rows.Sum(row => row.Key.Length + BytesOf(row.Row)), rows.Length + PageOverheadRows);

    private static RequestSize Sum(IReadOnlyList<ClientRequest> entries) =>
        new(Math.Max(1, entries.Count), int.CreateSaturating(entries.Sum(entry => (long)Of(entry).Bytes)));
}
