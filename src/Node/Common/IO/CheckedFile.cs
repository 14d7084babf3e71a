using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// A small file that is replaced atomically. After a crash it has either the old or the new content, and a checksum detects corruption.
/// </summary>
/// <remarks>
/// Format: the 8 bytes <c>AKKAKV01</c>, the content length (4 bytes, little-endian), the content's XxHash3 (8 bytes, little-endian), and
/// the content.
/// </remarks>
internal static class CheckedFile
{
    private const int HeadBytes = 20;

    private static ReadOnlySpan<byte> Magic => "AKKAKV01"u8;

    /// <summary>Replaces the file. Durable on return.</summary>
    public static void Write(IFileSystem files, string path, ReadOnlySpan<byte> content) => Replace(files, path, Framed(content));

    /// <summary>Replaces a file with exactly these bytes, without a header. Durable on return.</summary>
    public static void Replace(IFileSystem files, string path, ReadOnlySpan<byte> bytes)
    {
        var temporary = path + ".new";
        files.Delete(temporary);
        using (var file = files.Create(temporary))
        {
            file.Append(bytes);
            file.Sync();
        }

        files.Rename(temporary, path);
        files.SyncDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>
    /// Overwrites an existing file in place, for use on a full disk. A crash during the write corrupts the file, so the caller must have a
    /// copy of the content elsewhere. Durable on return.
    /// </summary>
    public static void WriteOver(IFileSystem files, string path, ReadOnlySpan<byte> content)
    {
        using var file = files.Reuse(path);
        file.Append(Framed(content));
        file.Truncate();
        file.Sync();
    }

    /// <summary>
    /// Returns the content, or null if the file does not exist. Throws <see cref="InvalidDataException"/> with the file's path if it is
    /// corrupt.
    /// </summary>
    public static byte[]? Read(IFileSystem files, string path)
    {
        if (!files.FileExists(path)) return null;
        using var file = files.OpenRead(path);
        var bytes = new byte[file.Length];
        var length = file.Read(0, bytes);
        if (length < HeadBytes || !bytes.AsSpan(0, 8).SequenceEqual(Magic)) throw Corrupt(path, "it does not begin with AKKAKV01");
        var content = bytes.AsSpan(HeadBytes, length - HeadBytes);
        if (BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(8)) != content.Length) throw Corrupt(path, "its length is wrong");
        if (BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(12)) != XxHash3.HashToUInt64(content))
            throw Corrupt(path, "its checksum is wrong");
        return content.ToArray();
    }

    /// <summary>
    /// True if reading or decoding a file failed because its content is corrupt or unreadable. A file that cannot be opened may be intact.
    /// </summary>
    public static bool IsDamage(Exception failure) => failure is InvalidDataException or (IOException and not FileOpenException);

    private static byte[] Framed(ReadOnlySpan<byte> content)
    {
        var bytes = new byte[HeadBytes + content.Length];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), content.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(12), XxHash3.HashToUInt64(content));
        content.CopyTo(bytes.AsSpan(HeadBytes));
        return bytes;
    }

    private static InvalidDataException Corrupt(string path, string how) => new($"The file {path} is corrupt: {how}.");
}
