using System.CommandLine;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

internal static class WatchCommand
{
    private const string Description =
        "Print the changes to a key or prefix until Ctrl-C. Each line has put or delete, the key and the value, separated by tabs. "
        + "Rapid changes may be coalesced. If a node fails, the watch continues at another one. "
        + "A line with 'reset' means that changes may have been missed, and that all existing keys follow. "
        + "--json prints one event per line.";

    public static Command Create(Terminal terminal)
    {
        var command = new Command("watch", Description);
        var key = new KeyArgument(command, isOptional: true);
        var prefix = new Option<string?>("--prefix") { Description = "Watch the keys with this prefix; '' for all", HelpName = "PREFIX" };
        var existing = new Option<bool>("--existing") { Description = "Print the existing keys first" };
        var keysOnly = new Option<bool>("--keys-only") { Description = "Omit the values" };
        var resume = new Option<string?>("--resume") { Description = "Continue after this resumeToken from --json", HelpName = "TOKEN" };
        var limit = IntegerOption.Limit("Exit after this many puts and deletes [default: no limit]");
        command.Add(prefix);
        command.Add(existing);
        command.Add(keysOnly);
        command.Add(resume);
        command.Add(limit);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(10), "How long to wait for the watch to start");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            var request = TargetOf(key.ReadAll(parsed), parsed.GetValue(prefix), key.IsBase64(parsed)) with
            {
                IncludesExisting = parsed.GetValue(existing),
                OmitsValues = parsed.GetValue(keysOnly),
                ResumeToken = parsed.GetValue(resume) ?? "",
            };
            if (!key.IsBase64(parsed))
                Wildcards.Warn(request.Key.Span, terminal, "--prefix TEXT watches the keys that begin with TEXT, and --prefix '' all.");
            var printer = new WatchPrinter(terminal, request, client.IsJson(parsed), parsed.GetValue(limit) ?? long.MaxValue);
            var options = await client.ForLanesAsync(parsed, terminal, cancellationToken);
            options.WatchStartTimeout = options.Timeout;
            await using var connection = AkkaKvCluster.Connect(options);
            var watch = WatchAsync(connection, request, printer, cancellationToken);
            // Exit as soon as the pipe closes. Otherwise the command would not notice until the next change.
            if (terminal.Pipe is not null && await Task.WhenAny(watch, PipedOutput.WhenClosedAsync()) != watch)
                throw new OutputClosedException();
            return (int)await watch;
        });
        return command;
    }

    private static WatchKeys TargetOf(IReadOnlyList<byte[]> keys, string? prefix, bool isBase64) => (keys, prefix) switch
    {
        ([var key], null) => new WatchKeys(key),
        ([], { } text) when !isBase64 => new WatchKeys(text) { IsPrefix = true },
        ([], not null) => throw CliException.Usage("--key64 does not apply to --prefix."),
        _ => throw CliException.Usage("Specify either a KEY or --prefix.", "For example: `akkakv watch --prefix user/`."),
    };

    private static async Task<ExitCode> WatchAsync(IAkkaKvClient client, WatchKeys request, WatchPrinter printer, CancellationToken stop)
    {
        try
        {
            await foreach (var batch in client.WatchAsync(request, stop))
            {
                printer.Print(batch);
                if (printer.IsAtLimit)
                    break;
            }

            return ExitCode.Success;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // Ctrl-C is the usual way to end this command, so it needs no message.
            return ExitCode.Interrupted;
        }
        catch (AkkaKvException exception)
        {
            throw CliException.Of(exception);
        }
    }
}
