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
/// </remarks>
internal sealed class Caller
{
    /// <summary>Replaced, never modified. Null once the login is revoked.</summary>
    private volatile AccessGrant[]? _grants;

    public Caller(AccessUser user)
        : this(CallerKind.User, user.Name, [.. user.Grants])
    {
    }

    private Caller(CallerKind kind, string name, AccessGrant[]? grants) => (Kind, Name, _grants) = (kind, name, grants);

    public static Caller Anonymous { get; } = new(CallerKind.Anonymous, "anonymous", []);

    /// <summary>The admin token reaches all keys, because its holder could create a user with that right anyway.</summary>
    public static Caller AdminToken { get; } = new(CallerKind.AdminToken, "admin-token", [new AccessGrant([], AccessRight.Admin)]);

    public static Caller ViewerToken { get; } = new(CallerKind.ViewerToken, "viewer-token", []);

    /// <summary>A client whose certificate was rejected. Unlike an anonymous one, it has no access in permissive mode.</summary>
    public static Caller Rejected { get; } = new(CallerKind.Rejected, "anonymous", null);

    public CallerKind Kind { get; }

    public string Name { get; }

    /// <summary>True for callers whose access to keys depends on the mode instead of on grants.</summary>
    public bool IsAnonymousForKeys => Kind is CallerKind.Anonymous or CallerKind.ViewerToken;

    /// <summary>True once the user has been removed, or the password of this login no longer works.</summary>
    public bool IsRevoked => _grants is null;

    public ReadOnlySpan<AccessGrant> Grants => _grants;

    public bool HasAnyAdminGrant => _grants?.Any(grant => grant.Right == AccessRight.Admin) == true;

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
}

/// <summary>The result of a login. After a failure, the caller is anonymous.</summary>
internal readonly record struct Login(Caller Caller, RequestFailure? Failure)
{
    public static Login Of(Caller caller) => new(caller, null);

    public static Login Failed(RequestFailure failure) => new(Caller.Anonymous, failure);
}
