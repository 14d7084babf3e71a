using System.CommandLine;
using System.Text.Json;

namespace AkkaKv.Cli;

internal static class TransactionCommand
{
    private const string Description =
        "Run a transaction on strong keys. Prints its results as JSON. With --json, the error for a failed condition has its index in "
        + "'condition'.";

    public static Command Create(Terminal terminal)
    {
        var file = new Argument<string>("FILE") { Description = "JSON file with the lists 'if' and 'then', or - for standard input" };
        var encoding = new Option<string?>("--encoding")
        {
            Description = "Encoding of a file that is not UTF-8 and has no byte order mark, such as windows-1252",
            HelpName = "NAME",
        };
        var command = new Command("txn", Description) { file, encoding };
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "Timeout, including retries");
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var body = await ReadAsync(parsed.GetRequiredValue(file), parsed.GetValue(encoding), terminal, cancellationToken);
            var request = KvRequest.Transaction(body) with { IsLongRunning = TransactionFile.IsLarge(body.Span) };
            var response = await SendAsync(connection, request, client.TimeoutOf(parsed), cancellationToken);
            if (!response.IsSuccess)
                throw response.ToException();
            terminal.WriteLine(ResultsOf(response));
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(
        string path, string? encodingName, Terminal terminal, CancellationToken cancellationToken)
    {
        var encoding = encodingName is null ? null : TextEncoding.Named(encodingName);
        if (path == "-") return await TransactionFile.ReadAsync(terminal.Input, "standard input", encoding, cancellationToken);
        if (Directory.Exists(path)) throw CliException.Usage($"{path} is a directory.", "Pass a JSON file.");
        await using var file = File.OpenRead(path);
        return await TransactionFile.ReadAsync(file, path, encoding, cancellationToken);
    }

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
