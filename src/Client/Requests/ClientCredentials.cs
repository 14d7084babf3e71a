using System.Text;

namespace AkkaKv.Protocol;

/// <summary>The user name and password with which a client logs in. A class, because a record would print the password.</summary>
internal sealed class ClientCredentials
{
    private ClientCredentials(string pair) => (Pair, Basic) = (pair, Convert.ToBase64String(Encoding.UTF8.GetBytes(pair)));

    /// <summary><c>USER:PASSWORD</c>, for <see cref="LaneHello.Credentials"/>.</summary>
    public string Pair { get; }

    /// <summary>The parameter of HTTP Basic authentication.</summary>
    public string Basic { get; }

    /// <summary>Validates a client's options. Returns null for an anonymous client.</summary>
    /// <exception cref="ArgumentException">Only one of the two is set, or the name contains a colon.</exception>
    public static ClientCredentials? Of(string? user, string? password) => (user, password) switch
    {
        (null or "", null or "") => null,
        (null or "", _) => throw new ArgumentException("Password is set, but User is not. Set both, or neither."),
        (_, null or "") => throw new ArgumentException("User is set, but Password is not. Set both, or neither."),
        _ when user.Contains(':', StringComparison.Ordinal) =>
            throw new ArgumentException("User must not contain a colon. Put the password in Password."),
        _ => new ClientCredentials($"{user}:{password}"),
    };
}
