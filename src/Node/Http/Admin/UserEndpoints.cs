using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;
using static AkkaKv.Node.ApiParameter;

namespace AkkaKv.Node;

/// <summary>The routes under <c>/cluster/users</c> and <c>/cluster/access</c>, which show and change the access policy.</summary>
internal static class UserEndpoints
{
    private const int BodyBytes = 4 * 1024;

    /// <summary>Parses a request and checks it against the node's current policy.</summary>
    private delegate Task<Change> ChangeReader(HttpContext http, RequestTarget target, AccessPolicy current);

    public static HttpRoute[] Routes =>
    [
        new("GET /cluster/users", RouteRule.Viewer,
            (http, node) => HttpDoor.OkAsync(http, AccessDescriptions.Of(node.RequireRing().Document)),
            () => new("users", "List the users and their grants", [], ApiResult.Ok<UsersResponse>("The users."))),
        Post("/cluster/users:init", InitAsync, "initUsers", "Add the first administrator, and enforce access control",
            () => [Name, RequireCertificate], hasPassword: true),
        Post("/cluster/users:add", AddAsync, "addUser", "Add a user without rights", () => [Name], hasPassword: true),
        Post("/cluster/users:password", SetPasswordAsync, "setPassword", "Change a user's password",
            () => [Name, KeepOld], hasPassword: true),
        Post("/cluster/users:drop-old-password", (_, target, _) => Task.FromResult(DropOldPassword(target)),
            "dropOldPassword", "Finish a password rotation", () => [Name]),
        Post("/cluster/users:remove", (http, target, current) => Task.FromResult(Remove(http, target, current)),
            "removeUser", "Remove a user and revoke its client certificates", () => [Name]),
        Post("/cluster/users:revoke-certificates", (http, target, _) => Task.FromResult(RevokeCertificates(http, target)),
            "revokeCertificates", "Revoke a user's client certificates", () => [Name, IssuedBefore]),
        Post("/cluster/users:grant", (_, target, _) => Task.FromResult(Grant(target)),
            "grant", "Set a user's right to a prefix", () => [Name, Right.AsRequired(), Prefix, All]),
        Post("/cluster/users:revoke", (_, target, current) => Task.FromResult(Revoke(target, current)),
            "revoke", "Remove a user's grant for a prefix", () => [Name, Right, Prefix, All]),
        Post("/cluster/users:limit", (_, target, _) => Task.FromResult(Limit(target)),
            "limitUser", "Limit the rate at which each node serves a user", () => [Name, Requests, Bytes]),
        new("GET /cluster/access", RouteRule.Viewer,
            (http, node) => HttpDoor.OkAsync(http, DescribeAccess(node.Context, node.RequireRing().Document)),
            () => new("access", "Get the access mode and the node's count of anonymous requests", [],
                ApiResult.Ok<AccessResponse>("The mode and the count."))),
        Post("/cluster/access:mode", (_, target, _) => Task.FromResult(SetMode(target)),
            "setAccessMode", "Set the access mode", () => [Required("mode", "off, permissive or enforced.")]),
    ];

    private static ApiParameter Name => Required("name", "The user's name.");

    private static ApiParameter KeepOld => new("keepOld", "true to accept the previous password too, until it is dropped.");

    private static ApiParameter RequireCertificate =>
        new("requireCertificate", "true to fail unless the caller presents a valid client certificate for this user.");

    private static ApiParameter IssuedBefore =>
        new("issuedBefore", "Revokes the certificates issued before this time, in Unix milliseconds. Defaults to now.", ApiType.Integer);

    private static ApiParameter Requests => new("requests", "Requests per second; 0 for no limit. Unchanged if absent.", ApiType.Integer);

    private static ApiParameter Bytes => new("bytes", "Bytes per second; 0 for no limit. Unchanged if absent.", ApiType.Integer);

    private static ApiParameter Right => new("right", "read, write or admin.");

    private static ApiParameter Prefix => new("prefix", "The key prefix, which must not be empty. Required unless all is true.");

    private static ApiParameter All => new("all", "true to select all keys instead of a prefix.");

    /// <summary>A route that changes the policy. It accepts only the documented parameters.</summary>
    private static HttpRoute Post(
        string path, ChangeReader read, string id, string summary, ApiParameters query, bool hasPassword = false) =>
        new($"POST {path}", RouteRule.Admin, (http, node) => ChangeAsync(http, node, QueryParameters.Of(http, path, query()), read),
            () => new(
                id, summary, query(), ApiResult.Ok<UsersResponse>("The change is committed."),
                ApiResult.Error(400, "A parameter or the password is invalid."), ApiResult.ChangeRejected)
            {
                Body = hasPassword ? ApiContent.Json<PasswordBody>() : null,
            });

    private static AccessResponse DescribeAccess(NodeContext node, RingDocument ring) => new()
    {
        Mode = AccessNames.Of(ring.Access.Mode),
        RingEpoch = ring.Epoch,
        Node = node.Settings.Name,
        AnonymousRequests = node.Access.AnonymousRequests,
        LastAnonymousAt = node.Access.LastAnonymous?.At,
        LastAnonymousFrom = node.Access.LastAnonymous?.Source?.ToString(),
    };

