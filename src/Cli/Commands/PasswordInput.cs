using System.Text;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Reads a password from a file, standard input or a hidden prompt.</summary>
internal static class PasswordInput
{
    /// <summary>Far more than a node accepts, so that the node reports the exact limit.</summary>
    private const int LimitBytes = 1024;

    /// <summary>Reads a new password. Without a file, it prompts twice on a terminal, and otherwise reads standard input.</summary>
    public static async Task<string> ReadNewAsync(string? file, Terminal terminal, CancellationToken cancellationToken)
    {
        if (file is not (null or "-")) return FromFile(file);
        if (!terminal.InputIsTerminal)
            return await Task.Run(() => Read(terminal.Input, "standard input"), cancellationToken).WaitAsync(cancellationToken);
        var console = terminal.ErrorConsole();
        if (!console.Profile.Capabilities.Interactive)
            throw CliException.Usage("Cannot prompt for the password.", "Pass it with --password-file or through a pipe.");
        var password = await console.PromptAsync(new TextPrompt<string>("Password:").Secret(mask: null), cancellationToken);
        var repeated = await console.PromptAsync(new TextPrompt<string>("Repeat the password:").Secret(mask: null), cancellationToken);
        return password == repeated ? password : throw CliException.Usage("The passwords do not match.");
    }

    /// <param name="path">The file.</param>
    /// <param name="kind">What errors call the secret.</param>
    /// <exception cref="CliException">The file cannot be read or does not contain a secret.</exception>
    public static string FromFile(string path, string kind = "password")
    {
        try
        {
            using var file = File.OpenRead(path);
            return Read(file, path, kind);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw CliException.Usage($"The {kind} file cannot be read: {error.Message}");
        }
    }

    /// <summary>Reads a credential from the environment, without the line break that a secret made with <c>echo</c> ends in.</summary>
    /// <returns>Null if the variable is unset or empty.</returns>
    public static string? FromVariable(Func<string, string?> environment, string name) =>
        Trimmed(environment(name) ?? "") is { Length: > 0 } value ? value : null;

    /// <summary>Drops the byte order mark and the final line break that editors add. Spaces are part of the password.</summary>
    private static string Trimmed(string text) => text.TrimStart('\uFEFF').TrimEnd('\r', '\n');

    private static string Read(Stream source, string name, string kind = "password")
    {
        var buffer = new byte[LimitBytes + 1];
        var bytes = buffer.AsSpan(0, source.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false));
        if (bytes.Length > LimitBytes) throw CliException.Usage($"The {kind} in {name} is too long.");
        // Windows PowerShell saves redirected output as UTF-16 with a byte order mark.
        var encoding = TextEncoding.Strict(TextEncoding.OfMark(bytes));
        string text;
        try
        {
            text = encoding.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            throw CliException.Usage($"The {kind} in {name} is not valid {(encoding is UTF8Encoding ? "UTF-8" : "UTF-16")}.");
        }

        return Trimmed(text) is { Length: > 0 } password
            ? password
            : throw CliException.Usage($"There is no {kind} in {name}.");
    }
}
