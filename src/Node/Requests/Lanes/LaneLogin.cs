using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The login of one client connection, which checks each of its requests against the current access policy.</summary>
/// <remarks>
/// <para>The password is kept for the life of the connection, because a later policy can change the outcome: access control is turned on,
/// the user is created, or the password is changed and changed back. It is verified again only after such a change.</para>
/// <para>Verifying a password is slow and must not block the event loop. Until it finishes, requests fail with <see cref="NotReady"/>,
/// which clients retry, so the node queues nothing for a caller that it does not know yet. Not thread-safe.</para>
/// </remarks>
/// <param name="access">The node's access control.</param>
/// <param name="time">The clock.</param>
/// <param name="source">The client's address, for the audit log and the limit on failed logins.</param>
/// <param name="isRequired">True for a TLS connection without a node's certificate, which may never be anonymous.</param>
/// <param name="certificate">The connection's client certificate, which is its login unless it sends a password; null for none.</param>
internal sealed class LaneLogin(
    AccessControl access, TimeProvider time, IPAddress? source, bool isRequired, ClientCertificate? certificate = null)
{
    public const string UnverifiableReason = "a connection without a node certificate must log in, and access control must be on";

    /// <summary>The time between attempts after a transient failure, such as a rate limit.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private static readonly NotReady Verifying = new("it is verifying the password");
    private static readonly NotReady Unverifiable = new(UnverifiableReason);

    private (string User, string Password)? _credentials;

    /// <summary>The latest attempt to log in, with the policy and the timestamp at which it began.</summary>
    private (Task<Login> Result, AccessPolicy Policy, long BeganAt)? _attempt;
    private Caller _caller = Caller.Anonymous;

    public Caller Caller => _caller;

    public IPAddress? Source => source;

    public bool HasCredentials => _credentials is not null;

    /// <summary>True if the connection has neither a certificate nor a password that the node would verify.</summary>
    public bool IsUnverifiable => isRequired && (access.IsOff || !CanLogIn);

    private bool CanLogIn => HasCredentials || certificate is not null;

    private bool IsLoggedIn => !ReferenceEquals(_caller, Caller.Anonymous) && !_caller.IsRevoked;

    /// <summary>Starts to verify the <see cref="LaneHello.Credentials"/> of a hello, if it has any.</summary>
    public void Begin(LaneHello hello)
    {
        Invariant.Assert(!HasCredentials);
        if (hello.Credentials.Length == 0) return;
        var parts = hello.Credentials.Split(':', 2);
        _credentials = (parts[0], parts.ElementAtOrDefault(1) ?? "");
        // The password replaces a login with the certificate.
        (_caller, _attempt) = (Caller.Anonymous, null);
        if (!access.IsOff) _ = LogIn();
    }

    /// <summary>Returns why a request is rejected, or null if it is allowed.</summary>
    public RequestFailure? Check(IProtocolMessage request)
    {
        // Read the mode once. If it changed in between, a client could be judged by the new mode before its password was verified.
        var isOff = access.IsOff;
        return CheckCredentials(isOff) ?? (isOff ? null : access.Check(_caller, request, source));
    }

    /// <summary>Returns why a watch must end, or null. Unlike <see cref="Check"/>, it does not count an allowed watch again.</summary>
    public RequestFailure? CheckAgain(WatchKeys watch) =>
        CheckCredentials(access.IsOff) ?? (access.MayRead(_caller, watch.Key.Span) ? null : Check(watch));

    /// <summary>Returns why every request is rejected, or null if that depends on the request.</summary>
    public RequestFailure? CheckLogin()
    {
        var mode = access.Mode;
        return CheckCredentials(mode == AccessMode.Off) ?? (mode == AccessMode.Enforced ? AccessControl.MissingLogin(_caller) : null);
    }

    /// <summary>Records in the audit log that the client attempted something that only nodes may do.</summary>
    public void AuditDenied(string action) => access.Audit.Denied(_caller, source, action);

    private RequestFailure? CheckCredentials(bool isOff) =>
        isOff || !CanLogIn ? (isRequired ? Unverifiable : null) : IsLoggedIn ? null : LogIn();

    /// <summary>Starts or finishes an attempt. Returns null once the client is logged in.</summary>
    private RequestFailure? LogIn()
    {
        if (access.Policy is not { } policy) return Verifying;
        if (IsAttemptDue(policy))
        {
            var result = _credentials is var (user, password)
                ? access.LogInAsync(user, password, source).AsTask()
                : Task.FromResult(access.LogIn(certificate!, source));
            _attempt = (result, policy, time.GetTimestamp());
        }

        if (_attempt?.Result is not { IsCompletedSuccessfully: true, Result: var login }) return Verifying;
        if (login.Failure is { } failure) return failure;
        _caller = login.Caller;
        // The policy may have changed during the attempt, in which case the next request starts another.
        return IsLoggedIn ? null : Verifying;
    }

    private bool IsAttemptDue(AccessPolicy policy)
    {
        if (_attempt is not var (result, attemptedPolicy, beganAt)) return true;
        if (!result.IsCompleted) return false;
        if (!ReferenceEquals(policy, attemptedPolicy)) return true;
        var isRejected = result is { IsCompletedSuccessfully: true, Result.Failure.IsTransient: false };
        return !isRejected && time.GetElapsedTime(beganAt) >= RetryInterval;
    }
}
