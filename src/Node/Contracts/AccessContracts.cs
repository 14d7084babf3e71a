using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The cluster's access mode and users.")]
internal sealed record UsersResponse
{
    [Description("off, permissive or enforced.")]
    public string Mode { get; set; } = "";

    public long RingEpoch { get; set; }

    public IReadOnlyList<UserInfo> Users { get; set; } = [];
}

[Description("A user and its rights.")]
internal sealed record UserInfo
{
    public string Name { get; set; } = "";

    [Description("True during a rotation, while the previous password is still accepted.")]
    public bool HasOldPassword { get; set; }

    [Description("Client certificates that were issued before this time cannot log in. Absent if none is revoked.")]
    public DateTimeOffset? CertificatesRevokedBefore { get; set; }

    [Description("The user's limit on each node. Absent for none.")]
    public long? RequestsPerSecond { get; set; }

    [Description("The user's limit on each node. Absent for none.")]
    public long? BytesPerSecond { get; set; }

    public IReadOnlyList<GrantInfo> Grants { get; set; } = [];
}

[Description("A right to the keys that begin with a prefix.")]
internal sealed record GrantInfo
{
    [Description("read, write or admin. Each includes the ones before it.")]
    public string Right { get; set; } = "";

    [Description("Present if the prefix is valid UTF-8. Empty for all keys.")]
    public string? Prefix { get; set; }

    [Description("The prefix in base64, if it is not valid UTF-8.")]
    public string? Prefix64 { get; set; }
}

[Description("A new password.")]
internal sealed record PasswordBody
{
    [Description("8 to 256 bytes of UTF-8, without control characters.")]
    public string Password { get; set; } = "";

    public override string ToString() => nameof(PasswordBody);
}

[Description("The access mode, and the anonymous requests that one node has allowed.")]
internal sealed record AccessResponse
{
    [Description("off, permissive or enforced.")]
    public string Mode { get; set; } = "";

    public long RingEpoch { get; set; }

    public string Node { get; set; } = "";

    [Description("The requests that permissive mode has allowed without a login since the node started.")]
    public long AnonymousRequests { get; set; }

    public DateTimeOffset? LastAnonymousAt { get; set; }

    [Description("The IP address of the latest anonymous client.")]
    public string? LastAnonymousFrom { get; set; }
}

[Description("The caller's identity and effective rights.")]
internal sealed record IdentityResponse
{
    [Description("off, permissive or enforced.")]
    public string Mode { get; set; } = "";

    [Description("anonymous, user, admin-token or viewer-token.")]
    public string Kind { get; set; } = "";

    [Description("Present if the caller has logged in as a user.")]
    public string? User { get; set; }

    [Description("The caller's access to the routes under /cluster: none, viewer or admin.")]
    public string Cluster { get; set; } = "";

    public IReadOnlyList<GrantInfo> Grants { get; set; } = [];
}
