using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>An access policy with an admin, and the user <c>ann</c>, who may write <c>app/</c> and read <c>shared/</c>.</summary>
internal static class TestUsers
{
    /// <summary>Contains a colon and a non-ASCII letter, which the encodings must preserve.</summary>
    public const string Password = "open:sésame";

    public const string Ann = $"ann:{Password}";
    public const string Root = $"root:{Password}";

    public static AccessPolicy Policy(AccessMode mode, string annsPassword = Password, AccessRight annsRight = AccessRight.Write) => new(
        mode,
        [
            new AccessUser("ann", HashOf(annsPassword), [Grant("app/", annsRight), Grant("shared/", AccessRight.Read)]),
            new AccessUser("root", HashOf(Password), [Grant("", AccessRight.Admin)]),
        ]);

    /// <summary>Replaces a cluster's policy, and waits until the node uses it.</summary>
    public static async Task UseAsync(this TestNode node, AccessPolicy policy)
    {
        var parts = node.Running.Parts;
        await parts.RingChanges.ChangeAccessAsync(_ => policy, CancellationToken.None);
        await Eventually.HoldsAsync(
            () => AccessPolicyCodec.Encode(parts.Context.Access.Policy!).SequenceEqual(AccessPolicyCodec.Encode(policy)),
            $"{node.Name} uses the new policy");
    }

    private static PasswordHash HashOf(string password) => Passwords.Hash(password, iterations: 1);

    private static AccessGrant Grant(string prefix, AccessRight right) => new([.. Encoding.UTF8.GetBytes(prefix)], right);
}
