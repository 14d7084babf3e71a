namespace AkkaKv.Cli;

/// <summary>A line of a file, without its line feed. Its bytes are valid until the next line is read.</summary>
/// <param name="Number">The one-based line number.</param>
/// <param name="Bytes">The unchanged bytes, including a carriage return; empty if <paramref name="IsTooLong"/>.</param>
/// <param name="EndOffset">The offset in the file after the line and its line feed.</param>
/// <param name="IsTooLong">True if the line is longer than <see cref="LineReader.LimitBytes"/>.</param>
internal readonly record struct Line(long Number, ReadOnlyMemory<byte> Bytes, long EndOffset, bool IsTooLong = false)
{
    /// <summary>True if the line is not text. This is also known for a line that is too long.</summary>
    public bool HasBinaryData { get; init; }

    /// <summary>False for a last line that ends without a line feed.</summary>
    public bool HasFeed { get; init; }
}

/// <summary>
/// Reads lines from a stream of any length in bounded memory. Bytes are not decoded, so invalid UTF-8 is preserved. The last line does not
/// need a line feed.
/// </summary>
internal sealed class LineReader
{
    /// <summary>The maximum line length: enough for a key with 4 MiB of siblings and every byte escaped in JSON.</summary>
    public const int LimitBytes = 32 * 1024 * 1024;

    private readonly Stream _stream;
    private readonly byte _feed;
    private byte[] _buffer = new byte[64 * 1024];
    private int _start;
    private int _end;
    private long _offset;
    private long _number;
    private bool _hasSkippedBinaryData;

    /// <param name="stream">The text.</param>
    /// <param name="feed">The byte that ends a line.</param>
    /// <param name="offset">The file offset at which the stream starts.</param>
    public LineReader(Stream stream, byte feed = (byte)'\n', long offset = 0)
    {
        _stream = stream;
        _feed = feed;
        _offset = offset;
    }

    public async ValueTask<Line?> ReadAsync(CancellationToken cancellationToken)
    {
        var isTooLong = false;
        var searched = 0;
        while (true)
        {
            var feed = _buffer.AsSpan(_start + searched, _end - _start - searched).IndexOf(_feed);
            if (feed >= 0)
                return Take(searched + feed, feedBytes: 1, isTooLong);
            searched = _end - _start;
            if (searched > LimitBytes)
            {
                // Skip the rest of the line without storing it.
                isTooLong = true;
                _hasSkippedBinaryData |= BinaryData.IsIn(_buffer.AsSpan(_start, searched));
                _offset += searched;
                _start = _end = searched = 0;
            }

            EnsureCapacity();
            var read = await _stream.ReadAsync(_buffer.AsMemory(_end), cancellationToken);
            if (read == 0)
                return searched > 0 || isTooLong ? Take(searched, feedBytes: 0, isTooLong) : null;
            _end += read;
        }
    }

    private Line Take(int length, int feedBytes, bool isTooLong)
    {
        // A line that is just over the limit may have arrived together with its line feed.
        isTooLong |= length > LimitBytes;
        var bytes = isTooLong ? default : _buffer.AsMemory(_start, length);
        var hasBinaryData = _hasSkippedBinaryData || BinaryData.IsIn(_buffer.AsSpan(_start, length));
        _hasSkippedBinaryData = false;
        _start += length + feedBytes;
        _offset += length + feedBytes;
        return new Line(++_number, bytes, _offset, isTooLong) { HasBinaryData = hasBinaryData, HasFeed = feedBytes > 0 };
    }

    private void EnsureCapacity()
    {
        if (_end < _buffer.Length)
            return;
        var kept = _end - _start;
        var target = kept > _buffer.Length / 2 ? new byte[_buffer.Length * 2] : _buffer;
        Buffer.BlockCopy(_buffer, _start, target, 0, kept);
        (_buffer, _start, _end) = (target, 0, kept);
    }
}
