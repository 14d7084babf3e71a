using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Converts the access policy to its JSON contracts, which have no place for a password hash.</summary>
internal static class AccessDescriptions
{
    public static UsersResponse Of(RingDocument ring) => new()
    {
        Mode = AccessNames.Of(ring.Access.Mode),
        RingEpoch = ring.Epoch,
        Users = [.. ring.Access.Users.Select(user => Of(user, ring.Access.Revocations.Of(user.Name)))],
    };

    public static GrantInfo Of(AccessGrant grant) => new()
    {
        Right = AccessNames.Of(grant.Right),
        Prefix = ApiJson.TextOf(grant.Prefix.AsSpan()),
        Prefix64 = ApiJson.Base64Of(grant.Prefix.AsSpan()),
    };

    private static UserInfo Of(AccessUser user, long revokedBefore) => new()
    {
        Name = user.Name,
        HasOldPassword = user.OldPassword is not null,
        CertificatesRevokedBefore = revokedBefore > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(revokedBefore) : null,
        RequestsPerSecond = user.Limit.RequestsPerSecond > 0 ? user.Limit.RequestsPerSecond : null,
        BytesPerSecond = user.Limit.BytesPerSecond > 0 ? user.Limit.BytesPerSecond : null,
        Grants = [.. user.Grants.Select(Of)],
    };
}
