using System.Text;

namespace AkkaKv.Cli;

/// <summary>
/// A stream whose first bytes can be inspected before they are read. It also translates decompression and decoding errors from the inner
/// stream into user-facing errors.
/// </summary>
internal sealed class HeadStream : ForwardOnlyStream
{
    public const int LimitBytes = 64 * 1024;

    private readonly Stream _inner;
    private readonly string _name;
    private readonly byte[] _head = new byte[LimitBytes];
    private int _start;
    private int _end;

    /// <param name="inner">The stream to read.</param>
    /// <param name="name">The display name of the source.</param>
    public HeadStream(Stream inner, string name) => (_inner, _name) = (inner, name);

    /// <summary>The first bytes. Valid until the first read.</summary>
    public ReadOnlySpan<byte> Head => _head.AsSpan(_start, _end - _start);

    /// <summary>True if <see cref="Head"/> contains the entire stream.</summary>
    public bool IsWhole { get; private set; }

    /// <summary>Reads the head.</summary>
    /// <param name="isLive">True for a pipe. Its writer may be waiting for the import, so one line is enough.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    public async Task FillAsync(bool isLive, CancellationToken cancellationToken)
    {
        while (_end < LimitBytes && !(isLive && Head.Contains((byte)'\n')))
        {
            var read = await ReadInnerAsync(_head.AsMemory(_end), cancellationToken);
            _end += read;
            if (read > 0)
                continue;
            IsWhole = true;
            return;
        }
    }

    public void Skip(int count) => _start += count;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        TryTake(buffer.Span, out var taken) ? taken : await ReadInnerAsync(buffer, cancellationToken);

    public override int Read(byte[] buffer, int offset, int count)
    {
        if (TryTake(buffer.AsSpan(offset, count), out var taken))
            return taken;
        try
        {
            return _inner.Read(buffer, offset, count);
        }
        catch (Exception exception) when (exception is not PreviewEndedException && Explain(exception) is { } explained)
        {
            throw explained;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await _inner.DisposeAsync();
        await base.DisposeAsync();
    }

    private bool TryTake(Span<byte> buffer, out int taken)
    {
        taken = Math.Min(buffer.Length, _end - _start);
        _head.AsSpan(_start, taken).CopyTo(buffer);
        _start += taken;
        return taken > 0 || IsWhole;
    }

    private async ValueTask<int> ReadInnerAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        try
        {
            return await _inner.ReadAsync(buffer, cancellationToken);
        }
        catch (Exception exception) when (exception is not PreviewEndedException && Explain(exception) is { } explained)
        {
            throw explained;
        }
    }

    private CliException? Explain(Exception exception) => exception switch
    {
        InvalidDataException => new CliException(
            ExitCode.Failed, $"{_name} contains corrupt or incomplete compressed data.", "Check the file and run the command again.",
            "BadInput"),
        DecoderFallbackException => new CliException(
            ExitCode.Failed, $"{_name} contains bytes that are invalid in its encoding.",
            "Check the file. If it has no byte order mark, specify the correct encoding with --encoding.", "BadInput"),
        _ => null,
    };
}
