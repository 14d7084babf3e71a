using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace AkkaKv.Cli.Tests;

/// <summary>
/// An empty S3 bucket and the services that issue credentials, on one loopback port. Each service issues an access key with its own name.
/// </summary>
internal sealed partial class FakeAws : IAsyncDisposable
{
    /// <summary>The only web identity, container and SSO token that is accepted.</summary>
    public const string Token = "valid-token";

    private const string RolesPath = "/latest/meta-data/iam/security-credentials";

    private readonly FakeServer _server;

    private FakeAws(FakeServer server) => _server = server;

    public string Address => _server.Address.AbsoluteUri.TrimEnd('/');

    /// <summary>The access key, session token and region of each listing of the bucket.</summary>
    public ConcurrentQueue<string> Signers { get; } = new();

    public int Requests => _server.Seen.Count;

    /// <summary>True if requests for instance metadata get no response, as outside EC2.</summary>
    public bool IsMetadataSilent { get; set; }

    public static async Task<FakeAws> StartAsync()
    {
        var aws = new FakeAws(await FakeServer.OpenAsync());
        aws._server.Script = async (request, context) =>
        {
            if (aws.IsMetadataSilent && context.Request.Path.StartsWithSegments("/latest", StringComparison.Ordinal))
                await Task.Delay(Timeout.Infinite, context.RequestAborted);
            if (context.Request.Path.StartsWithSegments("/bucket/prod", StringComparison.Ordinal))
            {
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                return true;
            }

            var body = aws.Respond(context.Request, Encoding.UTF8.GetString(request.Body));
            if (body is null) context.Response.StatusCode = StatusCodes.Status403Forbidden;
            await context.Response.WriteAsync(
                body ?? "<ErrorResponse><Error><Code>AccessDenied</Code><Message>The token is invalid.</Message></Error></ErrorResponse>");
            return true;
        };
        return aws;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    /// <summary>Credentials in the format of a container agent, instance metadata and a credential process.</summary>
    public static string JsonCredentials(string key) => JsonSerializer.Serialize(new
    {
        Version = 1,
        Code = "Success",
        AccessKeyId = key,
        SecretAccessKey = "secret",
        Token = "session",
        SessionToken = "session",
        Expiration = Expiration(),
    });

    private static string Expiration() => DateTime.UtcNow.AddHours(6).ToString("s", CultureInfo.InvariantCulture) + "Z";

    private static string StsCredentials(string action, string key) => $"""
        <{action}Response><{action}Result><Credentials>
          <AccessKeyId>{key}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>session</SessionToken>
          <Expiration>{Expiration()}</Expiration>
        </Credentials><AssumedRoleUser><Arn>arn:aws:sts::123456789012:assumed-role/backup/a</Arn></AssumedRoleUser></{action}Result></{action}Response>
        """;

    [GeneratedRegex(@"Credential=(?<key>[^/]+)/\d+/(?<region>[^/]+)/")]
    private static partial Regex Signature();

    /// <summary>Returns the body of the response, or null to deny the request.</summary>
    private string? Respond(HttpRequest request, string body)
    {
        var signature = Signature().Match(request.Headers.Authorization.ToString()).Groups;
        switch (request.Path.Value!.TrimEnd('/'))
        {
            case "/bucket":
                Signers.Enqueue($"{signature["key"]} {request.Headers["x-amz-security-token"].FirstOrDefault("-")} {signature["region"]}");
                return "<ListBucketResult><Name>bucket</Name><IsTruncated>false</IsTruncated></ListBucketResult>";
            case "":
                var form = QueryHelpers.ParseQuery(body);
                if (form["Action"] == "AssumeRole") return StsCredentials("AssumeRole", $"role-of-{signature["key"]}");
                return form["WebIdentityToken"] == Token ? StsCredentials("AssumeRoleWithWebIdentity", "web-identity") : null;
            case "/container":
                return request.Headers.Authorization == Token ? JsonCredentials("container") : null;
            case "/federation/credentials" when request.Headers["x-amz-sso_bearer_token"] == Token:
                var expiration = DateTimeOffset.UtcNow.AddHours(6).ToUnixTimeMilliseconds();
                return JsonSerializer.Serialize(
                    new { roleCredentials = new { accessKeyId = "sso", secretAccessKey = "secret", sessionToken = "session", expiration } });
            case "/latest/api/token":
                return Token;
            case RolesPath:
                return "backup";
            case RolesPath + "/backup":
                return JsonCredentials("instance");
            default:
                return null;
        }
    }
}
