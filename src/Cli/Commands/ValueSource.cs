using System.Text;

namespace AkkaKv.Cli;

/// <summary>Where put takes the value from: the command line, a file or standard input.</summary>
internal static class ValueSource
{
    /// <summary>The most that a node can be set to take (<c>akkakv.limits.value-bytes</c>).</summary>
    private const int LimitBytes = 1024 * 1024;

    private const string StandardInput = "-";

    /// <summary>Reads the value.</summary>
    /// <param name="typed">The VALUE on the command line, if there is one.</param>
    /// <param name="path">The file that --file names, if any.</param>
    /// <param name="terminal">Its input is read if neither is given, as etcdctl does.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
    /// <exception cref="CliException">There is no value, more than one, or it is too large.</exception>
    public static async Task<byte[]> ReadAsync(string? typed, string? path, Terminal terminal, CancellationToken cancellationToken)
    {
        const string NextStep = "Pass it as VALUE, from a file with --file, or through a pipe.";
        if (typed is not null && path is not null) throw CliException.Usage("put needs one value, not a VALUE and a --file.", NextStep);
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
        // A script may have left the value out by mistake: nothing is no value unless it is asked for.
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
