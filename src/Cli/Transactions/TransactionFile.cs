using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Reads the file of <c>akkakv txn</c>, in any encoding and compression that import reads.</summary>
internal static class TransactionFile
{
    /// <summary>The node's limit for a JSON body.</summary>
    private const int LimitBytes = 4 * Transact.MaximumBytes;

    /// <summary>A node treats no body with fewer entries and bytes as large.</summary>
    private const int SmallEntries = 1000;
    private const int SmallBytes = 3 * 1024 * 1024;

    /// <summary>Returns the body of the request.</summary>
    /// <param name="file">The bytes of the file. The method disposes the stream.</param>
    /// <param name="name">The display name of the file.</param>
    /// <param name="encoding">The encoding that the user specified, or null for UTF-8. A byte order mark overrides it.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="CliException">The file is too large, or is not JSON.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(
        Stream file, string name, Encoding? encoding, CancellationToken cancellationToken)
    {
        var text = await ReadTextAsync(file, name, encoding, cancellationToken);
        // The node rejects an empty body.
        if (text.IsEmpty) return text;
        if (!Utf8.IsValid(text.Span))
            throw CliException.Usage($"{name} is not UTF-8 text.", "Specify its encoding, such as --encoding windows-1252.");
        try
        {
            using var document = JsonDocument.Parse(text, JsonRecord.Options);
            return TransactionJson.Normalize(document.RootElement);
        }
        catch (JsonException exception)
        {
            var place = exception.LineNumber is { } line ? $"{name}:{line + 1}" : name;
            var reason = JsonRecord.Reason(exception, text.Span);
            throw CliException.Usage($"{place} is not valid JSON: {reason}.", "The file must contain one object with 'if' and 'then'.");
        }
        catch (InvalidOperationException)
        {
            // The parser finds an unpaired surrogate only when it decodes the string.
            throw CliException.Usage($"{name} has a string that is not valid Unicode.", "Put binary data in key64 or value64, as base64.");
        }
    }

    /// <summary>True if a node may work on a body from <see cref="ReadAsync"/> for longer than its timeout.</summary>
    public static bool IsLarge(ReadOnlySpan<byte> body)
    {
        if (body.Length > SmallBytes) return true;
        var reader = new Utf8JsonReader(body, isFinalBlock: false, new JsonReaderState(new JsonReaderOptions { MaxDepth = int.MaxValue }));
        var entries = 0;
        while (reader.Read())
        {
            if (reader is { CurrentDepth: 2, TokenType: JsonTokenType.StartObject }) entries++;
        }

        return entries > SmallEntries;
    }

    private static async Task<ReadOnlyMemory<byte>> ReadTextAsync(
        Stream file, string name, Encoding? encoding, CancellationToken cancellationToken)
    {
        await using var input = await InputText.OpenAsync(file, name, encoding, isExact: false, isLive: false, cancellationToken);
        var text = new ArrayBufferWriter<byte>();
        while (text.WrittenCount <= LimitBytes)
        {
            var count = await input.Text.ReadAsync(text.GetMemory(), cancellationToken);
            if (count == 0) return text.WrittenMemory;
            text.Advance(count);
        }

        throw CliException.Usage($"The transaction is larger than {LimitBytes:N0} bytes.", "Split it into smaller ones.");
    }
}
