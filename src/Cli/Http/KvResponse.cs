using System.Globalization;
using System.Net;
using System.Text.Json;

namespace AkkaKv.Cli;

/// <summary>The HTTP response of a server.</summary>
internal sealed class KvResponse
{
    public required Uri Server { get; init; }

    public required HttpStatusCode Status { get; init; }

    public required byte[] Body { get; init; }

    public string? ETag { get; init; }

    public string? Context { get; init; }

    public string? Version { get; init; }

    public string? Cursor { get; init; }

    /// <summary>True if a stand-in answered for an owner of the key.</summary>
    public bool IsSloppy { get; init; }

    /// <summary>The number of siblings that a write without a context has replaced.</summary>
    public int UnseenReplaced { get; init; }

    /// <summary>How long the server wants the client to wait before the next attempt.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>True if an earlier attempt of this request got no answer, but may have been executed.</summary>
    public bool IsRetried { get; init; }

    /// <summary>True for an error that a node has sent, rather than a proxy or another server.</summary>
    public bool IsNodeError => ReadError() is not null;

    public bool IsSuccess => (int)Status is >= 200 and < 300;

    /// <summary>True if another server, or the same one later, may execute the request.</summary>
    public bool IsWorthRetrying => (int)Status >= 500 || Status == HttpStatusCode.TooManyRequests;

    /// <summary>The error in the body; if something other than an AkkaKv node has answered, a description of the response.</summary>
    public (string Error, string Message) Error =>
        ReadError() ?? (Status.ToString(), Status switch
        {
            HttpStatusCode.Unauthorized =>
                $"The proxy at {Server.Authority} requires a valid user name and password: --server {Server.Scheme}://USER:PASSWORD@HOST.",
            HttpStatusCode.RequestEntityTooLarge =>
                $"The proxy at {Server.Authority} rejected the request as too large. Raise its limit (nginx: client_max_body_size).",
            _ => $"{Server.Authority} answered {(int)Status} {Status}, which is not an answer of an AkkaKv node.",
        });

    /// <summary>True if a node has refused the request without writing anything. An error from a proxy proves nothing.</summary>
    public bool IsCertainRefusal =>
        ReadError()?.Error is "NotEnoughReplicas" or "Overloaded" or "NotReady" or "StaleRing" or "ClockOff" or "StaleWrite";

    /// <summary>For <c>StaleWrite</c>, the stamp that the next write id must exceed, or 0 from an older node; otherwise null.</summary>
    public ulong? StampToExceed()
    {
        if (ReadError()?.Error != "StaleWrite") return null;
        using var json = JsonDocument.Parse(Body);
        return json.RootElement.TryGetProperty("stamp", out var text)
            && ulong.TryParse(text.ToString(), CultureInfo.InvariantCulture, out var stamp)
            ? stamp
            : 0;
    }

    /// <summary>Writes the values that a program needs for a conditional write.</summary>
    public void WriteTokens(Utf8JsonWriter writer)
    {
        if (ETag is not null)
            writer.WriteString("etag", ETag);
        if (Context is not null)
            writer.WriteString("context", Context);
        if (IsSloppy)
            writer.WriteBoolean("sloppy", true);
    }

    /// <summary>The failure that a refusal is for the user.</summary>
    /// <param name="message">Takes the place of the server's message.</param>
    public CliException ToException(string? message = null)
    {
        var error = Error;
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
        var nextStep = exitCode == ExitCode.ConditionFailed && IsRetried
            ? "An earlier attempt of this command got no answer, and may have written the value already: read the key first."
            : null;
        return new CliException(exitCode, message ?? error.Message, nextStep, error.Error);
    }

    /// <summary>The error in the body; null if no AkkaKv node has sent it.</summary>
    private (string Error, string Message)? ReadError()
    {
        try
        {
            using var json = JsonDocument.Parse(Body);
            return (json.RootElement.GetProperty("error").GetString()!, json.RootElement.GetProperty("message").GetString()!);
        }
        catch (Exception fault) when (fault is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return null;
        }
    }
}
