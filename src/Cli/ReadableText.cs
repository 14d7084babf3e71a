using System.Text;
using Spectre.Console.Rendering;

namespace AkkaKv.Cli;

/// <summary>
/// Makes untrusted text safe for a terminal. Control and bidirectional override characters are replaced with escapes such as <c>\u001B</c>,
/// which are also valid in JSON. Line feeds and tabs are kept.
/// </summary>
internal static class ReadableText
{
    public static string Of(ReadOnlySpan<char> text)
    {
        var readable = new StringBuilder(text.Length);
        for (var at = 0; at < text.Length; at++)
        {
            if (IsUnsafe(text[at]) && !(text[at..] is ['\r', '\n', ..]))
                readable.Append("\\u").Append(((int)text[at]).ToString("X4", System.Globalization.CultureInfo.InvariantCulture));
            else
                readable.Append(text[at]);
        }

        return readable.ToString();
    }

    /// <summary>True for C0 and C1 control characters, line and paragraph separators, and bidirectional controls.</summary>
    private static bool IsUnsafe(char character) =>
        (char.IsControl(character) && character is not ('\n' or '\t'))
        || character is '\u2028' or '\u2029' or (>= '\u202A' and <= '\u202E') or (>= '\u2066' and <= '\u2069');
}

/// <summary>A stream to a terminal that makes all text safe (<see cref="ReadableText"/>).</summary>
internal sealed class ReadableStream(Stream screen) : OutputStream
{
    private readonly Decoder _decoder = Encoding.UTF8.GetDecoder();

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        var text = new char[Encoding.UTF8.GetMaxCharCount(buffer.Length)];
        var length = _decoder.GetChars(buffer, text, flush: false);
        screen.Write(Encoding.UTF8.GetBytes(ReadableText.Of(text.AsSpan(0, length))));
    }

    public override void Flush() => screen.Flush();
}

/// <summary>Escapes the text in tables and other widgets, but keeps the control codes that rendering needs.</summary>
internal sealed class ReadableDrawing : IRenderHook
{
    public IEnumerable<IRenderable> Process(RenderOptions options, IEnumerable<IRenderable> renderables) =>
        renderables.Select(renderable => new Readable(renderable));

    private sealed class Readable(IRenderable inner) : IRenderable
    {
        public Measurement Measure(RenderOptions options, int maxWidth) => inner.Measure(options, maxWidth);

        public IEnumerable<Segment> Render(RenderOptions options, int maxWidth) => inner.Render(options, maxWidth)
            .Select(segment =>
                segment.IsControlCode || segment.IsLineBreak ? segment : new Segment(ReadableText.Of(segment.Text), segment.Style));
    }
}
