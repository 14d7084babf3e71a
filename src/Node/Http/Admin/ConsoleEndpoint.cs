using System.Collections.Frozen;
using System.Security.Cryptography;

namespace AkkaKv.Node;

/// <summary>
/// Serves the console, a page for browsers (src/Console), from files that are part of the assembly. <c>/</c> leads a browser there, and tells other
/// clients in one line what this server is.
/// </summary>
/// <remarks>
/// The page holds no data. It asks the same routes as any client, with the admin token where they take one, so it can do nothing that its reader could
/// not do with <c>curl</c>. The policy lets it load and ask nothing but this node, run no script but its own files, and stand in no frame of another
/// page, which could make a reader click what they do not see.
/// </remarks>
internal static class ConsoleEndpoint
{
    public const string Path = "/console";

    private const string Resources = "AkkaKv.Node.Console.";

    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    private static readonly Lazy<FrozenDictionary<string, PageFile>> Files = new(() => typeof(ConsoleEndpoint).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith(Resources, StringComparison.Ordinal))
        .ToFrozenDictionary(name => name[Resources.Length..], PageFile.Read));

    /// <summary>The names of the files.</summary>
    public static IEnumerable<string> Names => Files.Value.Keys;

    public static void Map(IEndpointRouteBuilder routes)
    {
        // A host that has these paths for itself keeps them.
        routes.MapGet("/", GreetAsync).WithOrder(1);
        routes.MapGet(Path, http => SendAsync(http, "index.html")).WithOrder(1);
        routes.MapGet($"{Path}/{{file}}", http => SendAsync(http, (string)http.GetRouteValue("file")!)).WithOrder(1);
    }

    private static Task GreetAsync(HttpContext http)
    {
        http.Response.Headers.Vary = "Accept";
        if (!http.Request.Headers.Accept.ToString().Contains("text/html", StringComparison.OrdinalIgnoreCase))
        {
            var name = http.RequestServices.GetRequiredService<NodeSettings>().Name;
            return http.Response.WriteAsync($"This is {name}, a node of AkkaKv. Keys are under /kv/, and browsers find a console at {Path}.\n");
        }

        // Relative, because a proxy may serve the node below a path of its own.
        http.Response.Redirect(Path[1..]);
        return Task.CompletedTask;
    }

    private static async Task SendAsync(HttpContext http, string name)
    {
        // The page names its files relative to its own address, so that must not end in a slash.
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
        if (!HttpMethods.IsHead(http.Request.Method)) await http.Response.Body.WriteAsync(file.Content, http.RequestAborted).ConfigureAwait(false);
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
