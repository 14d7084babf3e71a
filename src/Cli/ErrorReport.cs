using System.Text;
using AkkaKv.Node;
using AkkaKv.Storage;

namespace AkkaKv.Cli;

/// <summary>Prints an error and its next step to standard error, as text or, with --json, as JSON.</summary>
internal static class ErrorReport
{
    /// <summary>Reports a failure, and returns the exit code for it.</summary>
    public static ExitCode Write(Exception exception, CommandText commands, IReadOnlyList<string> args, bool isJson, Terminal terminal)
    {
        if (exception is OutputClosedException) return ExitCode.OutputClosed;
        if (Explain(exception, terminal) is not { } explained)
        {
            terminal.Error.WriteLine(CliApplication.FaultPrefix + "this is a bug in akkakv; please report it with these lines:");
            terminal.Error.WriteLine(ArgumentSecrets.Mask(exception.ToString(), args));
            return ExitCode.Failed;
        }

        var message = ArgumentSecrets.Mask(commands.Complete(explained.Message), args);
        var nextStep = explained.NextStep is { } step ? ArgumentSecrets.Mask(commands.Complete(step), args) : null;
        if (isJson)
            WriteJson(explained, message, nextStep, terminal);
        else
            terminal.Warn(message, nextStep);
        return explained.ExitCode;
    }

    /// <summary>Converts errors that the user can fix. Returns null for a bug, which is printed with its stack trace.</summary>
    private static CliException? Explain(Exception exception, Terminal terminal) => exception switch
    {
        CliException explained => explained,
        OperationCanceledException when terminal.Stop.Token.IsCancellationRequested =>
            new CliException(ExitCode.Interrupted, "Interrupted.", error: "Interrupted"),
        NodeStartException => new CliException(ExitCode.Failed, exception.Message, error: "NodeStart"),
        SettingsException => new CliException(ExitCode.Usage, exception.Message, error: "Settings"),
        FileNotFoundException or DirectoryNotFoundException => new CliException(ExitCode.Usage, exception.Message, error: "NoFile"),
        StorageException => new CliException(ExitCode.Failed, exception.Message, error: "Storage"),
        UnauthorizedAccessException or IOException => new CliException(ExitCode.Failed, exception.Message, error: "InputOutput"),
        _ => null,
    };

    private static void WriteJson(CliException exception, string message, string? nextStep, Terminal terminal)
    {
        using var line = new MemoryStream();
        KvJson.Write(line, writer =>
        {
            writer.WriteStartObject();
            writer.WriteString("error", exception.Error);
            writer.WriteString("message", message);
            if (nextStep is not null)
                writer.WriteString("nextStep", nextStep);
            if (exception.Context is not null)
                writer.WriteString("context", exception.Context);
            if (exception.Condition is { } condition)
                writer.WriteNumber("condition", condition);
            writer.WriteNumber("exitCode", (int)exception.ExitCode);
            writer.WriteEndObject();
        });
        terminal.Error.WriteLine(Encoding.UTF8.GetString(line.ToArray()));
    }
}
