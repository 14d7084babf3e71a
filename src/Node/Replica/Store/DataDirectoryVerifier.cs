using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// Verifies a node's metadata files, individually and against each other: identity, ring, vote, dot epochs, purge numbers and peer history.
/// In each store it verifies the identity copy, the lost ranges, the Merkle tree leaves and the key index. Never writes.
/// </summary>
public static class DataDirectoryVerifier
{
    /// <summary>Whether a directory is a node's data directory, as opposed to a single store.</summary>
    public static bool IsDataDirectory(IFileSystem files, string path)
    {
        ArgumentNullException.ThrowIfNull(files);
        return files.FileExists(Path.Combine(path, "identity")) || files.ListFiles(Path.Combine(path, "store-0")).Count > 0;
    }

    /// <summary>Verifies one of a node's stores, including the record hashes in its tables.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The store's directory.</param>
    /// <param name="stop">Cancels verification between blocks.</param>
    /// <exception cref="IOException">The store is locked by a running node or cannot be read.</exception>
    public static VerificationReport VerifyStore(IFileSystem files, string path, CancellationToken stop = default) =>
        StoreVerifier.Verify(path, files, StoredDigests.Of, stop);

    /// <summary>Verifies everything in a data directory except the stores' rows, and returns the store directories.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The node's data directory.</param>
    /// <param name="fault">Called with the path of each invalid file and a description of the problem.</param>
    /// <exception cref="IOException">The directory is locked by a running node or cannot be read.</exception>
    public static IReadOnlyList<string> Verify(IFileSystem files, string path, Action<string, string> fault)
    {
        ArgumentNullException.ThrowIfNull(files);
        ArgumentNullException.ThrowIfNull(fault);

        // Locking a file that does not exist would create it.
        var lockPath = Path.Combine(path, "LOCK");
        using var directoryLock = files.FileExists(lockPath) ? files.Lock(lockPath) : null;

        var identity = Read("identity", isNeeded: true, Wire.NodeIdentity.Parser.ParseFrom);
        var ring = Read("ring", isNeeded: false, bytes => RingCodec.Decode(bytes));
        Read("vote", isNeeded: false, Wire.RingAcceptorState.Parser.ParseFrom);
        Read("purges", isNeeded: false, bytes => PurgeTable.Validate(bytes) is { } wrong ? throw new InvalidDataException(wrong) : bytes);
        Read("epochs", isNeeded: false, bytes => EpochTable.Validate(bytes) is { } wrong ? throw new InvalidDataException(wrong) : bytes);
        Read(PeerProgressFile.FileName, isNeeded: false, Wire.PeerMemories.Parser.ParseFrom);
        if (identity is { ClusterId.IsEmpty: false } && ring is not null && new Guid(identity.ClusterId.Span) != ring.ClusterId)
            fault(Path.Combine(path, "ring"), "the ring and the identity file belong to different clusters");
        var found = Stores(identity);
        for (var index = 0; index < found.Count; index++)
        {
            Read(Path.Combine($"store-{index}", LostRanges.FileName), isNeeded: false, Wire.LostRanges.Parser.ParseFrom);
            var copy = Read(
                Path.Combine($"store-{index}", IdentityFiles.Name),
                isNeeded: identity?.StoreIds.Count > 0,
                Wire.NodeIdentity.Parser.ParseFrom);
            if (copy is not null && identity is not null && (copy.Replica != identity.Replica || copy.Store != index + 1))
            {
                fault(
                    Path.Combine(found[index], IdentityFiles.Name),
                    $"it is store {copy.Store - 1L} of {copy.Name} ({new Protocol.ReplicaId(copy.Replica)})");
            }
        }

        foreach (var store in found.Where(store => LeafFile.IsDamaged(files, store)))
            fault(Path.Combine(store, LeafFile.Name), "the Merkle tree leaves are corrupt; the node will rebuild them");
        foreach (var keys in found.Select(LsmKeyIndexStore.DirectoryOf).Where(keys => files.FileExists(Path.Combine(keys, "CURRENT"))))
        {
            if (StoreVerifier.Verify(keys, files).Faults is [var first, ..])
                fault(first.File, $"the key index is corrupt ({first.What}); delete {keys}, and the node will rebuild it");
        }

        return found;

        T? Read<T>(string name, bool isNeeded, Func<byte[], T> parse)
            where T : class
        {
            var file = Path.Combine(path, name);
            try
            {
                if (CheckedFile.Read(files, file) is { } content)
                    return parse(content);
                if (isNeeded)
                    fault(file, "the file is missing");
            }
            catch (Exception damage) when (damage is InvalidDataException or InvalidProtocolBufferException or ArgumentException)
            {
                fault(file, damage.Message);
            }

            return null;
        }

        List<string> Stores(Wire.NodeIdentity? owner)
        {
            var stores = new List<string>();
            for (var index = 0; index < (int?)owner?.Stores || files.ListFiles(StorePath(index)).Count > 0; index++)
                stores.Add(StorePath(index));
            if (owner is not null && stores.Count > owner.Stores)
                fault(Path.Combine(path, "identity"), $"the identity file lists {owner.Stores} stores, but there are {stores.Count}");
            return stores;
        }

        string StorePath(int index) => Path.Combine(path, $"store-{index}");
    }
}