    private static async Task ChangeAsync(HttpContext http, NodeParts node, RequestTarget target, ChangeReader read)
    {
        var ring = node.RequireRing();
        var (caller, source) = (HttpLogin.CallerOf(http), ReverseProxy.ClientOf(http));
        var change = await read(http, target, ring.Document.Access).ConfigureAwait(false);
        // The caller controls how long its body takes to arrive, and may have lost its rights since the request began.
        if (AdminGate.RejectionOf(http, node, ClusterAccess.Admin) is { } rejection) throw new BadHttpInput(rejection);
        // Not canceled when the caller disconnects, so that the change is still audited.
        var decided = await node.RingChanges.ChangeAccessAsync(change.Edit, CancellationToken.None).ConfigureAwait(false);
        node.Context.Access.Audit.PolicyChanged(caller, source, $"{change.Text} epoch={decided.Epoch}");
        await HttpDoor.OkAsync(http, AccessDescriptions.Of(decided)).ConfigureAwait(false);
    }

    private static async Task<Change> InitAsync(HttpContext http, RequestTarget target, AccessPolicy current)
    {
        var (name, node) = (NameIn(target), http.RequestServices.GetRequiredService<NodeParts>());
        // Without a known password, a certificate that does not work would lock the administrator out.
        var certified = http.Features.Get<ClientCertificate>() is { IsCurrent: true } certificate ? certificate.User : null;
        if (FlagIn(target, RequireCertificate) && certified != name)
        {
            throw new RingChangeException(
                $"This request has no valid client certificate for '{name}', so that user could not log in. "
                + "Pass one from the nodes' client CA with --client-cert, or give the user a password.");
        }

        // This request usually follows the first start at once, and can arrive before the members have reported their features.
        if (node.RequireRing().Document.Members.FirstOrDefault(IsUnheard) is { } unheard)
            throw new BadHttpInput(new NotReady($"it has not heard from {unheard.Name} yet"));
        var password = await ReadPasswordAsync(http).ConfigureAwait(false);
        return new Change($"init {name}", policy => policy.WithFirstAdmin(name, password));

        bool IsUnheard(RingMember member) =>
            member.IsPresent && member.ReplicaId != node.Context.Self && node.Peers.Progress.Of(member.ReplicaId) is null;
    }

    private static async Task<Change> AddAsync(HttpContext http, RequestTarget target, AccessPolicy current)
    {
        var name = NameIn(target);
        var password = await ReadPasswordAsync(http).ConfigureAwait(false);
        return new Change($"add {name}", policy => policy.WithUser(name, password));
    }

    private static async Task<Change> SetPasswordAsync(HttpContext http, RequestTarget target, AccessPolicy current)
    {
        var (user, keepsOld) = (current.Require(NameIn(target)), FlagIn(target, KeepOld));
        var password = await ReadPasswordAsync(http, like: keepsOld ? user.Password : null).ConfigureAwait(false);
        return keepsOld
            ? new Change($"password {user.Name} keep-old", policy => policy.WithRotatedPassword(user.Name, password))
            : new Change($"password {user.Name}", policy => policy.WithPassword(user.Name, password));
    }

    private static Change DropOldPassword(RequestTarget target)
    {
        var name = NameIn(target);
        return new Change($"drop-old-password {name}", policy => policy.WithoutOldPassword(name));
    }

    private static Change Remove(HttpContext http, RequestTarget target, AccessPolicy current)
    {
        var name = current.Require(NameIn(target)).Name;
        var now = http.RequestServices.GetRequiredService<NodeParts>().Context.Time.GetUtcNow();
        return new Change($"remove {name}", policy => policy.WithoutUserAndCertificates(name, now));
    }

    private static Change RevokeCertificates(HttpContext http, RequestTarget target)
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        var name = NameIn(target);
        var issuedBefore = IssuedBeforeIn(target, node.Context.Time.GetUtcNow());
        // An administrator without a password would be locked out.
        var own = HttpLogin.CallerOf(http).UsesCertificate ? http.Features.Get<ClientCertificate>() : null;
        if (own is not null && own.User == name && own.IssuedAt < issuedBefore)
        {
            throw new RingChangeException(
                "This would revoke the certificate of this request. Issue a new one, log in with it, and pass it to --keep.");
        }

