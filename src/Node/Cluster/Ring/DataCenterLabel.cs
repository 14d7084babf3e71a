using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The data center that is shown beside a member's name.</summary>
internal static class DataCenterLabel
{
    /// <summary>Null unless the ring has several data centers, because a single one tells the reader nothing.</summary>
    public static string? Of(RingDocument ring, RingMember? member) => ring.DataCenters.Length > 1 ? member?.DataCenter : null;
}
