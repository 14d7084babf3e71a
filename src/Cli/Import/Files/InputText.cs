using System.IO.Compression;
using System.Text;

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
    /// <param name="encoding">The encoding that the user specified, or null for UTF-8. A byte order mark overrides it.</param>
    /// <param name="isExact">True if the user has asked for the raw bytes, which may then resemble UTF-16.</param>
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

        var marked = TextEncoding.OfMark(bytes.Head);
        var markBytes = marked.Preamble.Length;
        if (markBytes == 0 && encoding is null && !isExact && TextEncoding.IsUnmarkedUtf16(bytes.Head))
        {
            throw new CliException(
                ExitCode.Failed, $"{name} is not UTF-8. It appears to be UTF-16 without a byte order mark.",
                "Specify its encoding: --encoding utf-16le or --encoding utf-16be.", "BadInput");
        }

        bytes.Skip(markBytes);
        var found = markBytes > 0 ? marked : encoding ?? Encoding.UTF8;
        if (found is UTF8Encoding)
            return new InputText(bytes) { MarkBytes = markBytes };

        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        var text = new HeadStream(Encoding.CreateTranscodingStream(bytes, TextEncoding.Strict(found), utf8), name);
        await text.FillAsync(isLive, cancellationToken);
        return new InputText(text) { EncodingName = found.WebName };
    }

    /// <summary>True if import would not treat a file that starts with these bytes as plain UTF-8.</summary>
    public static bool IsEncoded(ReadOnlySpan<byte> head) =>
        IsCompressed(head) || BinaryKind.Of(head) is not null || !TextEncoding.OfMark(head).Preamble.IsEmpty
        || TextEncoding.IsUnmarkedUtf16(head);

    public ValueTask DisposeAsync() => Text.DisposeAsync();

    private static bool IsCompressed(ReadOnlySpan<byte> head) => head is [0x1f, 0x8b, 8, ..] or [0x28, 0xb5, 0x2f, 0xfd, ..];

    // GZipStream detects a truncated file only with UseStrictValidation, which the project file sets.
    private static Stream Unpack(HeadStream bytes) =>
        bytes.Head[0] == 0x1f
            ? new GZipStream(bytes, CompressionMode.Decompress)
            : new ZstandardStream(bytes, CompressionMode.Decompress);
}
