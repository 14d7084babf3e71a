using System.Globalization;
using AkkaKv.Protocol;
using Microsoft.Net.Http.Headers;

namespace AkkaKv.Node;

/// <summary>Responds to a GET of an existing key with JSON, raw bytes, or 304 if the client's copy is current.</summary>
internal static class FoundResponse
{
    public const string SloppyHeader = "X-AkkaKv-Sloppy";

    private const string BytesType = "application/octet-stream";

    public static Task SendAsync(HttpContext http, Get get, Found found, ValueFormat format)
    {
        var only = found.Versions is [var single] ? single : null;
        var isRaw = only is not null && WantsBytes(http.Request, only.ContentType);
        var tag = EntityTag.HeaderOf(found.ETag, isRaw);
        HttpDoor.Describe(http, found.Context, etag: "", found.Version, found.Replicas);
        http.Response.Headers.ETag = tag;
        PageGate.SandboxValue(http.Response);
        if (found.IsSloppy) http.Response.Headers[SloppyHeader] = "true";
        if (only is { ExpiresAtUnixMilliseconds: { } end })
        {
            http.Response.Headers["X-AkkaKv-Expires-At"] = ApiJson.FormatTime(end);
            http.Response.Headers["X-AkkaKv-Ttl"] = RowJson.SecondsOf(only).ToString(CultureInfo.InvariantCulture);
        }

        if (IsCurrent(http.Request, tag))
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
            return Task.CompletedTask;
        }

        if (isRaw)
        {
            http.Response.ContentType = ContentTypeOf(only!.ContentType);
            return ResponseBody.SendAsync(http, only.Value);
        }

        var status = only is null ? StatusCodes.Status300MultipleChoices : StatusCodes.Status200OK;
        return HttpDoor.JsonAsync(http, status, RowJson.Object(json => RowJson.Row(json, get.Key, found, withContentType: false, format)));
    }

    /// <summary>
    /// The <c>Content-Type</c> header for a value. Older releases could store types that are invalid in a header. Those values are sent as
    /// <c>application/octet-stream</c>.
    /// </summary>
    internal static string ContentTypeOf(string stored) =>
        stored.Length > 0 && ContentTypeLimits.IsCarriedByHttp(stored) ? stored : BytesType;

    /// <summary>True if <c>If-None-Match</c> says that the client already has this representation.</summary>
    private static bool IsCurrent(HttpRequest request, string tag)
    {
        foreach (var tags in request.Headers.IfNoneMatch)
        {
            if (tags?.Trim() == "*" || tags?.Contains(tag, StringComparison.Ordinal) == true) return true;
        }

        return false;
    }

    /// <summary>True if <c>Accept</c> ranks the value's content type or <c>application/octet-stream</c> above JSON.</summary>
    private static bool WantsBytes(HttpRequest request, string contentType)
    {
        // The common values need no parsing.
        var header = request.Headers.Accept;
        if (header is [] or ["*/*" or "application/json"]) return false;
        if (header is [BytesType]) return true;
        if (!MediaTypeHeaderValue.TryParseList(header, out var accepted)) return false;
        var own = MediaTypeHeaderValue.TryParse(contentType, out var parsed) ? parsed.MediaType.Value : null;
        foreach (var type in accepted.OrderByDescending(type => type.Quality ?? 1))
        {
            if (type.MediaType.Equals("application/json", StringComparison.OrdinalIgnoreCase) || type.MatchesAllTypes) return false;
            if (type.MediaType.Equals(BytesType, StringComparison.OrdinalIgnoreCase)) return true;
            if (own is not null && type.MediaType.Equals(own, StringComparison.OrdinalIgnoreCase)) return true;
        }

        return false;
    }
}
