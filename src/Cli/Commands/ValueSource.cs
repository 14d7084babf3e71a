using System.Text;

namespace AkkaKv.Cli;

/// <summary>Reads the value for put from the command line, a file or standard input.</summary>
internal static class ValueSource
{
    /// <summary>The highest allowed value of <c>akkakv.limits.value-bytes</c>.</summary>
    private const int LimitBytes = 1024 * 1024;

    private const string StandardInput = "-";

    /// <summary>Reads the value.</summary>
    /// <param name="typed">The VALUE on the command line, if there is one.</param>
    /// <param name="path">The --file option, if any.</param>
    /// <param name="terminal">Provides standard input, which is read if neither is given, as in etcdctl.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="CliException">The value is missing, specified twice or too large.</exception>
    public static async Task<byte[]> ReadAsync(string? typed, string? path, Terminal terminal, CancellationToken cancellationToken)
    {
        const string NextStep = "Pass it as VALUE, from a file with --file, or through a pipe.";
        if (typed is not null && path is not null) throw CliException.Usage("put accepts VALUE or --file, but not both.", NextStep);
        if (typed is not (null or StandardInput)) return Encoding.UTF8.GetBytes(typed);
        if (path is not (null or StandardInput))
        {
            if (Directory.Exists(path)) throw CliException.Usage($"{path} is a directory.", "Pass a file to --file.");
            await using var file = File.OpenRead(path);
            return await ReadAsync(file, path, cancellationToken);
        }

        var isNamed = typed is not null || path is not null;
        if (!isNamed && terminal.InputIsTerminal) throw CliException.Usage("put needs a value.", NextStep);
        var value = await ReadAsync(terminal.Input, "standard input", cancellationToken);
        // A script may have omitted the value by mistake, so accept empty input only if standard input was requested explicitly.
        return value.Length > 0 || isNamed
            ? value
            : throw CliException.Usage("put needs a value, but standard input is empty.", "To store an empty value, pass ''.");
    }

    private static async Task<byte[]> ReadAsync(Stream source, string name, CancellationToken cancellationToken)
    {
        var buffer = new byte[LimitBytes + 1];
        var length = await source.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken);
        return length <= LimitBytes
            ? buffer[..length]
            : throw new CliException(
                ExitCode.Usage, $"The value in {name} is too large: the limit is {LimitBytes:N0} bytes.", error: "ValueTooLarge");
    }
}
