namespace AkkaKv.Protocol;

/// <summary>
/// The cluster requires a login, the user name or password is wrong, or the user's password has changed since the login. Nothing was
/// written.
/// </summary>
/// <param name="Reason">The cause and the next step.</param>
public sealed record Unauthorized(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Reason;

    /// <summary>True if an admin request must be repeated with another token. Only HTTP responses carry it.</summary>
    internal bool NeedsToken { get; init; }
}

/// <summary>The user does not have the right that the request needs. Nothing was written.</summary>
/// <param name="Reason">The missing right and the next step.</param>
public sealed record Forbidden(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Reason;

    /// <summary>True if an admin request must be repeated with another token. Only HTTP responses carry it.</summary>
    internal bool NeedsToken { get; init; }
}

/// <summary>
/// The node did not check the password, because too many logins have failed from this address or are in progress. Nothing was written.
/// </summary>
/// <param name="RetryAfter">How long to wait before trying again.</param>
public sealed record TooManyLogins(TimeSpan RetryAfter) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        Text($"Too many login attempts. Check the user name and password, and try again in {RetryAfter.TotalSeconds:0.#} s.");
}

/// <summary>The user has exceeded the rate that an administrator has set for it. Nothing was written.</summary>
/// <param name="RetryAfter">How long to wait before trying again.</param>
public sealed record RateLimited(TimeSpan RetryAfter) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        Text($"The user has reached its rate limit. Try again in {RetryAfter.TotalMilliseconds:0} ms. ")
        + "An administrator can raise it with 'akkakv user limit'.";
}
