using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Applies the ring's <see cref="AccessPolicy"/> to client requests (docs/reference/security.md). Every listener calls
/// <see cref="Check"/> before it passes a request to the router. Thread-safe.
/// </summary>
/// <remarks>
/// Only the node that receives a request from a client checks it, using its own copy of the ring. Nodes trust each other. A node without a
/// ring does not know the policy, so it allows nothing: its ring could arrive between the check and the router.
/// </remarks>
internal sealed class AccessControl
{
    public static readonly Unauthorized LoginRequired = new(
        "This cluster requires a login. Send a user name and password, or a certificate from the cluster's client CA. "
        + "For the CLI, set AKKAKV_USER and AKKAKV_PASSWORD, or AKKAKV_CLIENT_CERT. A new cluster needs 'akkakv user init' first.");

    private static readonly Unauthorized LoginRevoked =
        new("The user has been removed or has a new password, or its certificate has been revoked. Log in again.");
    private static readonly Forbidden ViewerHasNoKeys = new("The viewer token does not give access to keys. Log in as a user.");
    private static readonly NotReady NoRing = new("it has no ring yet");

    private readonly NodeMeters _meters;
    private readonly TimeProvider _time;
    private readonly Authenticator _authenticator;
    private readonly TaskCompletionSource _known = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _enforced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile AccessPolicy? _policy;
    private volatile FieldIndex[] _indexes = [];
    private volatile AnonymousRequest? _lastAnonymous;
    private long _anonymousRequests;

    public AccessControl(NodeMeters meters, TimeProvider time)
    {
        (_meters, _time) = (meters, time);
        Audit = new AuditLog(meters, time);
        _authenticator = new Authenticator(Audit, time);
    }

    public AuditLog Audit { get; }

    /// <summary>The current policy; null until the node has a ring.</summary>
    public AccessPolicy? Policy => _policy;

    /// <summary>The current mode; off until the node has a ring.</summary>
    public AccessMode Mode => _policy?.Mode ?? AccessMode.Off;

    /// <summary>True if every request is allowed, so that a listener can skip the check. False until the node has a ring.</summary>
    public bool IsOff => _policy is { Mode: AccessMode.Off };

    /// <summary>Completes when the node has its first policy. If that is enforced, <see cref="WhenEnforced"/> completes first.</summary>
    public Task WhenKnown => _known.Task;

    /// <summary>Completes when the mode is enforced for the first time since the node started.</summary>
    public Task WhenEnforced => _enforced.Task;

    /// <summary>The requests that permissive mode has allowed without a login since this node started.</summary>
    public long AnonymousRequests => Interlocked.Read(ref _anonymousRequests);

    /// <summary>The latest such request, sampled at most once a second.</summary>
    public AnonymousRequest? LastAnonymous => _lastAnonymous;

    public void Use(AccessPolicy policy)
    {
        // Update the users first, so that a stricter mode never sees older grants.
        _authenticator.Use(policy);
        _policy = policy;
        if (policy.Mode == AccessMode.Enforced) _enforced.TrySetResult();
        _known.TrySetResult();
    }

    /// <summary>Sets the declarations that determine which keys a query reads.</summary>
    public void UseIndexes(IEnumerable<FieldIndex> indexes) => _indexes = [.. indexes];

    /// <summary>
    /// Verifies a user's password. While the mode is off, credentials may be meant for a proxy, so they are ignored and the caller is
    /// anonymous.
    /// </summary>
    public ValueTask<Login> LogInAsync(string name, string password, IPAddress? source) =>
        Mode == AccessMode.Off ? new(Login.Of(Caller.Anonymous)) : _authenticator.LogInAsync(name, password, source);

    /// <summary>Logs in as the user that a client certificate names. While the mode is off, the caller is anonymous.</summary>
    public Login LogIn(ClientCertificate certificate, IPAddress? source) =>
        Mode == AccessMode.Off ? Login.Of(Caller.Anonymous) : _authenticator.LogIn(certificate, source);

    /// <inheritdoc cref="Authenticator.HashAsync"/>
    public Task<PasswordHash> HashAsync(string password, PasswordHash? like = null) => _authenticator.HashAsync(password, like);

    /// <summary>Returns null if the request is allowed. Otherwise, audits the denial and returns the response.</summary>
    public RequestFailure? Check(Caller caller, IProtocolMessage request, IPAddress? source)
    {
        if (_policy is not { Mode: var mode }) return NoRing;
        if (mode == AccessMode.Off) return null;
        if (AccessRules.Allows(caller, request) || AdmitsAnonymous(mode, caller, source))
        {
            AuditDeletions(caller, request, source);
            return null;
        }

        if (request is QueryIndex query && MissingLogin(caller) is null) return CheckIndex(caller, query, source);
        Audit.Denied(caller, source, AccessRules.Describe(caller, request));
        return MissingLogin(caller) ?? AccessRules.Denial(caller, request);
    }

