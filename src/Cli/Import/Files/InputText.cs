using System.Text;
using ICSharpCode.SharpZipLib.GZip;
using ZstdSharp;

namespace AkkaKv.Cli;

/// <summary>A file's text as UTF-8. All decompression and transcoding happens here.</summary>
internal sealed class InputText : IAsyncDisposable
{
    private InputText(HeadStream text) => Text = text;

    /// <summary>The text, after any byte order mark.</summary>
    public HeadStream Text { get; }

    /// <summary>The length of the UTF-8 byte order mark, or 0 if there is none or the file has another encoding.</summary>
    public int MarkBytes { get; private init; }

    public string EncodingName { get; private init; } = "utf-8";

    /// <param name="file">The bytes of the file.</param>
    /// <param name="name">The display name of the file.</param>
    /// <param name="encoding">The encoding that the user specified, or null to detect it.</param>
    /// <param name="isExact">True if bytes must be preserved, so only a byte order mark can select an encoding other than UTF-8.</param>
    /// <param name="isLive">True for a pipe whose writer may be waiting for its first lines to be processed.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="CliException">The file is not text, or is corrupt.</exception>
    public static async Task<InputText> OpenAsync(
        Stream file, string name, Encoding? encoding, bool isExact, bool isLive, CancellationToken cancellationToken)
    {
        var bytes = new HeadStream(file, name);
        await bytes.FillAsync(isLive, cancellationToken);
        if (IsCompressed(bytes.Head))
        {
            bytes = new HeadStream(Unpack(bytes), name);
            await bytes.FillAsync(isLive, cancellationToken);
        }

        if (BinaryKind.Of(bytes.Head) is { } binary)
            throw new CliException(ExitCode.Failed, $"{name} is {binary.What}.", binary.NextStep, "BadInput");

        var (found, markBytes) = TextEncoding.Of(bytes.Head);
        bytes.Skip(markBytes);
        if (markBytes == 0 && (encoding is not null || isExact))
            found = encoding ?? Encoding.UTF8;
        if (found is UTF8Encoding)
            return new InputText(bytes) { MarkBytes = markBytes };

        var strict = Encoding.GetEncoding(found.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        var text = new HeadStream(Encoding.CreateTranscodingStream(bytes, strict, utf8), name);
        await text.FillAsync(isLive, cancellationToken);
        return new InputText(text) { EncodingName = found.WebName };
    }

    /// <summary>True if import would not treat a file that starts with these bytes as plain UTF-8.</summary>
    public static bool IsEncoded(ReadOnlySpan<byte> head) =>
        IsCompressed(head) || BinaryKind.Of(head) is not null || TextEncoding.Of(head) is not (UTF8Encoding, 0);

    public ValueTask DisposeAsync() => Text.DisposeAsync();

    private static bool IsCompressed(ReadOnlySpan<byte> head) => head is [0x1f, 0x8b, 8, ..] or [0x28, 0xb5, 0x2f, 0xfd, ..];

    // System.IO.Compression.GZipStream does not detect a truncated file.
    private static Stream Unpack(HeadStream bytes) =>
        bytes.Head[0] == 0x1f
            ? new GZipInputStream(bytes, HeadStream.LimitBytes)
            : new DecompressionStream(bytes, HeadStream.LimitBytes, leaveOpen: false);
}
