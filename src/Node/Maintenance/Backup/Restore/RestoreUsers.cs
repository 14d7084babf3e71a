using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which of a backup's users are restored. Pure.</summary>
/// <remarks>
/// A restore never changes the access mode or an existing user, so it cannot lock anyone out. It is refused instead if it would publish
/// protected keys. It adds users only to a cluster that has none, or to a new and empty one. Anywhere else, a missing user may have been
/// removed on purpose.
/// </remarks>
internal static class RestoreUsers
{
    /// <summary>The cluster's access policy after the restore.</summary>
    public static AccessPolicy Of(RingDocument ring, RestoreRequest request)
    {
        var policy = ring.Access;
        var isNewCluster = !request.Overwrite && !request.SkipExisting && ring.ClusterId != request.Source.ClusterId;
        if (!request.Prefix.IsEmpty || !(policy.Users.IsEmpty || isNewCluster)) return policy;
        var missing = request.Source.Access.Users.Where(user => policy.Find(user.Name) is null).ToList();
        var revocations = RevocationsOf(policy, request.Source.Access);
        if (missing.Count == 0 && revocations == policy.Revocations) return policy;
        return policy with
        {
            Users = [.. policy.Users.Concat(missing).OrderBy(user => user.Name, StringComparer.Ordinal)],
            Revocations = revocations,
        };
    }

    /// <summary>Rejects a restore that would let anonymous clients use keys that required a login.</summary>
    public static void RequireProtection(RingDocument ring, RestoreRequest request)
    {
        if (request.Source.Access.Mode != AccessMode.Enforced || ring.Access.Mode == AccessMode.Enforced) return;
        var command = ring.Access.Users.IsEmpty ? "akkakv user init NAME" : "akkakv user mode enforced";
        throw new RingChangeException(
            "The backup's cluster enforced access control, but this one does not, so anyone could use the restored keys. "
            + $"Run '{command}', and then restore as an administrator.");
    }

    /// <summary>The names of the backup's users that have the same password and grants in the policy.</summary>
    public static IEnumerable<string> Restored(AccessPolicy policy, RestoreRequest request) => request.Source.Access.Users
        .Where(user => policy.Find(user.Name) is { } other && Encode(other).AsSpan().SequenceEqual(Encode(user)))
        .Select(user => user.Name);

    /// <summary>Tells the operator how a policy differs from the backup's.</summary>
    public static IEnumerable<string> Warnings(AccessPolicy policy, RestoreRequest request)
    {
        var backup = request.Source.Access;
        if (request.Prefix.IsEmpty && backup.Users.Select(user => user.Name).Except(Restored(policy, request)).ToList() is [_, ..] names)
        {
            yield return $"These users of the backup were not restored, because this cluster has its own: {string.Join(", ", names)}. "
                + "Review them with 'akkakv user list'.";
        }
    }

    /// <summary>Adds the backup's revocations, except for the names of existing users.</summary>
    private static CertificateRevocations RevocationsOf(AccessPolicy policy, AccessPolicy backup)
    {
        var revocations = policy.Revocations with { Forgotten = Math.Max(policy.Revocations.Forgotten, backup.Revocations.Forgotten) };
        foreach (var (name, issuedBefore) in backup.Revocations.ByUser)
        {
            if (policy.Find(name) is null) revocations = revocations.With(name, issuedBefore);
        }

        return revocations;
    }

    private static byte[] Encode(AccessUser user) => AccessPolicyCodec.Encode(AccessPolicy.Empty with { Users = [user] });
}
