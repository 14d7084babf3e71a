using System.CommandLine;
using System.Security.Cryptography;

namespace AkkaKv.Cli;

/// <summary>The options that supply a user's new password.</summary>
internal sealed class NewPasswordOptions
{
    private readonly Option<string?> _file = new("--password-file")
    {
        Description = "File that contains the new password; a final line break is ignored [default: a prompt, or standard input]",
        HelpName = "FILE",
    };

    private readonly Option<bool>? _none;

    /// <param name="command">The command that gets the options.</param>
    /// <param name="isOptional">True to offer <c>--no-password</c>.</param>
    public NewPasswordOptions(Command command, bool isOptional)
    {
        command.Add(_file);
        if (isOptional) command.Add(_none = new("--no-password") { Description = "The user logs in only with a client certificate" });
    }

    public bool IsOmitted(ParseResult parsed) => _none is not null && parsed.GetValue(_none);

    /// <summary>Reads the password. Every user must have a hash, so <c>--no-password</c> yields one that nobody knows.</summary>
    public Task<string> ReadAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellationToken) =>
        !IsOmitted(parsed) ? PasswordInput.ReadNewAsync(parsed.GetValue(_file), terminal, cancellationToken)
        : parsed.GetValue(_file) is null ? Task.FromResult(RandomNumberGenerator.GetHexString(64))
        : throw CliException.Usage("--password-file cannot be combined with --no-password.");
}
