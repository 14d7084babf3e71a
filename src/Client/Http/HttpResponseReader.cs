using System.Globalization;
using System.Net;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Reads the only response of an HTTP/1.1 connection, for <see cref="BlockingHttpHandler"/>.</summary>
internal static class HttpResponseReader
{
    private const int LineLimitBytes = 16 * 1024;
    private const int HeaderLimit = 128;
    private const int BodyLimitBytes = 256 * 1024 * 1024;

    /// <exception cref="IOException">The connection failed, or ended too early.</exception>
    /// <exception cref="InvalidDataException">The response is malformed or too large.</exception>
    public static HttpResponseMessage Read(Stream stream)
    {
        if (ReadLine(stream).Split(' ') is not ["HTTP/1.1" or "HTTP/1.0", { Length: 3 } status, ..]) throw Malformed();
        var headers = ReadHeaders(stream);
        using var body = new MemoryStream();
        if (headers.ContainsKey("Transfer-Encoding")) CopyChunks(stream, body);
        else if (headers.TryGetValue("Content-Length", out var length)) CopyExactly(stream, body, NumberOf(length, NumberStyles.None));
        else CopyAtMost(stream, body, int.MaxValue);

        var response = new HttpResponseMessage((HttpStatusCode)NumberOf(status, NumberStyles.None))
        {
            Content = new ByteArrayContent(body.GetBuffer(), 0, (int)body.Length),
        };
        foreach (var (name, value) in headers)
        {
            if (!response.Headers.TryAddWithoutValidation(name, value)) response.Content.Headers.TryAddWithoutValidation(name, value);
        }

        return response;
    }

    private static Dictionary<string, string> ReadHeaders(Stream stream)
    {
        var headers = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        for (var count = 0; count < HeaderLimit; count++)
        {
            var line = ReadLine(stream);
            if (line.Length == 0) return headers;
            if (line.Split(':', 2, StringSplitOptions.TrimEntries) is not [var name, var value]) break;
            headers[name] = value;
        }

        throw Malformed();
    }

    private static void CopyChunks(Stream stream, MemoryStream body)
    {
        while (true)
        {
            var length = NumberOf(ReadLine(stream).Split(';')[0], NumberStyles.HexNumber);
            if (length == 0) return;
            CopyExactly(stream, body, length);
            if (ReadLine(stream).Length > 0) throw Malformed();
        }
    }

    private static void CopyExactly(Stream stream, MemoryStream body, int length)
    {
        var end = body.Length + length;
        CopyAtMost(stream, body, length);
        if (body.Length < end) throw Truncated();
    }

    private static void CopyAtMost(Stream stream, MemoryStream body, int length)
    {
        Span<byte> buffer = stackalloc byte[4096];
        while (length > 0)
        {
            var count = stream.Read(buffer[..Math.Min(length, buffer.Length)]);
            if (count == 0) return;
            if (body.Length + count > BodyLimitBytes) throw new InvalidDataException("it is too large");
            body.Write(buffer[..count]);
            length -= count;
        }
    }

    private static string ReadLine(Stream stream)
    {
        var line = new StringBuilder();
        while (line.Length < LineLimitBytes)
        {
            var next = stream.ReadByte();
            if (next < 0) throw Truncated();
            if (next == '\n') return line.ToString().TrimEnd('\r');
            line.Append((char)next);
        }

        throw Malformed();
    }

    private static int NumberOf(string text, NumberStyles style) =>
        int.TryParse(text, style, CultureInfo.InvariantCulture, out var number) && number >= 0 ? number : throw Malformed();

    private static InvalidDataException Malformed() => new("it is not valid HTTP");

    private static IOException Truncated() => new("The connection closed before the end of the response.");
}
