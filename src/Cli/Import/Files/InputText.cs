using System.Text;
using ICSharpCode.SharpZipLib.GZip;
using ZstdSharp;

namespace AkkaKv.Cli;

/// <summary>The text of a file as UTF-8. This is the one place that knows of compression and encodings.</summary>
internal sealed class InputText : IAsyncDisposable
{
    private readonly Stream _file;

    private InputText(Stream file, HeadStream text) => (_file, Text) = (file, text);

    /// <summary>The text, after any byte order mark.</summary>
    public HeadStream Text { get; }

    /// <summary>The length of the byte order mark of a file in UTF-8; 0 in all others.</summary>
    public int MarkBytes { get; private init; }

    public string EncodingName { get; private init; } = "utf-8";

    public double? Progress => _file.CanSeek && _file.Length > 0 ? (double)_file.Position / _file.Length : null;

    /// <param name="file">The bytes of the file.</param>
    /// <param name="name">The display name of the file.</param>
    /// <param name="encoding">The encoding that the user has named; null to find it.</param>
    /// <param name="isExact">True if every byte counts, so that only a byte order mark tells of another encoding than UTF-8.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
    /// <exception cref="CliException">The file is not text, or is damaged.</exception>
    public static async Task<InputText> OpenAsync(Stream file, string name, Encoding? encoding, bool isExact, CancellationToken cancellationToken)
    {
        // A pipe may be filled by hand, or slowly.
        var isLive = !file.CanSeek;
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
            return new InputText(file, bytes) { MarkBytes = markBytes };

        var strict = Encoding.GetEncoding(found.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        var text = new HeadStream(Encoding.CreateTranscodingStream(bytes, strict, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false)), name);
        await text.FillAsync(isLive, cancellationToken);
        return new InputText(file, text) { EncodingName = found.WebName };
    }

    /// <summary>True if import would take bytes at the beginning of a file for something else than UTF-8.</summary>
    public static bool IsEncoded(ReadOnlySpan<byte> head) =>
        IsCompressed(head) || BinaryKind.Of(head) is not null || TextEncoding.Of(head) is not (UTF8Encoding, 0);

    public ValueTask DisposeAsync() => Text.DisposeAsync();

    private static bool IsCompressed(ReadOnlySpan<byte> head) => head is [0x1f, 0x8b, 8, ..] or [0x28, 0xb5, 0x2f, 0xfd, ..];

    // .NET's own GZipStream takes a file that is cut off for a whole one.
    private static Stream Unpack(HeadStream bytes) =>
        bytes.Head[0] == 0x1f
            ? new GZipInputStream(bytes, HeadStream.LimitBytes)
            : new DecompressionStream(bytes, HeadStream.LimitBytes, leaveOpen: false);
}
