using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// A node's identity files: the main file in the data directory, and a copy in each store. The copies let a node detect a store that
/// belongs to another node or has been swapped, and they replace the main file if it is corrupt.
/// </summary>
/// <remarks>
/// <para>The copies are written before the main file, so they are never older than it. Recovering the identity from a copy counts as an
/// unclean shutdown. A copy also holds its store's number (<c>store</c>) and the IDs of all stores.</para>
/// <para>On a full disk, each file is overwritten in place, so that the node can start and serve reads. Only one file is written at a time,
/// so the others are always intact.</para>
/// </remarks>
internal sealed class IdentityFiles(IFileSystem files, string path)
{
    /// <summary>The name of the main file and of each copy.</summary>
    public const string Name = "identity";

    /// <summary>An upper bound for the number of stores.</summary>
    private const int StoresLimit = 64;

    /// <summary>The directory of a store.</summary>
    public string StorePath(int index) => Path.Combine(path, FormattableString.Invariant($"store-{index}"));

    /// <summary>Reads the identity; null if the directory has none.</summary>
    /// <exception cref="InvalidDataException">The file is corrupt, and no store has a copy.</exception>
    public Wire.NodeIdentity? Read()
    {
        try
        {
            if (CheckedFile.Read(files, Path.Combine(path, Name)) is { } bytes) return Wire.NodeIdentity.Parser.ParseFrom(bytes);
        }
        catch (Exception corruption) when (corruption is InvalidDataException or InvalidProtocolBufferException)
        {
            return Newest() ?? throw new InvalidDataException(corruption.Message, corruption);
        }

        return Newest();
    }

    /// <summary>Writes the copies and then the main file. Durable on return.</summary>
    public void Write(Wire.NodeIdentity identity)
    {
        for (var index = 0; index < (int)identity.Stores; index++) WriteCopy(identity, index);
        WriteOwn(identity);
    }

    /// <summary>Writes only the main file. Durable on return.</summary>
    public void WriteOwn(Wire.NodeIdentity identity) => Write(Path.Combine(path, Name), identity);

    /// <summary>Explains why a store directory does not hold the expected store; null if it does.</summary>
    public string? WhyLost(Wire.NodeIdentity identity, int index)
    {
        // The identity predates store IDs, so any store in the directory is assumed to be this node's.
        if (identity.StoreIds.Count == 0) return null;
        var hasData = files.FileExists(Path.Combine(StorePath(index), "CURRENT"));
        if (ReadCopy(index) is not { } copy) return hasData ? null : "it is missing";
        if (copy.Replica != identity.Replica || copy.Name != identity.Name)
            return $"its directory holds a store that belongs to {copy.Name} ({new ReplicaId(copy.Replica)})";
        var isSame = copy.Store == index + 1 && copy.StoreIds.Count > index && copy.StoreIds[index] == identity.StoreIds[index];
        return isSame ? null : "its directory holds a different or older store of this node";
    }

    private void WriteCopy(Wire.NodeIdentity identity, int index)
    {
        var copy = identity.Clone();
        copy.Store = (uint)index + 1;
        // Only the main file records a clean shutdown.
        copy.IsCleanlyStopped = false;
        files.CreateDirectory(StorePath(index));
        Write(Path.Combine(StorePath(index), Name), copy);
    }

    private void Write(string file, Wire.NodeIdentity identity)
    {
        var bytes = identity.ToByteArray();
        try
        {
            CheckedFile.Write(files, file, bytes);
        }
        catch (IOException full) when (DiskSpace.IsFull(full) && files.FileExists(file))
        {
            CheckedFile.WriteOver(files, file, bytes);
        }
    }

    private Wire.NodeIdentity? Newest()
    {
        var newest = Enumerable.Range(0, StoresLimit).Select(ReadCopy).OfType<Wire.NodeIdentity>()
            .MaxBy(copy => (copy.Starts, copy.Epoch));
        if (newest is not null) newest.Store = 0;
        return newest;
    }

    /// <summary>Reads a store's copy; null if it is missing or corrupt.</summary>
    private Wire.NodeIdentity? ReadCopy(int index)
    {
        try
        {
            var bytes = CheckedFile.Read(files, Path.Combine(StorePath(index), Name));
            return bytes is null ? null : Wire.NodeIdentity.Parser.ParseFrom(bytes);
        }
        catch (Exception corruption) when (corruption is InvalidDataException or InvalidProtocolBufferException)
        {
            return null;
        }
    }
}
