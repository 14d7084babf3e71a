using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using AkkaKv.Storage;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Node;

/// <summary>A temporary file for the bytes that one request cannot keep in memory. Not thread-safe.</summary>
/// <remarks>
/// Spilled bytes are still a <see cref="ReadOnlyMemory{T}"/>, so code that only passes them on or measures them need not know. Each access
/// to their content reads the file, so a reader calls <see cref="Load"/> first. The file has no name, so a crash leaves nothing behind.
/// </remarks>
/// <param name="directory">Where the file is created, once the buffer is full.</param>
internal sealed class SpillFile(string directory) : IDisposable
{
    private const int BufferBytes = 64 * 1024;

    /// <summary>Fewer bytes take no more memory than a reference to the file.</summary>
    public const int SmallestBytes = 32;

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private SafeFileHandle? _file;
    private long _fileBytes;

    public long Length => _fileBytes + _buffer.WrittenCount;

    public static bool IsSpilled(ReadOnlyMemory<byte> bytes) => MemoryMarshal.TryGetMemoryManager<byte, SpilledBytes>(bytes, out _);

    /// <summary>Returns the same bytes, in memory.</summary>
    /// <exception cref="IOException">The file cannot be read, or is damaged.</exception>
    public static ReadOnlyMemory<byte> Load(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetMemoryManager<byte, SpilledBytes>(bytes, out var spilled, out var start, out var length)
            ? spilled.Read().AsMemory(start, length)
            : bytes;

    /// <summary>Returns a replacement for the bytes that does not keep their buffer alive. It is valid until the file is closed.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The file cannot be created.</exception>
    public ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> bytes)
    {
        if (IsSpilled(bytes)) return bytes;
        if (bytes.Length < SmallestBytes) return bytes.ToArray();
        if (_buffer.WrittenCount >= BufferBytes) WriteBuffer();
        var spilled = new SpilledBytes(this, Length, bytes.Length, ChecksumOf(bytes.Span));
        _buffer.Write(bytes.Span);
        return spilled.Memory;
    }

    public void Dispose() => _file?.Dispose();

    private static uint ChecksumOf(ReadOnlySpan<byte> bytes) => unchecked((uint)XxHash3.HashToUInt64(bytes));

    private void WriteBuffer()
    {
        if (_file is null)
        {
            var path = Path.Combine(directory, $"spill-{Guid.NewGuid():N}.tmp");
            _file = OwnerOnly.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete);
            File.Delete(path);
        }

        RandomAccess.Write(_file, _buffer.WrittenSpan, _fileBytes);
        _fileBytes += _buffer.WrittenCount;
        _buffer.ResetWrittenCount();
    }

    private byte[] Read(long offset, int length, uint checksum)
    {
        if (offset >= _fileBytes) return _buffer.WrittenSpan.Slice((int)(offset - _fileBytes), length).ToArray();
        var bytes = GC.AllocateUninitializedArray<byte>(length);
        if (RandomAccess.Read(_file!, bytes, offset) == length && ChecksumOf(bytes) == checksum) return bytes;
        throw new IOException($"A temporary file in {directory} is damaged. Check the disk.");
    }

    private sealed class SpilledBytes(SpillFile file, long offset, int length, uint checksum) : MemoryManager<byte>
    {
        public override Memory<byte> Memory => CreateMemory(length);

        public byte[] Read() => file.Read(offset, length, checksum);

        public override Span<byte> GetSpan() => Read();

        public override MemoryHandle Pin(int elementIndex = 0) => Read().AsMemory(elementIndex).Pin();

        public override void Unpin()
        {
        }

        protected override void Dispose(bool disposing)
        {
        }
    }
}
