using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a client has proved that it is a user.</summary>
internal enum LoginMethod
{
    Password,
    OldPassword,
    Certificate,
}

/// <summary>The logins of one user. Not thread-safe.</summary>
/// <remarks>
/// Each password has its own <see cref="Caller"/>, and so do certificates. Dropping a password therefore ends only the logins that used it.
/// </remarks>
internal sealed class Account(AccessUser initial)
{
    /// <summary>The caller of all clients that log in with a certificate.</summary>
    public Caller CertificateCaller { get; } = new(initial);

    /// <summary>The current password, followed by the old one during a rotation. Replaced, never modified.</summary>
    public AccountPassword[] Passwords { get; private set; } = [];

    /// <summary>Applies the user's passwords and grants. Returns true if a password is new.</summary>
    public bool Update(AccessUser user)
    {
        var before = Passwords;
        PasswordHash[] hashes = user.OldPassword is { } old ? [user.Password, old] : [user.Password];
        Passwords = [.. hashes.Select(hash => Array.Find(before, kept => kept.Hash == hash) ?? new(hash, new Caller(user)))];
        foreach (var dropped in before.Except(Passwords)) dropped.Caller.Revoke();
        foreach (var password in Passwords) password.Caller.Update(user.Grants);
        CertificateCaller.Update(user.Grants);
        return Passwords.Except(before).Any();
    }

    public LoginMethod MethodOf(AccountPassword password) => password == Passwords[0] ? LoginMethod.Password : LoginMethod.OldPassword;

    /// <summary>Ends all logins.</summary>
    public void Revoke()
    {
        CertificateCaller.Revoke();
        foreach (var password in Passwords) password.Caller.Revoke();
    }
}

/// <summary>A password of an <see cref="Account"/>, and the caller of the clients that log in with it.</summary>
internal sealed class AccountPassword(PasswordHash hash, Caller caller)
{
    public PasswordHash Hash => hash;

    public Caller Caller => caller;

    /// <summary>One digest for each Unicode form in which clients send the password.</summary>
    public RecentDigests Verified { get; } = new(limit: 4);
}
