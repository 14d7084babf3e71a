using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// Verifies the files that a node keeps besides its stores: identity, ring, vote, dot epochs, purge numbers and the memory of its peers, each by itself
/// and against each other. In the stores it verifies the copies of the identity, the lost ranges and the leaves of the hash trees. Never writes.
/// </summary>
public static class DataDirectoryVerifier
{
    /// <summary>Whether a directory is a node's data directory, as opposed to a single store.</summary>
    public static bool IsDataDirectory(IFileSystem files, string path)
    {
        ArgumentNullException.ThrowIfNull(files);
        return files.FileExists(Path.Combine(path, "identity")) || files.ListFiles(Path.Combine(path, "store-0")).Count > 0;
    }

    /// <summary>Verifies a data directory except for the rows in its stores; returns the stores' directories.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The node's data directory.</param>
    /// <param name="fault">Called with each damaged file and what is wrong with it.</param>
    /// <exception cref="IOException">A running node has locked the directory, or it cannot be read.</exception>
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
        Read(PeerMemories.FileName, isNeeded: false, Wire.PeerMemories.Parser.ParseFrom);
        if (identity is { ClusterId.IsEmpty: false } && ring is not null && new Guid(identity.ClusterId.Span) != ring.ClusterId)
            fault(Path.Combine(path, "ring"), "the ring is of another cluster than the identity");
        var found = Stores(identity);
        for (var index = 0; index < found.Count; index++)
        {
            Read(Path.Combine($"store-{index}", LostRanges.FileName), isNeeded: false, Wire.LostRanges.Parser.ParseFrom);
            var copy = Read(Path.Combine($"store-{index}", IdentityFiles.Name), isNeeded: identity?.StoreIds.Count > 0, Wire.NodeIdentity.Parser.ParseFrom);
            if (copy is not null && identity is not null && (copy.Replica != identity.Replica || copy.Store != index + 1))
                fault(Path.Combine(found[index], IdentityFiles.Name), $"it is store {copy.Store - 1L} of {copy.Name} ({new Protocol.ReplicaId(copy.Replica)})");
        }

        foreach (var store in found.Where(store => LeafFile.IsDamaged(files, store)))
            fault(Path.Combine(store, LeafFile.Name), "the leaves of the hash tree are damaged; the node will build them anew");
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
                fault(Path.Combine(path, "identity"), $"the identity names {owner.Stores} stores, there are {stores.Count}");
            return stores;
        }

        string StorePath(int index) => Path.Combine(path, $"store-{index}");
    }
}
