using System.Text;

namespace AkkaKv.Cli;

/// <summary>The user that the CLI logs in as. It comes from the environment, because other processes can read a command line.</summary>
internal sealed record UserLogin(string Name, string Password)
{
    public const string UserVariable = "AKKAKV_USER";
    public const string PasswordVariable = "AKKAKV_PASSWORD";
    public const string PasswordFileVariable = "AKKAKV_PASSWORD_FILE";

    /// <summary>The credentials for Basic authentication.</summary>
    public string Encoded => Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Name}:{Password}"));

    /// <summary>Returns null if no user is set.</summary>
    /// <exception cref="CliException">The password is missing, ambiguous or unreadable.</exception>
    public static UserLogin? Read(Terminal terminal)
    {
        if (Variable(UserVariable) is not { Length: > 0 } name) return null;
        if (name.Contains(':', StringComparison.Ordinal))
            throw CliException.Usage($"{UserVariable} must not contain a colon.", $"Put the password in {PasswordVariable}.");
        return new UserLogin(name, (Variable(PasswordVariable), Variable(PasswordFileVariable)) switch
        {
            ("", "") => throw CliException.Usage(
                $"{UserVariable} is set, but its password is not.", $"Set {PasswordVariable} or {PasswordFileVariable}."),
            (var password, "") => password,
            ("", var file) => PasswordInput.FromFile(file),
            _ => throw CliException.Usage($"Both {PasswordVariable} and {PasswordFileVariable} are set.", "Unset one of them."),
        });

        string Variable(string variable) => PasswordInput.FromVariable(terminal.Environment, variable) ?? "";
    }

    /// <summary>Returns the credentials in a server's URL, or null if it has none.</summary>
    public static UserLogin? Of(Uri server) => Uri.UnescapeDataString(server.UserInfo).Split(':', 2) switch
    {
        [var name, var password] => new UserLogin(name, password),
        _ => null,
    };

    public override string ToString() => Name;
}
