namespace AkkaKv.Protocol;

/// <summary>
/// Marks types that were released as public and are only for nodes. They keep working, and a program that uses one is told what is meant for it.
/// </summary>
internal static class NodesOnly
{
    public const string Id = "AKKAKV001";

    public const string Reason = "Only nodes need this type. Programs use IAkkaKvClient, and the messages Put, Get, Delete, MultiGet, MultiPut and Scan.";
}
