using System.CommandLine;
using System.Text;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

internal static class TransactionCommand
{
    /// <summary>The node's limit for a JSON body.</summary>
    private const int LimitBytes = 2 * Transact.MaximumBytes;

    public static Command Create(Terminal terminal)
    {
        var file = new Argument<string>("FILE") { Description = "JSON file with the lists 'if' and 'then', or - for standard input" };
        var command = new Command("txn", "Run a transaction on strong keys. Prints its results as JSON.") { file };
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout, including retries");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var request = KvRequest.Transaction(await ReadAsync(parsed.GetRequiredValue(file), terminal, cancellationToken));
            var response = await SendAsync(connection, request, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess)
                throw response.ToException();
            terminal.WriteLine(ResultsOf(response));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(string path, Terminal terminal, CancellationToken cancellationToken)
    {
        if (Directory.Exists(path)) throw CliException.Usage($"{path} is a directory.", "Pass a JSON file.");
        await using var file = path == "-" ? null : File.OpenRead(path);
        var buffer = new byte[LimitBytes + 1];
        var length = await (file ?? terminal.Input).ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken);
        return length <= LimitBytes
            ? ToUtf8(buffer.AsMemory(0, length))
            : throw CliException.Usage($"The transaction is larger than {LimitBytes:N0} bytes.", "Split it into smaller ones.");
    }

    /// <summary>Windows PowerShell writes files as UTF-16.</summary>
    private static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> text) => text.Span is [0xff, 0xfe, ..]
        ? Encoding.UTF8.GetBytes(Encoding.Unicode.GetString(text.Span[2..]))
        : text;

    private static async Task<KvResponse> SendAsync(KvClient client, KvRequest request, TimeSpan timeout, CancellationToken cancellation)
    {
        const string Advice = "The transaction may have been applied. Read its keys before you run it again.";
        try
        {
            return await client.SendAsync(request, timeout, cancellation);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            throw new CliException(ExitCode.Interrupted, "Interrupted.", Advice, "Interrupted");
        }
        catch (CliException e) when (e.IsOutcomeUnknown)
        {
            throw new CliException(e.ExitCode, e.Message, Advice, "Timeout");
        }
    }

    private static string ResultsOf(KvResponse response)
    {
        try
        {
            using var json = JsonDocument.Parse(response.Body);
            _ = json.RootElement.GetProperty("results");
            return json.RootElement.GetRawText();
        }
        catch (Exception exception) when (exception is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw CliException.BadResponse(response.Server, new FormatException("the results are missing.", exception));
        }
    }
}
