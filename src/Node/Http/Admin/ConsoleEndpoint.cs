using System.Collections.Frozen;
using System.Security.Cryptography;

namespace AkkaKv.Node;

/// <summary>
/// Serves the web console (src/Console) from embedded resources. <c>/</c> redirects browsers to the console and gives other clients a
/// one-line description of the server.
/// </summary>
/// <remarks>
/// The page contains no data. It calls the same routes as any client, with the admin token where required, so it grants nothing beyond what
/// <c>curl</c> can do. The content security policy restricts scripts and requests to this node, and forbids framing to prevent
/// clickjacking.
/// </remarks>
internal static class ConsoleEndpoint
{
    public const string Path = "/console";

    private const string Resources = "AkkaKv.Node.Console.";

    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
        + "form-action 'none'; frame-ancestors 'none'";

    private static readonly Lazy<FrozenDictionary<string, PageFile>> Files = new(() => typeof(ConsoleEndpoint).Assembly
        .GetManifestResourceNames()
        .Where(name => name.StartsWith(Resources, StringComparison.Ordinal))
        .ToFrozenDictionary(name => name[Resources.Length..], PageFile.Read));

    /// <summary>The console's file names.</summary>
    public static IEnumerable<string> Names => Files.Value.Keys;

    public static HttpRoute[] Routes =>
    [
        Page("/", GreetAsync, () => new(
            "root", "Identify the node", [],
            ApiResult.Ok("The node's name.", "text/plain"), new(302, "Browsers are redirected to the console."))),
        Page(Path, http => SendAsync(http, "index.html"), () => new(
            "console", "Open the web console", [], ApiResult.Ok("The console page.", "text/html"))),
        Page($"{Path}/{{file}}", http => SendAsync(http, (string)http.GetRouteValue("file")!), () => new(
            "consoleFile", "Get a file of the web console", [new ApiParameter("file", "The file name.").InPath()],
            ApiResult.Ok("The file.", "*/*"))),
    ];

    private static HttpRoute Page(string pattern, RequestDelegate handler, Func<ApiOperation> describe) =>
        new($"GET {pattern}", RouteRule.Open, handler, describe) { IsOverridable = true };

    private static Task GreetAsync(HttpContext http)
    {
        http.Response.Headers.Vary = "Accept";
        if (!http.Request.Headers.Accept.ToString().Contains("text/html", StringComparison.OrdinalIgnoreCase))
        {
            var name = http.RequestServices.GetRequiredService<NodeSettings>().Name;
            return http.Response.WriteAsync($"This is AkkaKv node {name}. Keys are under /kv/, and the web console is at {Path}.\n");
        }

        // The redirect is relative, because a proxy may serve the node under a path prefix.
        http.Response.Redirect(Path[1..]);
        return Task.CompletedTask;
    }

    private static async Task SendAsync(HttpContext http, string name)
    {
        // The page uses relative links, which break if its URL ends in a slash.
        if (name == "index.html" && http.Request.Path.Value!.EndsWith('/'))
        {
            http.Response.Redirect($"..{Path}");
            return;
        }

        if (!Files.Value.TryGetValue(name, out var file))
        {
            http.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        var headers = http.Response.Headers;
        CacheHeaders.Add(http);
        headers.ETag = file.ETag;
        headers.ContentSecurityPolicy = Policy;
        headers.XContentTypeOptions = "nosniff";
        headers.XFrameOptions = "DENY";
        headers["Referrer-Policy"] = "no-referrer";
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        if (http.Request.Headers.IfNoneMatch == file.ETag)
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        http.Response.ContentType = file.ContentType;
        http.Response.ContentLength = file.Content.Length;
        if (!HttpMethods.IsHead(http.Request.Method))
            await http.Response.Body.WriteAsync(file.Content, http.RequestAborted).ConfigureAwait(false);
    }

    private sealed record PageFile(byte[] Content, string ContentType, string ETag)
    {
        public static PageFile Read(string resource)
        {
            using var stream = typeof(ConsoleEndpoint).Assembly.GetManifestResourceStream(resource)!;
            var content = new byte[stream.Length];
            stream.ReadExactly(content);
            var type = System.IO.Path.GetExtension(resource) switch
            {
                ".html" => "text/html; charset=utf-8",
                ".css" => "text/css; charset=utf-8",
                ".js" => "text/javascript; charset=utf-8",
                ".svg" => "image/svg+xml",
                var other => throw new InvalidOperationException($"The console has no content type for {other}."),
            };
            return new PageFile(content, type, $"\"{Convert.ToHexStringLower(SHA256.HashData(content))[..16]}\"");
        }
    }
}
