using System.Text;
using System.Text.Unicode;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>Reads a password from a file, standard input or a hidden prompt.</summary>
internal static class PasswordInput
{
    /// <summary>Far more than a node accepts, so that the node reports the exact limit.</summary>
    private const int LimitBytes = 512;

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

    /// <exception cref="CliException">The file cannot be read or does not contain a password.</exception>
    public static string FromFile(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            return Read(file, path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw CliException.Usage($"The password file cannot be read: {error.Message}");
        }
    }

    /// <summary>Drops the byte order mark and the final line break that editors add. Spaces are part of the password.</summary>
    private static string Read(Stream source, string name)
    {
        var buffer = new byte[LimitBytes + 1];
        var bytes = buffer.AsSpan(0, source.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false));
        if (bytes.Length > LimitBytes) throw CliException.Usage($"The password in {name} is too long.");
        if (!Utf8.IsValid(bytes)) throw CliException.Usage($"The password in {name} is not valid UTF-8.");
        return Encoding.UTF8.GetString(bytes).TrimStart('\uFEFF').TrimEnd('\r', '\n') is { Length: > 0 } password
            ? password
            : throw CliException.Usage($"There is no password in {name}.");
    }
}
