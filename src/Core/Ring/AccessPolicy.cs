using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>How strictly a cluster checks its clients. The numeric values are part of the disk format.</summary>
internal enum AccessMode
{
    /// <summary>Credentials are ignored.</summary>
    Off = 0,

    /// <summary>A client that logs in has its user's rights. Anonymous requests are allowed and counted.</summary>
    Permissive = 1,

    /// <summary>Anonymous requests are rejected.</summary>
    Enforced = 2,
}

/// <summary>What a grant allows. Each right includes the lower ones. The numeric values are part of the disk format.</summary>
internal enum AccessRight
{
    None = 0,
    Read = 1,

    /// <summary>Includes <see cref="Read"/>, because conditional writes, counters and locks reveal the key's state.</summary>
    Write = 2,

    /// <summary>Also allows viewing the cluster. On the empty prefix, it allows everything.</summary>
    Admin = 3,
}

/// <summary>A right to the keys that begin with a prefix. The empty prefix matches all keys.</summary>
internal sealed record AccessGrant(ImmutableArray<byte> Prefix, AccessRight Right)
{
    public bool Allows(AccessRight right, ReadOnlySpan<byte> key) => Right >= right && key.StartsWith(Prefix.AsSpan());
}

/// <summary>A password hashed with PBKDF2-HMAC-SHA256 (RFC 8018).</summary>
internal sealed record PasswordHash(int Iterations, ImmutableArray<byte> Salt, ImmutableArray<byte> Hash)
{
    public const int SaltBytes = 16;
    public const int HashBytes = 32;

    /// <summary>Bounds the time that one login can take, whatever a restored policy contains.</summary>
    public const int MaximumIterations = 10_000_000;

    /// <summary>True if both hashes have the same salt and iteration count, so that one computation verifies both.</summary>
    public bool IsComparableTo(PasswordHash other) => Iterations == other.Iterations && Salt.SequenceEqual(other.Salt);

    public bool Equals(PasswordHash? other) => other is not null && IsComparableTo(other) && Hash.SequenceEqual(other.Hash);

    public override int GetHashCode() => Iterations;

    public override string ToString() => nameof(PasswordHash);
}

/// <summary>The rates at which each node serves a user. 0 means no limit.</summary>
internal readonly record struct RateLimit(long RequestsPerSecond, long BytesPerSecond);

/// <summary>A user and its grants, which are sorted by prefix and have distinct prefixes.</summary>
internal sealed record AccessUser(string Name, PasswordHash Password, ImmutableArray<AccessGrant> Grants)
{
    public const int MaximumNameLength = 64;

    /// <summary>
    /// The previous password, which is still accepted during a rotation; otherwise null. It has the salt and the iteration count of
    /// <see cref="Password"/>, so a login costs the same and does not reveal the rotation.
    /// </summary>
    public PasswordHash? OldPassword { get; init; }

    public RateLimit Limit { get; init; }

    public bool IsClusterAdmin => Grants.Any(grant => grant.Prefix.IsEmpty && grant.Right == AccessRight.Admin);

    /// <summary>Names cannot contain a colon, which ends the name in Basic authentication, or anything that a log must escape.</summary>
    public static bool IsValidName(string name) =>
        name.Length is > 0 and <= MaximumNameLength
        && name.All(each => char.IsAsciiLetterOrDigit(each) || each is '.' or '_' or '-' or '@');
}

/// <summary>
/// A cluster's access mode and its users, sorted by name. The policy is part of the ring, so every node has it on disk and authenticates
/// clients without contacting other nodes.
/// </summary>
internal sealed record AccessPolicy(AccessMode Mode, ImmutableArray<AccessUser> Users)
{
    public const int MaximumUsers = 1_000;

    /// <summary>The limit for one user. Each request searches the user's grants linearly.</summary>
    public const int MaximumGrants = 64;

    /// <summary>The limit for the encoded policy, which every ring change copies to all members.</summary>
    public const int MaximumBytes = 512 * 1024;

    public static AccessPolicy Empty { get; } = new(AccessMode.Off, []);

    /// <summary>The client certificates that are no longer accepted.</summary>
    public CertificateRevocations Revocations { get; init; } = CertificateRevocations.None;

    public bool IsEmpty => Mode == AccessMode.Off && Users.IsEmpty && Revocations.IsEmpty;

    /// <summary>True if every client must log in, and a user can administer the cluster.</summary>
    public bool IsEnforcedWithAdmin => Mode == AccessMode.Enforced && Users.Any(user => user.IsClusterAdmin);

    public AccessUser? Find(string name) => Users.FirstOrDefault(user => user.Name == name);
}
