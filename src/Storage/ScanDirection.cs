namespace AkkaKv.Storage;

/// <summary>The order in which a scan returns rows.</summary>
public enum ScanDirection
{
    /// <summary>Ascending key order.</summary>
    Forward,

    /// <summary>Descending key order.</summary>
    Backward,
}
