using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The Merkle tree comparisons (exchanges) of the responding node since it started.")]
internal sealed record ExchangesResponse
{
    public string Node { get; set; } = "";

    public bool Enabled { get; set; }

    public double IntervalSeconds { get; set; }

    public double OldestExchangeSeconds { get; set; }

    public int Leaves { get; set; }

    public long Blocks { get; set; }

    [Description("Blocks of the Merkle tree that are being rebuilt. Their partitions are not compared until then.")]
    public long BlocksToCheck { get; set; }

    public ExchangeTotalsInfo Totals { get; set; } = new();

    public IReadOnlyList<PartitionExchangeInfo> Partitions { get; set; } = [];
}

[Description("Totals over all exchanges.")]
internal sealed record ExchangeTotalsInfo
{
    public long Exchanges { get; set; }

    public long Differences { get; set; }

    public long RecordsSent { get; set; }

    public long RecordsReceived { get; set; }

    public long BytesSent { get; set; }

    public long BytesReceived { get; set; }
}

[Description("The latest exchange of a partition. Only the partition number is present if there has been none.")]
internal sealed record PartitionExchangeInfo
{
    public int Partition { get; set; }

    public string? Peer { get; set; }

    [Description("equal, mended (differences were repaired) or failed.")]
    public string? Outcome { get; set; }

    public string? Detail { get; set; }

    public DateTimeOffset? EndedAt { get; set; }

    [Description("When an exchange last ran to completion.")]
    public DateTimeOffset? LastWholeAt { get; set; }

    public long? Differences { get; set; }

    public long? RecordsSent { get; set; }

    public long? RecordsReceived { get; set; }

    public long? BytesSent { get; set; }

    public long? BytesReceived { get; set; }
}
