using System.Globalization;

namespace AkkaKv.Cli;

/// <summary>A Redis server and its credentials. Messages never quote the URL, because it may contain a password.</summary>
/// <param name="Host">A name or an IP address, without brackets.</param>
/// <param name="Port">The TCP port.</param>
internal sealed record RedisAddress(string Host, int Port)
{
    public const string Option = "--redis";
    public const string UserVariable = "AKKAKV_REDIS_USER";
    public const string PasswordVariable = "AKKAKV_REDIS_PASSWORD";
    public const string PasswordFileVariable = "AKKAKV_REDIS_PASSWORD_FILE";

    private const int DefaultPort = 6379;

    private const string Forms = "Use redis://USER:PASSWORD@HOST:PORT/DATABASE, or rediss:// for TLS. Only HOST is required. "
        + $"Percent-encode special characters in the password, or put it in {PasswordVariable}.";

    public bool UsesTls { get; init; }

    public string? User { get; init; }

    public string? Password { get; init; }

    /// <summary>The database to copy; null for all of them.</summary>
    public int? Database { get; init; }

    /// <summary>Parses a URL. Credentials that it lacks are read from the environment.</summary>
    /// <exception cref="CliException">The URL is invalid, or the credentials are incomplete.</exception>
    public static RedisAddress Parse(string text, Func<string, string?> environment)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url.Host.Length == 0 || url.Port == 0
            || url.Scheme is not ("redis" or "rediss" or "valkey" or "valkeys"))
            throw CliException.Usage($"The value of {Option} is not a valid Redis URL.", Forms);
        if (url.Query.Length > 0 || url.Fragment.Length > 0)
            throw CliException.Usage("The Redis URL must not have a query or a fragment.", Forms);
        var (user, password) = CredentialsOf(url, environment);
        if (user is not null && password is null)
            throw CliException.Usage("The Redis user has no password.", $"Set {PasswordVariable} or {PasswordFileVariable}.");
        return new RedisAddress(url.IdnHost, url.Port < 0 ? DefaultPort : url.Port)
        {
            UsesTls = url.Scheme is "rediss" or "valkeys",
            User = user,
            Password = password,
            Database = DatabaseOf(url),
        };
    }

    public override string ToString() => Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";

    private static int? DatabaseOf(Uri url) => url.AbsolutePath.Trim('/') switch
    {
        "" => null,
        var path when int.TryParse(path, NumberStyles.None, CultureInfo.InvariantCulture, out var database) => database,
        _ => throw CliException.Usage("The path of the Redis URL must be a database number.", Forms),
    };

    private static (string? User, string? Password) CredentialsOf(Uri url, Func<string, string?> environment)
    {
        var user = PasswordInput.FromVariable(environment, UserVariable);
        return url.UserInfo.Split(':', 2).Select(part => NullIfEmpty(Uri.UnescapeDataString(part))).ToList() switch
        {
            [var name, var password] => (name ?? user, password ?? PasswordOf(environment)),
            [var name] when PasswordOf(environment) is { } password => (name ?? user, password),
            // As in redis-cli, a single word is the password.
            var words => (user, words[0]),
        };
    }

    private static string? PasswordOf(Func<string, string?> environment) =>
        (PasswordInput.FromVariable(environment, PasswordVariable), PasswordInput.FromVariable(environment, PasswordFileVariable)) switch
        {
            (var password, null) => password,
            (null, var file) => PasswordInput.FromFile(file),
            _ => throw CliException.Usage($"Both {PasswordVariable} and {PasswordFileVariable} are set.", "Unset one of them."),
        };

    private static string? NullIfEmpty(string? text) => text is "" ? null : text;
}
