using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Encodes and decodes an <see cref="AccessPolicy"/> (src/Node/FORMAT.md). The bytes contain password hashes.</summary>
internal static class AccessPolicyCodec
{
    public static byte[] Encode(AccessPolicy policy) => ToWire(policy).ToByteArray();

    /// <exception cref="InvalidDataException">The bytes are not a valid policy.</exception>
    public static AccessPolicy Decode(ReadOnlySpan<byte> bytes)
    {
        Require(bytes.Length <= AccessPolicy.MaximumBytes, "it is too large");
        try
        {
            return FromWire(Wire.AccessPolicy.Parser.ParseFrom(bytes));
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"Cannot decode {bytes.Length} bytes as an access policy: {e.Message}", e);
        }
    }

    public static Wire.AccessPolicy ToWire(AccessPolicy policy) => new()
    {
        Mode = (uint)policy.Mode,
        Users = { policy.Users.Select(ToWire) },
        Revocations =
        {
            policy.Revocations.ByUser.Select(entry => new Wire.CertificateRevocation { Name = entry.Key, IssuedBefore = entry.Value }),
        },
        ForgottenRevocations = policy.Revocations.Forgotten,
    };

    /// <summary>Rejects unknown modes and rights, because guessing their meaning could grant access.</summary>
    public static AccessPolicy FromWire(Wire.AccessPolicy wire)
    {
        Require(wire.Mode <= (uint)AccessMode.Enforced, $"its mode is {wire.Mode}");
        Require(wire.Users.Count <= AccessPolicy.MaximumUsers, "it has too many users");
        Require(wire.Users.DistinctBy(user => user.Name).Count() == wire.Users.Count, "two users have the same name");
        return new AccessPolicy((AccessMode)wire.Mode, [.. wire.Users.Select(FromWire)]) { Revocations = RevocationsOf(wire) };
    }

    public static Wire.AccessGrant ToWire(AccessGrant grant) =>
        new() { Prefix = UnsafeByteOperations.UnsafeWrap(grant.Prefix.AsMemory()), Right = (uint)grant.Right };

    public static AccessGrant FromWire(Wire.AccessGrant grant) => new([.. grant.Prefix.Span], (AccessRight)grant.Right);

    private static Wire.AccessUser ToWire(AccessUser user) => new()
    {
        Name = user.Name,
        Iterations = (uint)user.Password.Iterations,
        Salt = ByteString.CopyFrom(user.Password.Salt.AsSpan()),
        Hash = ByteString.CopyFrom(user.Password.Hash.AsSpan()),
        Grants = { user.Grants.Select(ToWire) },
        OldHash = user.OldPassword is { } old ? ByteString.CopyFrom(old.Hash.AsSpan()) : ByteString.Empty,
        RequestsPerSecond = user.Limit.RequestsPerSecond,
        BytesPerSecond = user.Limit.BytesPerSecond,
    };

    private static AccessUser FromWire(Wire.AccessUser wire)
    {
        Require(AccessUser.IsValidName(wire.Name), "a user name is invalid");
        Require(
            wire is
            {
                Iterations: >= 1 and <= PasswordHash.MaximumIterations,
                Salt.Length: PasswordHash.SaltBytes,
                Hash.Length: PasswordHash.HashBytes,
                OldHash.Length: 0 or PasswordHash.HashBytes,
            },
            $"the password hash of '{wire.Name}' is invalid");
        Require(
            wire.Grants.Count <= AccessPolicy.MaximumGrants && wire.Grants.All(IsValid), $"the grants of '{wire.Name}' are invalid");
        Require(wire is { RequestsPerSecond: >= 0, BytesPerSecond: >= 0 }, $"the rate limit of '{wire.Name}' is negative");
        var password = new PasswordHash((int)wire.Iterations, [.. wire.Salt.Span], [.. wire.Hash.Span]);
        return new AccessUser(wire.Name, password, [.. wire.Grants.Select(FromWire)])
        {
            OldPassword = wire.OldHash.IsEmpty ? null : password with { Hash = [.. wire.OldHash.Span] },
            Limit = new RateLimit(wire.RequestsPerSecond, wire.BytesPerSecond),
        };
    }

    private static CertificateRevocations RevocationsOf(Wire.AccessPolicy wire)
    {
        const int Limit = AccessPolicy.MaximumUsers + CertificateRevocations.MaximumRemovedUsers;
        Require(wire.Revocations.Count <= Limit, "it has too many revocations");
        Require(IsTime(wire.ForgottenRevocations), "a revocation time is invalid");
        var revocations = CertificateRevocations.None with { Forgotten = wire.ForgottenRevocations };
        foreach (var entry in wire.Revocations)
        {
            Require(AccessUser.IsValidName(entry.Name) && IsTime(entry.IssuedBefore), "a revocation is invalid");
            revocations = revocations.With(entry.Name, entry.IssuedBefore);
        }

        return revocations;

        static bool IsTime(long milliseconds) => milliseconds >= 0 && milliseconds <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
    }

    private static bool IsValid(Wire.AccessGrant grant) =>
        grant is { Right: >= (uint)AccessRight.Read and <= (uint)AccessRight.Admin, Prefix.Length: <= KeyLimits.MaximumBytes };

    private static void Require(bool condition, string problem)
    {
        if (!condition) throw new InvalidDataException($"The access policy is invalid: {problem}.");
    }
}