        return new Change(
            $"revoke-certificates {name} issued-before={issuedBefore.UtcDateTime:O}",
            policy => policy.WithoutCertificates(name, issuedBefore));
    }

    /// <summary>A revocation cannot be undone, so its time may be ahead of this node's clock only by the tolerated skew.</summary>
    private static DateTimeOffset IssuedBeforeIn(RequestTarget target, DateTimeOffset now)
    {
        if (target.TextOf(IssuedBefore.Name) is not { } text) return now;
        var latest = (now + CertificateIssuance.Backdating).ToUnixTimeMilliseconds();
        // Any smaller number is a time in seconds, which would revoke nothing.
        const long Earliest = 100_000_000_000;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var time) && time >= Earliest && time <= latest
            ? DateTimeOffset.FromUnixTimeMilliseconds(time)
            : throw new BadHttpInput($"'{IssuedBefore.Name}' must be a past time in Unix milliseconds.");
    }

    private static Change Grant(RequestTarget target)
    {
        var (name, right, prefix) = (NameIn(target), RightIn(target), PrefixIn(target));
        return new Change(
            $"grant {name} {AccessNames.Of(right)} {AuditText.Quote(prefix.AsSpan())}", policy => policy.WithGrant(name, prefix, right));
    }

    /// <summary>Removes a grant that includes the right. Anything else is an error, so that a mistyped prefix is noticed.</summary>
    private static Change Revoke(RequestTarget target, AccessPolicy current)
    {
        var (name, prefix) = (NameIn(target), PrefixIn(target));
        var (right, quoted) = (target.TextOf("right") is null ? AccessRight.Read : RightIn(target), AuditText.Quote(prefix.AsSpan()));
        if (!current.Require(name).Grants.Any(grant => grant.Right >= right && grant.Prefix.SequenceEqual(prefix)))
        {
            throw new RingChangeException(
                $"The user '{name}' has no grant of the {AccessNames.Of(right)} right to exactly the prefix {quoted}. "
                + "Run 'akkakv user list' to see the grants.");
        }

        return new Change($"revoke {name} {quoted}", policy => policy.WithGrant(name, prefix, AccessRight.None));
    }

    private static Change Limit(RequestTarget target)
    {
        var name = NameIn(target);
        var requests = QueryParameters.NumberIn(target, Requests.Name, long.MaxValue);
        var bytes = QueryParameters.NumberIn(target, Bytes.Name, long.MaxValue);
        if (requests is null && bytes is null) throw new BadHttpInput("Send 'requests', 'bytes' or both.");
        return new Change($"limit {name} requests={requests} bytes={bytes}", policy => policy.WithLimit(name, requests, bytes));
    }

    private static Change SetMode(RequestTarget target)
    {
        var mode = AccessNames.ParseMode(target.TextOf("mode")) ?? throw new BadHttpInput("'mode' must be off, permissive or enforced.");
        return new Change($"mode {AccessNames.Of(mode)}", policy => policy.WithMode(mode));
    }

    private static string NameIn(RequestTarget target) => target.TextOf("name") is { } name && AccessUser.IsValidName(name)
        ? name
        : throw new BadHttpInput(
            $"A user name must be 1 to {AccessUser.MaximumNameLength} ASCII letters, digits, periods, underscores, hyphens or @ signs.");

    private static bool FlagIn(RequestTarget target, ApiParameter flag) => target.TextOf(flag.Name) switch
    {
        null or "false" => false,
        "true" => true,
        _ => throw new BadHttpInput($"'{flag.Name}' must be true or false."),
    };

    private static AccessRight RightIn(RequestTarget target) =>
        AccessNames.ParseRight(target.TextOf("right")) ?? throw new BadHttpInput("'right' must be read, write or admin.");

    /// <summary>Returns an empty prefix for all keys. A request must ask for them, because an unset variable is empty too.</summary>
    private static ImmutableArray<byte> PrefixIn(RequestTarget target)
    {
        var prefix = target.BytesOf(Prefix.Name);
        if (FlagIn(target, All))
            return prefix is null ? [] : throw new BadHttpInput("Send either 'prefix' or 'all=true', not both.");
        return prefix switch
        {
            null or [] => throw new BadHttpInput("'prefix' is missing or empty. For all keys, send 'all=true', or use --all in the CLI."),
            { Length: > KeyLimits.MaximumBytes } =>
                throw new BadHttpInput($"'prefix' exceeds the maximum key length of {KeyLimits.MaximumBytes} bytes."),
            _ => [.. prefix],
        };
    }

    private static async Task<PasswordHash> ReadPasswordAsync(HttpContext http, PasswordHash? like = null)
    {
        var body = await RequestBody.ReadAsync(http.Request, BodyBytes, (bytes, limit) => new RequestTooLarge(bytes, limit))
            .ConfigureAwait(false);
        string password;
        try
        {
            password = ApiJson.Deserialize<PasswordBody>(body).Password ?? "";
        }
        catch (FormatException)
        {
            // The parser's message could quote part of the password.
            throw new BadHttpInput("""The body must be a JSON object such as {"password": "..."}.""");
        }

        if (Passwords.Validate(password) is { } error) throw new BadHttpInput(error);
        return await http.RequestServices.GetRequiredService<NodeParts>().Context.Access.HashAsync(password, like).ConfigureAwait(false);
    }

    /// <param name="Text">Describes the change for the audit log.</param>
    /// <param name="Edit">Applies the change.</param>
    private sealed record Change(string Text, Func<AccessPolicy, AccessPolicy> Edit);
}
