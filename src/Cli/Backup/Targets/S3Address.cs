using Amazon.Runtime;

namespace AkkaKv.Cli;

/// <summary>The location of an S3 target and the credentials for it.</summary>
/// <remarks>
/// Credentials come only from the environment. The SDK's default chain would otherwise contact an instance metadata service when a variable
/// is missing, and fail slowly or act as an unintended identity.
/// </remarks>
/// <param name="Bucket">The bucket.</param>
/// <param name="Prefix">Empty, or a path that ends with a slash.</param>
/// <param name="Region">The region for which requests are signed.</param>
/// <param name="Endpoint">The URL of an S3-compatible service; null for Amazon S3.</param>
/// <param name="Credentials">The credentials.</param>
internal sealed record S3Address(string Bucket, string Prefix, string Region, Uri? Endpoint, AWSCredentials Credentials)
{
    public const string Scheme = "s3://";

    public static S3Address Parse(string location, Func<string, string?> environment)
    {
        var parts = location[Scheme.Length..].TrimEnd('/').Split('/');
        if (!parts[0].All(IsNameCharacter) || parts.Any(part => part is "" or "." or ".." || part.Any(char.IsControl)))
            throw CliException.Usage("The S3 target is invalid.", "Use s3://BUCKET/PREFIX, without credentials or empty path segments.");
        if (Variable("AWS_ACCESS_KEY_ID") is not { } key || Variable("AWS_SECRET_ACCESS_KEY") is not { } secret)
            throw CliException.Usage("An S3 target requires credentials.", "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.");

        Uri? endpoint = null;
        if ((Variable("AWS_ENDPOINT_URL_S3") ?? Variable("AWS_ENDPOINT_URL")) is { } url
            && !(Uri.TryCreate(url, UriKind.Absolute, out endpoint) && endpoint is { Scheme: "http" or "https", UserInfo: "" }))
            throw CliException.Usage("AWS_ENDPOINT_URL is not an HTTP or HTTPS URL.", "For example, use https://storage.example.com:9000.");
        var region = Variable("AWS_REGION") ?? Variable("AWS_DEFAULT_REGION") ?? (endpoint is null ? null : "us-east-1");
        if (region is null || !region.All(IsNameCharacter))
        {
            throw CliException.Usage(
                "The S3 region is missing or invalid.", "Set AWS_REGION for Amazon S3, or AWS_ENDPOINT_URL for a compatible service.");
        }

        AWSCredentials credentials = Variable("AWS_SESSION_TOKEN") is { } token
            ? new SessionAWSCredentials(key, secret, token)
            : new BasicAWSCredentials(key, secret);
        return new S3Address(parts[0], string.Concat(parts.Skip(1).Select(part => part + "/")), region, endpoint, credentials);

        string? Variable(string name) => environment(name)?.Trim() is { Length: > 0 } value ? value : null;
    }

    public override string ToString() => $"{Scheme}{Bucket}/{Prefix}".TrimEnd('/');

    private static bool IsNameCharacter(char character) => char.IsAsciiLetterOrDigit(character) || character is '-' or '.' or '_';
}
