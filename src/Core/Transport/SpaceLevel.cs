namespace AkkaKv.Protocol;

/// <summary>How short of disk space a node is. The numeric values are part of the wire format.</summary>
internal enum SpaceLevel
{
    Normal = 0,

    /// <summary>The free space is below the node's reserve, so values may not grow.</summary>
    Low = 1,

    /// <summary>Only the space for flushes and compaction is left, so values may only shrink.</summary>
    Critical = 2,
}
