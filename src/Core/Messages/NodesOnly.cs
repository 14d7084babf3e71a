namespace AkkaKv.Protocol;

/// <summary>
/// Marks node-internal types that were released as public. They keep working, but using one produces a compiler warning.
/// </summary>
internal static class NodesOnly
{
    public const string Id = "AKKAKV001";

    public const string Reason =
        "This type is internal to AkkaKv nodes. Use IAkkaKvClient, or the messages Put, Get, Delete, MultiGet, MultiPut and Scan.";
}
