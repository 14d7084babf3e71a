using System.Globalization;
using System.Net;
using System.Text.Json;
using AkkaKv.Node;
using AttemptOutcome = AkkaKv.Protocol.AttemptOutcome;

namespace AkkaKv.Cli;

/// <summary>A server's HTTP response.</summary>
internal sealed record KvResponse
{
    public required Uri Server { get; init; }

    public required HttpStatusCode Status { get; init; }

    public required byte[] Body { get; init; }

    public string? ETag { get; init; }

    public string? Context { get; init; }

    public string? Version { get; init; }

    public string? ContentType { get; init; }

    public string? Cursor { get; init; }

    /// <summary>True for a page of an index query for which a partition lacked its quorum.</summary>
    public bool IsIncomplete { get; init; }

    /// <summary>True if a fallback node responded in place of one of the key's owners.</summary>
    public bool IsSloppy { get; init; }

    /// <summary>True if another data center served the request.</summary>
    public bool IsRemote { get; init; }

    /// <summary>The number of siblings that a write without a context has replaced.</summary>
    public int UnseenReplaced { get; init; }

    /// <summary>The number of concurrent versions after a write; 0 if there is only one.</summary>
    public int Siblings { get; init; }

    /// <summary>How long the server wants the client to wait before the next attempt.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>True if an earlier attempt of this write has an unknown outcome.</summary>
    public bool IsRetried { get; init; }

    /// <summary>True if the body is an error from a node, rather than from a proxy or another server.</summary>
    public bool IsNodeError => ReadError() is not null;

    /// <summary>True if the node has rejected the request because its token is missing, wrong or read-only.</summary>
    public bool NeedsToken => ReadError()?.NeedsToken == true;

    public bool IsSuccess => (int)Status is >= 200 and < 300;

    /// <summary>True if a retry on this or another server might succeed soon. Building an index takes too long to wait for.</summary>
    public bool IsWorthRetrying =>
        ((int)Status >= 500 && ReadError()?.Error != nameof(Protocol.IndexNotReady)) || Status == HttpStatusCode.TooManyRequests;

    /// <summary>True if the request has failed because nodes are known to be down.</summary>
    public bool IsOutage => !IsSuccess && ReadError()?.Outage == true;

    /// <summary>The error in the body, or a description of the response if it did not come from an AkkaKv node.</summary>
    public (string Error, string Message) Error =>
        ReadError() is { } error ? (error.Error, error.Message) : (Status.ToString(), Status switch
        {
            HttpStatusCode.Unauthorized =>
                $"The proxy at {Server.Authority} requires a valid user name and password: --server {Server.Scheme}://USER:PASSWORD@HOST.",
            HttpStatusCode.RequestEntityTooLarge =>
                $"The proxy at {Server.Authority} rejected the request as too large. Raise its limit (nginx: client_max_body_size).",
            _ => $"{Server.Authority} returned {(int)Status} {Status}, which is not an AkkaKv response.",
        });

    /// <summary>
    /// What this response to a write proves. A proxy's 5xx error proves nothing. A failed condition is never final, because the response
    /// does not say whether a strong key has recorded it.
    /// </summary>
    public AttemptOutcome Outcome => IsSuccess ? AttemptOutcome.Final : ReadError()?.Error switch
    {
        "LeaseHeld" or "UnfitValue" or "ConditionFailed" => AttemptOutcome.Final,
        "TransactionAborted" or "RateLimited" or "DiskFull" => AttemptOutcome.NotApplied,
        "NotEnoughReplicas" or "Overloaded" or "NotReady" or "StaleRing" or "ClockOff" or "StaleWrite" or "TooManyLogins" =>
            AttemptOutcome.NotApplied,
        _ => IsWorthRetrying ? AttemptOutcome.Unknown : AttemptOutcome.NotApplied,
    };

    /// <summary>For <c>StaleWrite</c>, the stamp that the next write ID must exceed; otherwise null.</summary>
    public ulong? StampToExceed() =>
        ReadError() is { Error: "StaleWrite" } error && ulong.TryParse(error.Stamp, CultureInfo.InvariantCulture, out var stamp)
            ? stamp
            : null;

    /// <summary>Why the node cannot list keys in order or query an index; null if this response has another meaning.</summary>
    public string? WhyUnordered() => !IsSuccess && ReadError() is { Error: nameof(Protocol.IndexNotReady) } error ? error.Message : null;

    /// <summary>Writes the values that a program needs for a conditional write.</summary>
    public void WriteTokens(Utf8JsonWriter writer)
    {
        if (ETag is not null)
            writer.WriteString("etag", ETag);
        if (Context is not null)
            writer.WriteString("context", Context);
        if (IsSloppy)
            writer.WriteBoolean("sloppy", true);
        if (IsRemote)
            writer.WriteBoolean("servedRemotely", true);
    }

    /// <summary>Converts an error response into an exception for the user.</summary>
    /// <param name="message">Replaces the server's message.</param>
    public CliException ToException(string? message = null)
    {
        var error = Error;
        if (IsRetried && Outcome == AttemptOutcome.NotApplied)
            return CliException.UncertainWrite(error.Error);
        var exitCode = (Status, error.Error) switch
        {
            _ when IsWorthRetrying => ExitCode.Unavailable,
            _ when !IsNodeError => ExitCode.Failed,
            (_, "UnknownPath") => ExitCode.Failed,
            (HttpStatusCode.NotFound, _) => ExitCode.NotFound,
            (HttpStatusCode.PreconditionFailed, _) or (HttpStatusCode.Conflict, "VersionMismatch") => ExitCode.ConditionFailed,
            (HttpStatusCode.BadRequest, _) or (_, "ValueTooLarge") => ExitCode.Usage,
            _ => ExitCode.Failed,
        };
        if (error.Error == "UnknownPath")
            return new CliException(exitCode, error.Message, "Check the path in --server, and the version of the node.", error.Error);
        return new CliException(exitCode, message ?? error.Message, error: error.Error)
        {
            Context = exitCode == ExitCode.NotFound ? Context : null,
            Condition = ReadError()?.Condition,
        };
    }

    /// <summary>Parses the error in the body. Returns null if the body is not an AkkaKv error.</summary>
    private ErrorResponse? ReadError()
    {
        try
        {
            return ApiJson.Deserialize<ErrorResponse>(Body) is { Error.Length: > 0, Message.Length: > 0 } error ? error : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
