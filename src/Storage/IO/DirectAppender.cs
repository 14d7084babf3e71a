using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Storage;

/// <summary>Appends to a preallocated file with Linux direct I/O (<c>O_DIRECT</c>), for files that are synced after every append.</summary>
/// <remarks>
/// <para>Direct I/O avoids the CPU cost of dirtying pages and writing them back. It writes whole blocks, so an append repeats the earlier
/// content of its first block and pads its last block with zeros. The page cache also rewrites whole pages, so a power loss has the same
/// possible outcomes.</para>
/// <para>The first write to a preallocated block changes the file's metadata, which the sync must write too. A small append that reaches
/// unwritten space therefore fills more of it with zeros, so that the following appends only overwrite.</para>
/// </remarks>
internal sealed unsafe partial class DirectAppender : IDisposable
{
    private const int BlockBytes = DirectIO.BlockBytes;

    /// <summary>Larger appends are split. Only the pages of the buffer that have been used take memory.</summary>
    private const int BufferBytes = 4 << 20;

    /// <summary>For larger appends, writing the space twice would cost more than the metadata.</summary>
    private const int SmallAppendBytes = 32 << 10;

    private const int ZeroFillBytes = 256 << 10;
    private const int SeekHole = 4;

    private readonly SafeFileHandle _file;
    private readonly long _allocatedBytes;

    /// <summary>Between appends, starts with the content of the file's last, partial block.</summary>
    private byte* _buffer = (byte*)NativeMemory.AlignedAlloc(BufferBytes, BlockBytes);

    /// <summary>The end of the space that has been written before.</summary>
    private long _writtenBytes;

    private DirectAppender(SafeFileHandle file)
    {
        _file = file;
        _allocatedBytes = RandomAccess.GetLength(file) & -BlockBytes;

        // File systems report preallocated blocks as a hole until they are written. A recycled file may be partly written.
        _writtenBytes = Seek(file, 0, SeekHole);
    }

    /// <summary>Switches an empty or recycled file to direct I/O, or returns null. The caller continues to own the file.</summary>
    public static DirectAppender? TryCreate(SafeFileHandle file) => DirectIO.TryEnable(file) ? new DirectAppender(file) : null;

    /// <summary>
    /// Writes at the end of the previous append. Returns false if the file system rejects the alignment. The file then uses the page cache
    /// again, and the caller must write the bytes itself and stop using this object.
    /// </summary>
    public bool TryAppend(ReadOnlySpan<byte> bytes, long offset)
    {
        ObjectDisposedException.ThrowIf(_buffer == null, this);
        while (!bytes.IsEmpty)
        {
            var count = Math.Min(bytes.Length, BufferBytes - (int)(offset % BlockBytes));
            if (!TryWrite(bytes[..count], offset))
            {
                DirectIO.Disable(_file);
                return false;
            }

            bytes = bytes[count..];
            offset += count;
        }

        return true;
    }

    public void Dispose()
    {
        NativeMemory.AlignedFree(_buffer);
        _buffer = null;
    }

    private bool TryWrite(ReadOnlySpan<byte> bytes, long offset)
    {
        var buffer = new Span<byte>(_buffer, BufferBytes);
        var start = offset & -BlockBytes;
        var used = (int)(offset - start) + bytes.Length;
        var end = (start + used + BlockBytes - 1) & -BlockBytes;

        // The zeros grow with the file, so that a store that is hardly used writes few.
        if (end > _writtenBytes && bytes.Length <= SmallAppendBytes)
            end = Math.Max(end, Math.Min(end + Math.Min(start, ZeroFillBytes), _allocatedBytes));

        var blocks = buffer[..(int)(end - start)];
        bytes.CopyTo(blocks[(used - bytes.Length)..]);
        blocks[used..].Clear();
        if (!DirectIO.TryWrite(_file, blocks, start))
            return false;

        _writtenBytes = Math.Max(_writtenBytes, end);
        buffer[(used & -BlockBytes)..used].CopyTo(buffer);
        return true;
    }

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    private static partial long Seek(SafeFileHandle file, long offset, int origin);
}
