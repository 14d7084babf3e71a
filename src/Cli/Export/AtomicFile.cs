namespace AkkaKv.Cli;

/// <summary>
/// Replaces a file atomically by writing a temporary file in the same directory, fsyncing it and renaming it. The new file keeps the old
/// one's permissions. For a symbolic link, the target is replaced.
/// </summary>
internal sealed class AtomicFile : ExportTarget
{
    private readonly string _path;
    private readonly string _temporaryPath;
    private readonly FileStream _stream;
    private bool _isComplete;

    public AtomicFile(string path)
    {
        _path = new FileInfo(path) is { LinkTarget: not null } link
            ? link.ResolveLinkTarget(returnFinalTarget: true)!.FullName
            : Path.GetFullPath(path);
        _temporaryPath = $"{_path}.{Environment.ProcessId}.new";
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            Share = FileShare.Read,
            BufferSize = 64 * 1024,
        };
        if (OperatingSystem.IsWindows() || !File.Exists(_path))
        {
            _stream = new FileStream(_temporaryPath, options);
            return;
        }

        options.UnixCreateMode = File.GetUnixFileMode(_path);
        _stream = new FileStream(_temporaryPath, options);
        // The process's umask applies to new files, but not to this call.
        File.SetUnixFileMode(_stream.SafeFileHandle, options.UnixCreateMode.Value);
    }

    public override Stream Stream => _stream;

    public override async Task CompleteAsync()
    {
        _stream.Flush(flushToDisk: true);
        await _stream.DisposeAsync();
        File.Move(_temporaryPath, _path, overwrite: true);
        _isComplete = true;
    }

    public override async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync();
        if (!_isComplete)
            File.Delete(_temporaryPath);
    }
}
