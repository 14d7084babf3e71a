using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary>The option <c>--key-file</c> of the backup commands.</summary>
internal sealed class BackupKeyOption
{
    public const string Name = "--key-file";

    private const int LongestFile = 1024;
    private const string HowToCreate = "For a new target, create a key with `openssl rand -hex 32 > FILE`.";

    private readonly Option<string?> _option = new(Name) { Description = "The key with which the target is encrypted", HelpName = "FILE" };

    public BackupKeyOption(Command command) => command.Add(_option);

    /// <summary>Returns null if the option is absent.</summary>
    /// <exception cref="CliException">The file cannot be read, or does not contain a key.</exception>
    public BackupKey? Read(ParseResult parsed)
    {
        if (parsed.GetValue(_option) is not { } path) return null;
        // An empty name often comes from an unset variable, and must not turn encryption off.
        if (string.IsNullOrWhiteSpace(path)) throw CliException.Usage($"{Name} is empty.", "Name the file that contains the key.");
        var text = new char[LongestFile + 1];
        int length;
        try
        {
            using var reader = new StreamReader(path);
            length = reader.ReadBlock(text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"The key file cannot be read: {e.Message}", HowToCreate);
        }

        return (length > LongestFile ? null : BackupKey.Parse(text.AsSpan(0, length))) ?? throw CliException.Usage(
            "The key file must contain 32 random bytes as 64 hexadecimal digits or in base64, and nothing else.", HowToCreate);
    }
}
