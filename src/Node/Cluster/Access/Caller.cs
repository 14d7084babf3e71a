using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal enum CallerKind
{
    Anonymous,
    User,
    AdminToken,
    ViewerToken,
    Rejected,
}

/// <summary>The identity behind a request. Thread-safe.</summary>
/// <remarks>
/// All connections that log in the same way share one instance, which their <see cref="Account"/> updates in place. A new policy therefore
/// applies to the next request of every connection, and no list of connections is needed. A new password gets a new instance.
/// A certificate's login is a view of the shared instance (<see cref="ForCertificate"/>), because it can be revoked separately.
/// </remarks>
internal sealed class Caller
{
    /// <summary>Replaced, never modified. Null once the login is revoked.</summary>
    private volatile AccessGrant[]? _grants;

    /// <summary>In a certificate's view: the shared instance, and when the certificate was issued, in Unix milliseconds.</summary>
    private readonly Caller? _shared;
    private readonly long _issuedAt;

    /// <summary>In a shared instance: the views of certificates that were issued before this time are revoked.</summary>
    private long _revokedBefore;

    public Caller(AccessUser user)
        : this(CallerKind.User, user.Name, [.. user.Grants])
    {
    }

    private Caller(CallerKind kind, string name, AccessGrant[]? grants) => (Kind, Name, _grants) = (kind, name, grants);

    private Caller(Caller shared, long issuedAt)
        : this(shared.Kind, shared.Name, grants: null)
    {
        _shared = shared;
        _issuedAt = issuedAt;
    }

    public static Caller Anonymous { get; } = new(CallerKind.Anonymous, "anonymous", []);

    /// <summary>The admin token reaches all keys, because its holder could create a user with that right anyway.</summary>
    public static Caller AdminToken { get; } = new(CallerKind.AdminToken, "admin-token", [new AccessGrant([], AccessRight.Admin)]);

    public static Caller ViewerToken { get; } = new(CallerKind.ViewerToken, "viewer-token", []);

    /// <summary>A client whose certificate was rejected. Unlike an anonymous one, it has no access in permissive mode.</summary>
    public static Caller Rejected { get; } = new(CallerKind.Rejected, "anonymous", null);

    public CallerKind Kind { get; }

    public string Name { get; }

    /// <summary>The same instance for all clients that log in as one user in the same way.</summary>
    public Caller Shared => _shared ?? this;

    public bool UsesCertificate => _shared is not null;

    /// <summary>True for callers whose access to keys depends on the mode instead of on grants.</summary>
    public bool IsAnonymousForKeys => Kind is CallerKind.Anonymous or CallerKind.ViewerToken;

    /// <summary>True once the user has been removed, or the password or certificate of this login no longer works.</summary>
    public bool IsRevoked => CurrentGrants is null;

    public ReadOnlySpan<AccessGrant> Grants => CurrentGrants;

    public bool HasAnyAdminGrant => CurrentGrants?.Any(grant => grant.Right == AccessRight.Admin) == true;

    private AccessGrant[]? CurrentGrants => _shared is null ? _grants : _shared.GrantsOfCertificate(_issuedAt);

    /// <summary>A login with these grants, which ends if its certificate is revoked.</summary>
    public Caller ForCertificate(DateTimeOffset issuedAt) => new(this, issuedAt.ToUnixTimeMilliseconds());

    /// <summary>Ends the logins of the certificates that were issued before a time, in Unix milliseconds.</summary>
    public void RevokeCertificates(long issuedBefore) => Volatile.Write(ref _revokedBefore, issuedBefore);

    /// <summary>True if a grant allows the right to a key, and therefore to all keys that begin with it.</summary>
    public bool Has(AccessRight right, ReadOnlySpan<byte> key)
    {
        foreach (var grant in Grants)
        {
            if (grant.Allows(right, key)) return true;
        }

        return false;
    }

    public void Update(ImmutableArray<AccessGrant> grants)
    {
        Invariant.Assert(Kind == CallerKind.User && !IsRevoked);
        _grants = [.. grants];
    }

    public void Revoke()
    {
        Invariant.Assert(Kind == CallerKind.User);
        _grants = null;
    }

    /// <summary>The caller as the audit log names it. The prefix keeps a user named "anonymous" distinct.</summary>
    public override string ToString() => Kind == CallerKind.User ? $"user:{Name}" : Name;

    private AccessGrant[]? GrantsOfCertificate(long issuedAt)
    {
        // Read the grants first: they are updated after the revocation, so a revoked certificate never gets a later user's rights.
        var grants = _grants;
        return issuedAt < Volatile.Read(ref _revokedBefore) ? null : grants;
    }
}

/// <summary>The result of a login. After a failure, the caller is anonymous.</summary>
internal readonly record struct Login(Caller Caller, RequestFailure? Failure)
{
    public static Login Of(Caller caller) => new(caller, null);

    public static Login Failed(RequestFailure failure) => new(Caller.Anonymous, failure);
}
