namespace AkkaKv.Simulation.Tests;

/// <summary>Bugs in bulk loading, planted to prove that <see cref="LoadRun"/> finds them.</summary>
internal enum LoadBug
{
    None,

    /// <summary>A loaded row replaces the local row instead of being merged with it.</summary>
    LocalRowShadowed,

    /// <summary>An ingested row is not merged with a row that was written during the ingestion.</summary>
    IngestedRowShadowed,

    /// <summary>A table is committed without pausing the store's writer, so a write can build on a row that it read before.</summary>
    WriterNotPaused,

    /// <summary>A table is ingested although an earlier range drop hides its sequence number.</summary>
    EarlierDropIgnored,

    /// <summary>A snapshot is only a sequence number, so it sees the tables that are ingested later, whose number is 0.</summary>
    SnapshotNotPinned,

    /// <summary>The list of changed Merkle tree blocks does not survive a crash.</summary>
    DoubtsForgotten,

    /// <summary>The keys of an ingested table are not added to the key index.</summary>
    KeysNotIndexed,

    /// <summary>A table is committed although a purge has started since its rows were read.</summary>
    PurgeNumberIgnored,

    /// <summary>The source's purge number does not survive a crash.</summary>
    PurgeNumberForgotten,
}
