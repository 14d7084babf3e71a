namespace AkkaKv.Cli;

/// <summary>
/// Hides backslash-escaped quotes from the CSV parser, which cannot combine quoting with escapes. Each such quote is replaced with a byte
/// that never occurs in UTF-8, so offsets do not change. <see cref="Unescape"/> restores it in the parsed field.
/// </summary>
internal sealed class BackslashEscapeStream(Stream inner) : ForwardOnlyStream
{
    private const byte MaskedQuote = 0xff;

    private bool _isEscaped;

    /// <summary>Resolves escaped quotes and backslashes. Any other backslash is kept.</summary>
    public static byte[] Unescape(ReadOnlySpan<byte> field)
    {
        var bytes = new List<byte>(field.Length);
        for (var at = 0; at < field.Length; at++)
        {
            if (field[at..] is [(byte)'\\', (byte)'\\' or MaskedQuote, ..])
                bytes.Add(field[++at] == MaskedQuote ? (byte)'"' : (byte)'\\');
            else
                bytes.Add(field[at]);
        }

        return [.. bytes];
    }

    public override int Read(byte[] buffer, int offset, int count) => Mask(buffer.AsSpan(offset, inner.Read(buffer, offset, count)));

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await inner.ReadAsync(buffer, cancellationToken);
        return Mask(buffer.Span[..count]);
    }

    private int Mask(Span<byte> bytes)
    {
        for (var i = 0; i < bytes.Length; i++)
        {
            if (_isEscaped && bytes[i] == '"')
                bytes[i] = MaskedQuote;
            _isEscaped = !_isEscaped && bytes[i] == '\\';
        }

        return bytes.Length;
    }
}
