using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Builds access policies whose passwords are quick to verify.</summary>
internal static class TestPolicy
{
    /// <summary>An enforced policy: root administers everything, app writes under app/ and reads under shared/.</summary>
    public static AccessPolicy Enforced { get; } = AccessPolicy.Empty.WithMode(AccessMode.Enforced)
        .User("root").Grant("root", AccessRight.Admin, "")
        .User("app").Grant("app", AccessRight.Write, "app/").Grant("app", AccessRight.Read, "shared/");

    public static string PasswordOf(string name) => $"secret of {name}";

    public static AccessPolicy User(this AccessPolicy policy, string name) =>
        policy.WithUser(name, Passwords.Hash(PasswordOf(name), iterations: 1));

    public static AccessPolicy Grant(this AccessPolicy policy, string name, AccessRight right, string prefix) =>
        policy.WithGrant(name, [.. Encoding.UTF8.GetBytes(prefix)], right);

    public static (string, string) Basic(string name, string? password = null) =>
        ("Authorization", "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{name}:{password ?? PasswordOf(name)}")));
}
