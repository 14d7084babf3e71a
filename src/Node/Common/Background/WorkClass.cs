namespace AkkaKv.Node;

/// <summary>A kind of background work with its own share of a node's time. The numeric values are part of the wire format.</summary>
internal enum WorkClass
{
    Move = 0,

    /// <summary>Restores a lost replica or lost rows, replays hints, or moves partitions off a disk that is nearly full.</summary>
    Recovery = 1,

    Backup = 2,

    /// <summary>Reads rows for anti-entropy, or to verify a Merkle tree.</summary>
    Repair = 3,

    /// <summary>Deletes the unused pages of collections, and cleans the indexes of sorted sets.</summary>
    Sweep = 4,
}
