using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The file <c>leaves.doubts</c> in a store's directory: a bitmap of the blocks that drops and ingestions have changed since the
/// <see cref="LeafFile"/> was written. It takes 512 bytes, whereas rewriting the leaves would take up to 8 MiB.
/// </summary>
internal static class DirtyBlocksFile
{
    public const string Name = "leaves.doubts";

    /// <summary>Replaces the file. Durable on return.</summary>
    public static void Write(IFileSystem files, string directory, LeafShape shape, bool[] blocks)
    {
        var content = new byte[LengthOf(shape)];
        content[0] = (byte)shape.LeafBits;
        for (var block = 0; block < blocks.Length; block++)
        {
            if (blocks[block]) content[1 + block / 8] |= (byte)(1 << (block % 8));
        }

        CheckedFile.Write(files, Path.Combine(directory, Name), content);
    }

    /// <summary>Returns the listed blocks: none if the file is missing, and all if it is unreadable or has a different shape.</summary>
    public static bool[] Read(IFileSystem files, string directory, LeafShape shape)
    {
        var blocks = new bool[shape.Blocks];
        try
        {
            if (CheckedFile.Read(files, Path.Combine(directory, Name)) is not { } content) return blocks;
            if (content.Length != LengthOf(shape) || content[0] != shape.LeafBits) throw new InvalidDataException("The shape differs.");
            for (var block = 0; block < blocks.Length; block++) blocks[block] = (content[1 + block / 8] >> (block % 8) & 1) != 0;
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            Array.Fill(blocks, true);
        }

        return blocks;
    }

    /// <summary>Deletes the file if possible.</summary>
    public static void Delete(IFileSystem files, string directory)
    {
        try
        {
            files.Delete(Path.Combine(directory, Name));
        }
        catch (IOException)
        {
            // An outdated list only causes unnecessary checks after a restart.
        }
    }

    private static int LengthOf(LeafShape shape) => 1 + (shape.Blocks + 7) / 8;
}
