namespace AkkaKv.Node;

/// <summary>
/// Requires caches to revalidate a response before reusing it. Otherwise a cache picks a heuristic freshness lifetime (RFC 9111, 4.2.2),
/// and its clients miss writes.
/// </summary>
internal static class CacheHeaders
{
    public static void Add(HttpContext http)
    {
        http.Response.Headers.CacheControl = "no-cache";
        // A value can be returned as JSON or as raw bytes.
        if (http.Request.Path.StartsWithSegments("/kv", StringComparison.OrdinalIgnoreCase)) http.Response.Headers.Vary = "Accept";
    }
}
