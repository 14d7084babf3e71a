namespace AkkaKv.Node;

/// <summary>
/// Tells caches to ask the node each time before they use an answer again. Without that, a cache chooses for itself how long an answer stays valid
/// (RFC 9111, 4.2.2), and its clients would miss writes.
/// </summary>
internal static class CacheHeaders
{
    public static void Add(HttpContext http)
    {
        http.Response.Headers.CacheControl = "no-cache";
        // A value comes as JSON or as raw bytes.
        if (http.Request.Path.StartsWithSegments("/kv", StringComparison.OrdinalIgnoreCase)) http.Response.Headers.Vary = "Accept";
    }
}
