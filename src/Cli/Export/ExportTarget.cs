namespace AkkaKv.Cli;

/// <summary>An export's destination: a file that is replaced atomically, or standard output, a pipe or a device.</summary>
internal abstract class ExportTarget : IAsyncDisposable
{
    /// <summary>The stream to write to. The data reaches its destination when <see cref="CompleteAsync"/> returns, or earlier.</summary>
    public abstract Stream Stream { get; }

    /// <summary>The directory for the export's temporary files; null for the system's temporary directory.</summary>
    public virtual string? SpillDirectory => null;

    public static bool IsStandardOutput(string? path) => path is null or "-" or "/dev/stdout" or "/dev/fd/1";

    /// <param name="path">A file, a link to one, a pipe or a device; null or - for standard output.</param>
    /// <param name="output">Standard output.</param>
    /// <param name="isBuffered">True to write nothing to the destination before the export is complete.</param>
    public static ExportTarget Open(string? path, Stream output, bool isBuffered)
    {
        if (IsStandardOutput(path))
            return new StreamTarget(output, isBuffered, isOwned: false);
        if (!FileKind.IsSpecial(path!))
            return new AtomicFile(path!, FileSync.Instance);
        var special = new FileStream(path!, FileMode.Open, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
        return new StreamTarget(special, isBuffered, isOwned: true);
    }

    public abstract Task CompleteAsync();

    public abstract ValueTask DisposeAsync();

    private sealed class StreamTarget : ExportTarget
    {
        private readonly Stream _target;
        private readonly bool _isOwned;
        private readonly SpillStream? _buffer;

        public StreamTarget(Stream target, bool isBuffered, bool isOwned)
        {
            (_target, _isOwned) = (target, isOwned);
            _buffer = isBuffered ? new SpillStream() : null;
        }

        public override Stream Stream => _buffer ?? _target;

        public override async Task CompleteAsync()
        {
            if (_buffer is null)
                return;
            _buffer.Position = 0;
            await _buffer.CopyToAsync(_target);
        }

        public override async ValueTask DisposeAsync()
        {
            if (_buffer is not null)
                await _buffer.DisposeAsync();
            if (_isOwned)
                await _target.DisposeAsync();
        }
    }
}
