using AkkaKv.Storage;

namespace AkkaKv.Fuzz;

/// <summary>The contract that all readers of the storage engine's files share.</summary>
internal static class StorageFiles
{
    /// <summary>Returns false if a reader reports that a file is corrupt or has an unsupported format.</summary>
    public static bool TryRead(Action read)
    {
        try
        {
            read();
            return true;
        }
        catch (Exception e) when (e is CorruptionException or UnsupportedFormatException)
        {
            return false;
        }
    }
}
