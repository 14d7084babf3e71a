using System.Globalization;
using AkkaKv.Protocol;
using Microsoft.Net.Http.Headers;

namespace AkkaKv.Node;

/// <summary>The answer to a GET of a key that has a value: as JSON, as raw bytes, or 304 if the client has it already.</summary>
internal static class FoundResponse
{
    private const string BytesType = "application/octet-stream";

    public static async Task SendAsync(HttpContext http, Get get, Found found)
    {
        var only = found.Versions is [var single] ? single : null;
        var isRaw = only is not null && WantsBytes(http.Request, only.ContentType);
        var tag = EntityTag.HeaderOf(found.ETag, isRaw);
        HttpDoor.Describe(http, found.Context, etag: "", found.Version, found.Replicas);
        http.Response.Headers.ETag = tag;
        PageGate.DisarmValue(http.Response);
        if (found.IsSloppy) http.Response.Headers["X-AkkaKv-Sloppy"] = "true";
        if (only is { ExpiresAtUnixMilliseconds: { } end })
        {
            http.Response.Headers["X-AkkaKv-Expires-At"] = KvJson.TimeOf(end);
            http.Response.Headers["X-AkkaKv-Ttl"] = KvJson.SecondsOf(only).ToString(CultureInfo.InvariantCulture);
        }

        if (http.Request.Headers.IfNoneMatch.Any(tags => tags?.Trim() == "*" || tags?.Contains(tag, StringComparison.Ordinal) == true))
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        if (isRaw)
        {
            http.Response.ContentType = ContentTypeOf(only!.ContentType);
            await ResponseBody.SendAsync(http, only.Value).ConfigureAwait(false);
            return;
        }

        var status = only is null ? StatusCodes.Status300MultipleChoices : StatusCodes.Status200OK;
        await HttpDoor.JsonAsync(http, status, KvJson.Object(json => KvJson.Row(json, get.Key, found, withContentType: false))).ConfigureAwait(false);
    }

    /// <summary>
    /// The header <c>Content-Type</c> for a value. Earlier releases have stored types that a header cannot carry; such a value is sent as plain bytes.
    /// </summary>
    internal static string ContentTypeOf(string stored) =>
        stored.Length > 0 && ContentTypeLimits.IsCarriedByHttp(stored) ? stored : BytesType;

    /// <summary>True if the client prefers the raw value to JSON: <c>Accept</c> names the value's own type or bytes, and not JSON before them.</summary>
    private static bool WantsBytes(HttpRequest request, string contentType)
    {
        if (!MediaTypeHeaderValue.TryParseList(request.Headers.Accept, out var accepted)) return false;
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
