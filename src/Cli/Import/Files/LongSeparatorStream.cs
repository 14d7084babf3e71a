using System.Buffers;

namespace AkkaKv.Cli;

/// <summary>
/// Rewrites a table whose separator has several bytes, such as <c>##</c>, as CSV with commas. It quotes the fields that have no quotes, so
/// that they keep their commas. Line numbers do not change, but offsets do.
/// </summary>
internal sealed class LongSeparatorStream(Stream inner, byte[] separator) : ForwardOnlyStream
{
    public const char Comma = ',';
    private const byte Quote = (byte)'"';
    private const int ChunkBytes = 16 * 1024;

    /// <summary>Begins with the <see cref="_heldBytes"/> that may be the start of a separator.</summary>
    private readonly byte[] _input = new byte[ChunkBytes + separator.Length];
    private readonly ArrayBufferWriter<byte> _output = new();
    private int _heldBytes;
    private int _returnedBytes;
    private bool _isAtEnd;
    private State _state;

    private enum State
    {
        BeforeField,

        /// <summary>In a field for which this stream has opened a quote.</summary>
        Unquoted,
        Quoted,

        /// <summary>After a quote that closes a field, unless another quote follows.</summary>
        AfterQuote,
    }

    private bool NeedsInput => _returnedBytes == _output.WrittenCount && !_isAtEnd;

    public override int Read(byte[] buffer, int offset, int count)
    {
        while (NeedsInput) Rewrite(inner.Read(_input, _heldBytes, ChunkBytes));
        return Take(buffer.AsSpan(offset, count));
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (NeedsInput) Rewrite(await inner.ReadAsync(_input.AsMemory(_heldBytes, ChunkBytes), cancellationToken));
        return Take(buffer.Span);
    }

    private int Take(Span<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _output.WrittenCount - _returnedBytes);
        _output.WrittenSpan.Slice(_returnedBytes, count).CopyTo(buffer);
        _returnedBytes += count;
        return count;
    }

    private void Rewrite(int readBytes)
    {
        _output.ResetWrittenCount();
        _returnedBytes = 0;
        _isAtEnd = readBytes == 0;
        ReadOnlySpan<byte> rest = _input.AsSpan(0, _heldBytes + readBytes);
        while (!rest.IsEmpty && (_isAtEnd || !IsPartOfSeparator(rest)))
        {
            var isSeparator = _state != State.Quoted && rest.StartsWith(separator);
            if (isSeparator) EndField((byte)Comma);
            else Copy(rest[0]);
            rest = rest[(isSeparator ? separator.Length : 1)..];
        }

        rest.CopyTo(_input);
        _heldBytes = rest.Length;
        if (_isAtEnd && _state == State.Unquoted) Write(Quote);
    }

    private bool IsPartOfSeparator(ReadOnlySpan<byte> rest) => rest.Length < separator.Length && separator.AsSpan().StartsWith(rest);

    private void Copy(byte next)
    {
        if (_state != State.Quoted && next is (byte)'\r' or (byte)'\n')
        {
            EndField(next);
            return;
        }

        var isQuote = next == Quote;
        if ((_state == State.BeforeField && !isQuote) || (_state == State.Unquoted && isQuote)) Write(Quote);

        // A comma after a closing quote is stray text, which the parser must reject instead of starting another field.
        Write(_state == State.AfterQuote && next == Comma ? (byte)'?' : next);
        _state = _state switch
        {
            State.BeforeField => isQuote ? State.Quoted : State.Unquoted,
            State.Quoted when isQuote => State.AfterQuote,
            State.AfterQuote when isQuote => State.Quoted,
            _ => _state,
        };
    }

    private void EndField(byte terminator)
    {
        if (_state == State.Unquoted) Write(Quote);
        Write(terminator);
        _state = State.BeforeField;
    }

    private void Write(byte next)
    {
        _output.GetSpan(1)[0] = next;
        _output.Advance(1);
    }
}
