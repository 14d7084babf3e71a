using System.ComponentModel;

namespace AkkaKv.Node;

[Description("One page of the strong keys that a recovery may have left inconsistent, in key order.")]
internal sealed record AffectedKeysResponse
{
    public long RingEpoch { get; set; }

    [Description("True if a recovery is still needed or running. The page is then empty, and the request must be repeated.")]
    public bool Pending { get; set; }

    [Description("The share of the token space whose acknowledged strong writes may have been lost, from 0 to 1.")]
    public double LostShare { get; set; }

    public IReadOnlyList<AffectedKey> Keys { get; set; } = [];

    [Description("The cursor of the next page. Absent on the last page; an empty page need not be the last.")]
    public string? Cursor { get; set; }
}

internal sealed record AffectedKey
{
    public const string LostWritesRisk = "lost-writes";
    public const string TransactionRisk = "transaction";

    [Description("Absent if the key is not UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not UTF-8.")]
    public string? Key64 { get; set; }

    [Description("lost-writes: acknowledged writes of the key may be gone. "
        + "transaction: its replicas survived, but a transaction that wrote it may have lost its decision or its other writes.")]
    public string Risk { get; set; } = "";
}
