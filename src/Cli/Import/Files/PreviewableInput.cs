using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Cli;

/// <summary>The bytes of a file or pipe, which can be read once to check them and once more to import them.</summary>
/// <remarks>A pipe may be endless, and its writer may wait for the import. Its preview is therefore limited in size and in time.</remarks>
internal sealed class PreviewableInput : ForwardOnlyStream
{
    public const int PipeLimitBytes = 64 * 1024 * 1024;

    /// <summary>How long to wait for the end of a pipe after its first bytes have arrived.</summary>
    public static readonly TimeSpan PipeLimit = TimeSpan.FromSeconds(5);

    private readonly Stream _source;
    private readonly long _start;
    private readonly MemoryStream _held = new();
    private readonly byte[] _chunk = new byte[HeadStream.LimitBytes];

    /// <summary>A read into <see cref="_chunk"/> that was still waiting at the time limit. Standard input cannot cancel one.</summary>
    private Task<int>? _pendingRead;
    private bool _isPipeEnded;
    private bool _isPreview = true;

    /// <param name="source">The file or pipe. The caller disposes it.</param>
    public PreviewableInput(Stream source)
    {
        _source = source;
        _start = source.CanSeek ? source.Position : 0;
    }

    /// <summary>True if the source is a pipe whose writer is slow or waiting.</summary>
    public bool IsLive { get; private set; }

    /// <summary>The fraction that has been read, or null for a pipe.</summary>
    public double? Progress => _source.CanSeek && _source.Length > 0 ? (double)_source.Position / _source.Length : null;

    /// <summary>Reads a pipe's preview into memory. Reading beyond it throws <see cref="PreviewEndedException"/>.</summary>
    public async Task FillAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        if (_source.CanSeek) return;
        Hold(await StartRead(cancellationToken).WaitAsync(cancellationToken));
        using var limit = new CancellationTokenSource(PipeLimit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            while (!_isPipeEnded && _held.Length + _chunk.Length <= PipeLimitBytes)
                Hold(await StartRead(cancellationToken).WaitAsync(either.Token));
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            IsLive = true;
        }

        _held.Position = 0;
    }

    /// <summary>Ends the preview, and returns to the first byte.</summary>
    public void Rewind()
    {
        _isPreview = false;
        _held.Position = 0;
        if (_source.CanSeek) _source.Position = _start;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_source.CanSeek) return await _source.ReadAsync(buffer, cancellationToken);
        if (_held.Position == _held.Length && !_isPipeEnded)
        {
            if (_isPreview) throw new PreviewEndedException();
            _held.SetLength(0);
            Hold(await (_pendingRead ?? StartRead(cancellationToken)).WaitAsync(cancellationToken));
            _held.Position = 0;
        }

        return _held.Read(buffer.Span);
    }

    /// <summary>The gzip decompressor reads synchronously.</summary>
    public override int Read(byte[] buffer, int offset, int count) =>
        ReadAsync(buffer.AsMemory(offset, count)).AsTask().GetAwaiter().GetResult();

    private Task<int> StartRead(CancellationToken cancellationToken)
    {
        _pendingRead = _source.ReadAsync(_chunk, cancellationToken).AsTask();
        return _pendingRead;
    }

    private void Hold(int count)
    {
        _pendingRead = null;
        _isPipeEnded = count == 0;
        _held.Write(_chunk, 0, count);
    }
}

/// <summary>The preview of a pipe has been read, but the pipe has more.</summary>
[SuppressMessage("Design", "CA1032:Implement standard exception constructors", Justification = "The exception carries no information.")]
internal sealed class PreviewEndedException : Exception;