    /// <summary>Like <see cref="Check"/>, for an operation on one key that is not a client message.</summary>
    public RequestFailure? CheckKey(Caller caller, ReadOnlySpan<byte> key, AccessRight right, IPAddress? source)
    {
        if (_policy is not { Mode: var mode }) return NoRing;
        if (mode == AccessMode.Off || caller.Has(right, key)) return null;
        if (AdmitsAnonymous(mode, caller, source)) return null;
        Audit.Denied(caller, source, $"{AccessNames.Of(right)} {AuditText.Quote(key)}");
        return MissingLogin(caller) ?? AccessRules.Denial(caller, right, key);
    }

    /// <summary>Grants that allow exactly what <see cref="CheckKey"/> does, for a request that another node runs.</summary>
    public AccessGrant[] DelegateRights(Caller caller, IPAddress? source) => _policy is not { Mode: var mode } ? []
        : [.. (mode == AccessMode.Off || AdmitsAnonymous(mode, caller, source) ? Caller.AdminToken : caller).Grants];

    /// <summary>True if a response may mention a key. Nothing is audited or counted.</summary>
    public bool MayRead(Caller caller, ReadOnlySpan<byte> key) =>
        Mode == AccessMode.Off || (Mode == AccessMode.Permissive && caller.IsAnonymousForKeys) || caller.Has(AccessRight.Read, key);

    /// <summary>Records that a caller deletes a key as part of a prefix, in every mode, unless the delete will be denied.</summary>
    public void AuditPrefixDeletion(Caller caller, ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix, IPAddress? source)
    {
        if (IsOff || (Mode == AccessMode.Permissive && caller.IsAnonymousForKeys) || caller.Has(AccessRight.Write, key))
            Audit.DeletingInPrefix(caller, source, prefix);
    }

    /// <summary>Sends the allowed entries of a multi-key request, and returns a failure in place of each denied one.</summary>
    public async Task<ClientReply> SendAsync(
        Caller caller, MultiRequest multi, IPAddress? source, Func<MultiRequest, Task<ClientReply>> send)
    {
        if (caller.IsAnonymousForKeys || caller.IsRevoked)
            return Check(caller, multi, source) ?? await send(multi).ConfigureAwait(false);
        if (multi.Fault() is { } invalid) return invalid;
        var replies = multi.Requests.Select(ClientReply? (entry) => Check(caller, entry, source)).ToArray();
        if (replies.All(reply => reply is null)) return await send(multi).ConfigureAwait(false);

        var allowed = multi.Requests.Where((_, index) => replies[index] is null).ToList();
        if (allowed.Count == 0) return new MultiReply([.. replies.Select(denial => denial!)]);
        var response = await send(multi is MultiGet
            ? new MultiGet([.. allowed.Cast<Get>()]) { Timeout = multi.Timeout }
            : new MultiPut([.. allowed.Cast<WriteRequest>()]) { Timeout = multi.Timeout }).ConfigureAwait(false);
        if (response is not MultiReply executed) return response;
        var next = 0;
        return new MultiReply([.. replies.Select(denial => denial ?? executed.Replies[next++])]);
    }

    /// <summary>Counts a request that enforced mode would reject for lack of a login.</summary>
    public void CountAnonymous(IPAddress? source)
    {
        Interlocked.Increment(ref _anonymousRequests);
        _meters.AnonymousRequests.Add(1);
        var now = _time.GetUtcNow();
        if (_lastAnonymous is not { } last || (now - last.At).Duration() >= TimeSpan.FromSeconds(1))
            _lastAnonymous = new AnonymousRequest(now, source is { IsIPv4MappedToIPv6: true } ? source.MapToIPv4() : source);
    }

    /// <summary>Why a caller has no access to any key in enforced mode, or null if that depends on its grants.</summary>
    public static RequestFailure? MissingLogin(Caller caller) =>
        caller.Kind == CallerKind.Anonymous ? LoginRequired
        : caller.Kind == CallerKind.ViewerToken ? ViewerHasNoKeys
        : caller.IsRevoked ? LoginRevoked
        : null;

    /// <summary>Checks the right to the index's prefix, and binds the query to that declaration in case the name is redeclared.</summary>
    private RequestFailure? CheckIndex(Caller caller, QueryIndex query, IPAddress? source)
    {
        if (_indexes.FirstOrDefault(declared => declared.Name == query.Index) is not { } index)
            return query.Validate() ?? query.UnknownIndex;
        if (AccessRules.Allows(caller, index))
        {
            query.AuthorizedIndexId = index.Id;
            return null;
        }

        Audit.Denied(caller, source, AccessRules.Describe(caller, query));
        return AccessRules.Denial(caller, index);
    }

    private void AuditDeletions(Caller caller, IProtocolMessage request, IPAddress? source)
    {
        if (request is Delete delete) Audit.Deleting(caller, source, delete.Key.Span);
        var entries = request is Transact transaction ? transaction.Operations.AsEnumerable() : (request as MultiPut)?.Requests;
        if (entries is null) return;
        foreach (var entry in entries) AuditDeletions(caller, entry, source);
    }

    private bool AdmitsAnonymous(AccessMode mode, Caller caller, IPAddress? source)
    {
        if (mode != AccessMode.Permissive || !caller.IsAnonymousForKeys) return false;
        CountAnonymous(source);
        return true;
    }
}

/// <summary>When and from where a request arrived without a login.</summary>
internal sealed record AnonymousRequest(DateTimeOffset At, IPAddress? Source);
