using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Amazon.Runtime;
using Amazon.S3;

namespace AkkaKv.Cli;

/// <summary>The location of an S3 target and the credentials for it.</summary>
/// <param name="Bucket">The bucket.</param>
/// <param name="Prefix">Empty, or a path that ends with a slash.</param>
/// <param name="Region">The region for which requests are signed.</param>
/// <param name="Endpoint">The URL of an S3-compatible service; null for Amazon S3.</param>
/// <param name="Credentials">The source of the credentials.</param>
internal sealed partial record S3Address(string Bucket, string Prefix, string Region, Uri? Endpoint, S3Credentials Credentials)
{
    public const string Scheme = "s3://";
    public const string AuthoritiesVariable = "AWS_CA_BUNDLE";
    public const string PathStyleVariable = "AWS_S3_FORCE_PATH_STYLE";

    /// <summary>Accepts a prefix or endpoint that looks like a mistake, so that backups that are stored there can still be read.</summary>
    private const string LiteralVariable = "AKKAKV_S3_LITERAL";

    /// <summary>False if <see cref="Endpoint"/> needs the bucket in the host name instead of the path.</summary>
    public bool UsesPathStyle { get; init; } = true;

    /// <summary>The trusted CA certificates; null for the system's.</summary>
    public X509Certificate2Collection? Authorities { get; init; }

    public static S3Address Parse(string location, Func<string, string?> environment)
    {
        var parts = location[Scheme.Length..].TrimEnd('/').Split('/');
        var isLiteral = Switch(LiteralVariable) ?? false;
        if (!isLiteral) RejectMistakes(parts);
        if (!parts[0].All(IsNameCharacter) || parts.Any(part => part is "" or "." or ".." || part.Any(char.IsControl)))
            throw CliException.Usage("The S3 target is invalid.", "Use s3://BUCKET/PREFIX, without credentials or empty path segments.");
        var credentials = S3Credentials.Find(Variable);

        var url = Variable("AWS_ENDPOINT_URL_S3") ?? Variable("AWS_ENDPOINT_URL")
            ?? (credentials.Profile is null ? null : ProfileEndpoint());
        Uri? endpoint = null;
        if (url is not null
            && !(Uri.TryCreate(url, UriKind.Absolute, out endpoint) && endpoint is { Scheme: "http" or "https", UserInfo: "" }))
            throw CliException.Usage("AWS_ENDPOINT_URL is not an HTTP or HTTPS URL.", "For example, use https://storage.example.com:9000.");
        if (endpoint is not null && !isLiteral) RejectMistakes(endpoint, bucket: parts[0]);
        var region = Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION") ?? credentials.Profile?.Region?.SystemName
            ?? (endpoint is null ? null : "us-east-1");
        if (region is null || !region.All(IsNameCharacter))
        {
            throw CliException.Usage(
                "The S3 region is missing or invalid.", "Set AWS_REGION for Amazon S3, or AWS_ENDPOINT_URL for a compatible service.");
        }

        return new S3Address(parts[0], string.Concat(parts.Skip(1).Select(part => part + "/")), region, endpoint, credentials)
        {
            UsesPathStyle = Switch(PathStyleVariable) ?? true,
            Authorities = endpoint?.Scheme != "http" && Variable(AuthoritiesVariable) is { } file ? ReadAuthorities(file) : null,
        };

        string? Variable(string name) => environment(name)?.Trim() is { Length: > 0 } value ? value : null;

        bool? Switch(string name) => Variable(name)?.ToLowerInvariant() switch
        {
            null => null,
            "true" or "on" or "yes" or "1" => true,
            "false" or "off" or "no" or "0" => false,
            _ => throw CliException.Usage($"{name} must be true or false."),
        };
    }

    public override string ToString() => $"{Scheme}{Bucket}/{Prefix}".TrimEnd('/');

    /// <summary>The SDK reads the selected profile's <c>endpoint_url</c> and its <c>services</c> section.</summary>
    private static string? ProfileEndpoint()
    {
        try
        {
            return new AmazonS3Config().ServiceURL;
        }
        catch (Exception e) when (e is AmazonClientException or UriFormatException)
        {
            throw CliException.Usage("The endpoint_url of the AWS profile is not an HTTP or HTTPS URL.");
        }
    }

    /// <summary>The errors never quote the target, because options often contain credentials.</summary>
    private static void RejectMistakes(string[] parts)
    {
        const string IfIntended = $"If the prefix really has this name, set {LiteralVariable}=true.";
        if (parts.Any(Options().IsMatch))
        {
            throw CliException.Usage(
                "The S3 target has a query or options, which are not supported.",
                "Use s3://BUCKET/PREFIX, and set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL instead. "
                + IfIntended);
        }

        // Control characters are invalid even in a literal prefix.
        if (parts.Any(part => part.Any(char.IsControl))) return;
        if (TargetText.FindMistake(string.Join('/', parts)) is { } mistake)
            throw CliException.Usage($"The S3 target {mistake}.", $"Check how it is quoted. {IfIntended}");
    }

    private static void RejectMistakes(Uri endpoint, string bucket)
    {
        if (endpoint.Query.Length > 0 || endpoint.Fragment.Length > 0)
            throw CliException.Usage("AWS_ENDPOINT_URL has a query or fragment.", "Remove it. Set the region with AWS_REGION.");
        // Some services have a path of their own, such as /storage/v1/s3.
        var path = endpoint.AbsolutePath.Trim('/').Split('/');
        if (path[0] == bucket || path[^1] == bucket)
        {
            throw CliException.Usage(
                $"AWS_ENDPOINT_URL includes the bucket {bucket}, which the target already names.",
                $"Remove the bucket from the endpoint. If the service really has this path, set {LiteralVariable}=true.");
        }
    }

    private static X509Certificate2Collection ReadAuthorities(string file)
    {
        try
        {
            return Access.ReadAuthorities(file);
        }
        catch (CliException e)
        {
            throw CliException.Usage(e.Message, $"Set {AuthoritiesVariable} to a file with the CA that signed the service's certificate.");
        }
    }

    /// <summary>A query, a fragment, or <c>name=value</c> after a separator. The segment <c>env=prod</c> is an ordinary name.</summary>
    [GeneratedRegex(@"[?#]|[&;, ][\w.-]+=")]
    private static partial Regex Options();

    private static bool IsNameCharacter(char character) => char.IsAsciiLetterOrDigit(character) || character is '-' or '.' or '_';
}
