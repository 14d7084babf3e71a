using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Temporary data. It stays in memory while it is small, so that most commands need no temporary directory.</summary>
/// <param name="directory">Holds the file; null for the system's temporary directory.</param>
/// <param name="memoryLimitBytes">The size above which the data moves to a file.</param>
internal sealed class SpillStream(string? directory = null, int memoryLimitBytes = 16 * 1024 * 1024) : Stream
{
    private readonly string _directory = directory ?? Path.GetTempPath();
    private Stream _data = new MemoryStream();

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => true;

    public override long Length => _data.Length;

    public override long Position
    {
        get => _data.Position;
        set => _data.Position = value;
    }

    public override int Read(byte[] buffer, int offset, int count) => _data.Read(buffer, offset, count);

    public override int Read(Span<byte> buffer) => _data.Read(buffer);

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <exception cref="CliException">The file cannot be created or written.</exception>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        try
        {
            if (_data is MemoryStream memory && memory.Position + buffer.Length > memoryLimitBytes) MoveToFile(memory);
            _data.Write(buffer);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CliException(
                ExitCode.Failed,
                $"Cannot write a temporary file in {_directory}: {exception.Message}",
                directory is null ? TemporaryDevFolder.Advice : "Check the free space and the permissions of that directory.",
                "InputOutput");
        }
    }

    public override void Flush() => _data.Flush();

    public override long Seek(long offset, SeekOrigin origin) => _data.Seek(offset, origin);

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        try
        {
            if (disposing) _data.Dispose();
        }
        catch (IOException)
        {
            // The data is being discarded, and a failure to flush it must not replace the error of an earlier write.
        }

        base.Dispose(disposing);
    }

    private void MoveToFile(MemoryStream memory)
    {
        var path = Path.Combine(_directory, $"akkakv-{Guid.NewGuid():N}.tmp");
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, Share = FileShare.None };
        if (OperatingSystem.IsWindows()) options.Options = FileOptions.DeleteOnClose;
        _data = OwnerOnly.Open(path, options);

        // An open file outlives its name, so nothing remains even if the process is killed.
        if (!OperatingSystem.IsWindows()) File.Delete(path);
        memory.WriteTo(_data);
        _data.Position = memory.Position;
    }
}
