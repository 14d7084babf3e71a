using System.ComponentModel;

namespace AkkaKv.Node;

[Description("Recent slow requests and disk operations.")]
internal sealed record SlowLogResponse
{
    [Description("akkakv.metrics.slow-request on the responding node.")]
    public double ThresholdMilliseconds { get; set; }

    [Description("Newest first.")]
    public IReadOnlyList<SlowRequestInfo> Requests { get; set; } = [];

    public IReadOnlyList<SlowDiskInfo> SlowDisks { get; set; } = [];

    [Description("The members that did not respond.")]
    public IReadOnlyList<string> MissingNodes { get; set; } = [];
}

[Description("A slow request.")]
internal sealed record SlowRequestInfo
{
    [Description("The node that received the request.")]
    public string Node { get; set; } = "";

    [Description("Counts the entries of that node.")]
    public long Id { get; set; }

    [Description("When the request arrived.")]
    public DateTimeOffset At { get; set; }

    public double Milliseconds { get; set; }

    public string? User { get; set; }

    public string Address { get; set; } = "";

    [Description("The name from CLIENT SETNAME.")]
    public string? ClientName { get; set; }

    public string Protocol { get; set; } = "";

    public string Operation { get; set; } = "";

    [Description("The first key, or the prefix of a listing, if the caller may read it and it is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    public string? Error { get; set; }

    public string? TraceId { get; set; }

    [Description("Where the time went, longest first.")]
    public IReadOnlyList<SlowCauseInfo> Causes { get; set; } = [];
}

[Description("A part of the time of a slow request.")]
internal sealed record SlowCauseInfo
{
    [Description("throttled, disk, replica, conflict, retry, or queue for the remainder.")]
    public string Kind { get; set; } = "";

    [Description("The node that the request waited for.")]
    public string? Node { get; set; }

    public double Milliseconds { get; set; }

    public override string ToString() => FormattableString.Invariant($"{Kind} {(Node is null ? "" : Node + " ")}{Milliseconds:0} ms");
}

[Description("The syncs and reads of a node that took more than a fifth of the threshold in the last minute.")]
internal sealed record SlowDiskInfo
{
    public string Node { get; set; } = "";

    public int Operations { get; set; }

    [Description("Of the latest 512 operations.")]
    public double MedianMilliseconds { get; set; }

    [Description("Of the latest 512 operations.")]
    public double LongestMilliseconds { get; set; }
}
