using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Counts the records and bytes of an exchange.</summary>
internal sealed class ExchangeTally
{
    /// <summary>The lane's framing overhead per message.</summary>
    private const int OverheadBytes = 24;

    /// <summary>The number of tokens whose records differed.</summary>
    public long Differences { get; set; }

    public long RecordsSent { get; private set; }

    public long RecordsReceived { get; private set; }

    public long BytesSent { get; private set; }

    public long BytesReceived { get; private set; }

    /// <summary>Counts a request and its response, and returns their total size.</summary>
    public long Count(RepairRequest request, ReplicaReply reply)
    {
        var (sent, received) = (BytesOf(request), BytesOf(reply));
        BytesSent += sent;
        BytesReceived += received;
        if (request is RecordPush push && reply is ReplicaStored) RecordsSent += push.Rows.Length;
        if (reply is ReplicaRows rows) RecordsReceived += rows.Rows.Length;
        return sent + received;
    }

    /// <summary>The report of the exchange once it has ended.</summary>
    public ExchangeReport Report(ReplicaRefusal? refusal) => new()
    {
        Outcome = refusal is not null ? ExchangeOutcome.Failed : Differences == 0 ? ExchangeOutcome.Equal : ExchangeOutcome.Mended,
        Detail = refusal is null ? "" : $"{refusal.Reason}: {refusal.Detail}",
        Refusal = refusal?.Reason,
        Differences = Differences,
        RecordsSent = RecordsSent,
        RecordsReceived = RecordsReceived,
        BytesSent = BytesSent,
        BytesReceived = BytesReceived,
    };

    /// <summary>Estimates a message's size on the wire without encoding it.</summary>
    private static long BytesOf(IProtocolMessage message) => OverheadBytes + message switch
    {
        TreeQuery query => 12 + 3L * query.Nodes.Length,
        LeafQuery query => 24 + 3L * query.Leaves.Length,
        RecordQuery query => 16 + 8L * query.Tokens.Length + query.After.Length,
        RecordPush push => 12 + push.Rows.Sum(BytesOf),
        TransferQuery query => 20 + query.After.Length,
        EntryOffer offer => 12 + 16L * offer.Tokens.Length,
        TreeHashes hashes => 4L * hashes.Hashes.Length,
        LeafEntries entries => 12 + 16L * entries.Tokens.Length,
        EntriesWanted wanted => 8L * wanted.Tokens.Length,
        ReplicaRows rows => 4 + rows.Rows.Sum(BytesOf),
        ReplicaRefusal refusal => 8 + refusal.Detail.Length,
        _ => 0,
    };

    private static long BytesOf(ReplicaRow row) => 8 + row.RowKey.Length + row.Record.Length;
}
