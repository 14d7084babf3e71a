using System.IO.Hashing;
using System.Text;

namespace AkkaKv.Storage;

/// <summary>
/// The CURRENT file: one line with the manifest's name and its checksum. It is replaced by an atomic rename, so there is always exactly one
/// current manifest.
/// </summary>
internal static class CurrentFile
{
    /// <summary>Returns the current manifest's number, or null if CURRENT does not exist.</summary>
    /// <exception cref="CorruptionException">The file is malformed or its checksum does not match.</exception>
    public static ulong? Read(IFileSystem files, string directory)
    {
        var path = Path.Combine(directory, FileNames.Current);
        if (!files.FileExists(path))
            return null;

        var line = files.ReadAll(path);
        var name = Encoding.ASCII.GetString(line).Split(' ')[0];
        if (!FileNames.TryParse(name, out var kind, out var number)
            || kind != FileKind.Manifest
            || !line.AsSpan().SequenceEqual(Line(name)))
            throw new CorruptionException(path, 0, "the file does not contain a valid manifest name and checksum");
        return number;
    }

    /// <summary>
    /// Makes a manifest current. The caller must have synced its content. Syncs the directory before and after the switch.
    /// </summary>
    public static void Write(IFileSystem files, string directory, ulong number)
    {
        var draft = Path.Combine(directory, FileNames.CurrentDraft);
        files.Delete(draft);
        using (var file = files.Create(draft))
        {
            file.Append(Line(FileNames.Of(FileKind.Manifest, number)));
            file.Sync();
        }

        // The names of the manifest and its tables must be durable before CURRENT refers to them.
        files.SyncDirectory(directory);
        files.Rename(draft, Path.Combine(directory, FileNames.Current));
        files.SyncDirectory(directory);
    }

    private static byte[] Line(string name) =>
        Encoding.ASCII.GetBytes($"{name} {XxHash3.HashToUInt64(Encoding.ASCII.GetBytes(name)):x16}\n");
}
