using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Edits an <see cref="AccessPolicy"/>, and puts it into the next ring. Pure.</summary>
/// <remarks>
/// An invalid edit throws <see cref="RingChangeException"/>. Edits are idempotent, because a proposal is applied again if another ring is
/// decided first, and that ring may already contain it.
/// </remarks>
internal static class AccessEdits
{
    private static readonly Comparer<ImmutableArray<byte>> ByteOrder =
        Comparer<ImmutableArray<byte>>.Create((left, right) => left.AsSpan().SequenceCompareTo(right.AsSpan()));

    public static AccessPolicy WithMode(this AccessPolicy policy, AccessMode mode) => policy with { Mode = mode };

    public static AccessPolicy WithUser(this AccessPolicy policy, string name, PasswordHash password)
    {
        Invariant.Assert(AccessUser.IsValidName(name));
        if (policy.Find(name) is { } existing)
        {
            return existing.Password == password ? policy
                : throw new RingChangeException($"The user '{name}' already exists. To change its password, run 'akkakv user password'.");
        }

        var users = policy.Users.Add(new AccessUser(name, password, []));
        return policy with
        {
            Users = [.. users.OrderBy(user => user.Name, StringComparer.Ordinal)],
            Revocations = policy.Revocations.With(name, policy.Revocations.Forgotten),
        };
    }

    /// <summary>Gives a cluster without users its first administrator, and enforces access control.</summary>
    public static AccessPolicy WithFirstAdmin(this AccessPolicy policy, string name, PasswordHash password) =>
        policy.Users.All(user => user.Name == name && user.Password == password)
            ? policy.WithUser(name, password).WithGrant(name, [], AccessRight.Admin).WithMode(AccessMode.Enforced)
            : throw new RingChangeException("The cluster already has users. Run 'akkakv user list' to see them and the access mode.");

    public static AccessPolicy WithoutUser(this AccessPolicy policy, string name) =>
        policy with { Users = policy.Users.RemoveAll(user => user.Name == name) };

    /// <summary>Removes a user, and revokes its certificates so that they cannot log in as a later user of the same name.</summary>
    public static AccessPolicy WithoutUserAndCertificates(this AccessPolicy policy, string name, DateTimeOffset now) =>
        policy.Find(name) is null ? policy : policy.WithoutCertificates(name, now).WithoutUser(name);

    /// <summary>Revokes the certificates of a user that were issued before a time.</summary>
    public static AccessPolicy WithoutCertificates(this AccessPolicy policy, string name, DateTimeOffset issuedBefore) =>
        policy with { Revocations = policy.Revocations.With(policy.Require(name).Name, issuedBefore.ToUnixTimeMilliseconds()) };

    public static AccessPolicy WithPassword(this AccessPolicy policy, string name, PasswordHash password) =>
        policy.Edit(name, user => user with { Password = password, OldPassword = null });

    /// <summary>Sets a new password, and keeps the current one as the old password.</summary>
    public static AccessPolicy WithRotatedPassword(this AccessPolicy policy, string name, PasswordHash password) =>
        policy.Edit(name, user =>
        {
            if (user.Password == password) return user;
            if (user.OldPassword is not null)
            {
                throw new RingChangeException(
                    $"The user '{name}' already has two passwords. "
                    + "When no client uses the old one, run 'akkakv user drop-old-password', and then retry.");
            }

            return user.Password.IsComparableTo(password)
                ? user with { Password = password, OldPassword = user.Password }
                : throw new RingChangeException($"The password of '{name}' was changed during this request. Retry it.");
        });

    public static AccessPolicy WithoutOldPassword(this AccessPolicy policy, string name) =>
        policy.Edit(name, user => user with { OldPassword = null });

    /// <summary>Replaces the user's right to exactly this prefix. <see cref="AccessRight.None"/> removes the grant.</summary>
    public static AccessPolicy WithGrant(this AccessPolicy policy, string name, ImmutableArray<byte> prefix, AccessRight right) =>
        policy.Edit(name, user =>
        {
            var grants = user.Grants.RemoveAll(grant => grant.Prefix.SequenceEqual(prefix));
            if (right != AccessRight.None) grants = grants.Add(new AccessGrant(prefix, right));
            return user with { Grants = [.. grants.OrderBy(grant => grant.Prefix, ByteOrder)] };
        });

    /// <summary>Changes the rates that are not null. 0 removes a limit.</summary>
    public static AccessPolicy WithLimit(this AccessPolicy policy, string name, long? requests, long? bytes) => policy.Edit(
        name, user => user with { Limit = new RateLimit(requests ?? user.Limit.RequestsPerSecond, bytes ?? user.Limit.BytesPerSecond) });

    public static AccessUser Require(this AccessPolicy policy, string name) =>
        policy.Find(name) ?? throw new RingChangeException($"There is no user '{name}'. Run 'akkakv user list' to list the users.");

    /// <summary>The next ring, with a new policy; null if the ring already has that policy. No partition is affected.</summary>
    public static RingDocument? Apply(RingDocument ring, AccessPolicy policy)
    {
        policy = policy with { Revocations = policy.Revocations.Bounded(policy.Users) };
        var encoded = AccessPolicyCodec.Encode(policy);
        if (encoded.AsSpan().SequenceEqual(AccessPolicyCodec.Encode(ring.Access))) return null;
        if (Validate(ring.Access, policy, encoded.Length) is { } error) throw new RingChangeException(error);
        return ring with { Epoch = ring.Epoch + 1, Access = policy };
    }

    private static string? Validate(AccessPolicy before, AccessPolicy policy, int bytes)
    {
        if (policy.Users.Length > AccessPolicy.MaximumUsers)
            return $"A cluster can have at most {AccessPolicy.MaximumUsers} users. Remove one first.";
        if (policy.Users.FirstOrDefault(user => user.Grants.Length > AccessPolicy.MaximumGrants) is { } full)
            return $"A user can have at most {AccessPolicy.MaximumGrants} grants. Grant '{full.Name}' a shorter prefix instead.";
        if (bytes > AccessPolicy.MaximumBytes)
            return $"The users and their grants would exceed {AccessPolicy.MaximumBytes / 1024} KiB. Remove some, or use shorter prefixes.";
        // An admin token does not count, because it is a setting of individual nodes. But a cluster that starts enforced has nothing else.
        return LacksAdmin(policy) && !LacksAdmin(before)
            ? "Enforced access control needs at least one user with the admin right to all keys. "
                + "Run 'akkakv user grant NAME admin --all' first."
            : null;
    }

    private static bool LacksAdmin(AccessPolicy policy) =>
        policy.Mode == AccessMode.Enforced && !policy.Users.Any(user => user.IsClusterAdmin);

    private static AccessPolicy Edit(this AccessPolicy policy, string name, Func<AccessUser, AccessUser> edit)
    {
        var user = policy.Require(name);
        return policy with { Users = policy.Users.Replace(user, edit(user)) };
    }
}
