using System.Net;
using System.Security.Authentication;
using Amazon.S3;

namespace AkkaKv.Cli;

/// <summary>Explains why a request to an S3 service has failed.</summary>
internal static class S3Failure
{
    /// <summary>Includes the inner exceptions, because the outer one often only refers to them.</summary>
    public static string CauseOf(Exception failure)
    {
        if (failure is OperationCanceledException) return "the request timed out";
        // The service's own message is complete. Its inner exception only names the SDK's type.
        if (failure is AmazonS3Exception) return failure.Message.TrimEnd('.');
        return ChainOf(failure)
            .Select(each => each.Message.Replace(", see inner exception", "", StringComparison.Ordinal).TrimEnd('.'))
            .Aggregate((cause, next) => cause.Contains(next, StringComparison.Ordinal) ? cause : $"{cause}: {next}");
    }

    public static string NextStepAfter(Exception failure, S3Address address) => failure switch
    {
        AmazonS3Exception { ErrorCode: "NoSuchBucket" } => $"Create the bucket first.{EndpointAdvice(address)}",
        AmazonS3Exception { ErrorCode: "RequestTimeTooSkewed" } => "Correct this machine's clock.",
        AmazonS3Exception { ErrorCode: "SecondLevelDomainForbidden" or "VirtualHostDomainRequired" or "PathStyleDomainForbidden" } =>
            $"The service needs the bucket in the host name. Set {S3Address.PathStyleVariable}=false.",
        AmazonS3Exception { StatusCode: HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized } =>
            $"Check {address.Credentials.Source}, and the rights to list, read, write and delete objects.",
        _ when ChainOf(failure).Any(IsCertificateError) =>
            $"Set {S3Address.AuthoritiesVariable} to the CA that signed the service's certificate, and use a host name that the "
            + "certificate lists. --ca applies only to the nodes.",
        _ => $"Check AWS_ENDPOINT_URL and AWS_REGION, and that the service is running.{EndpointAdvice(address)}",
    };

    /// <summary>A bucket in the endpoint cannot be told from a service's own path or host name until a request fails.</summary>
    private static string EndpointAdvice(S3Address address) => address.Endpoint is { } endpoint
        && (endpoint.AbsolutePath != "/" || endpoint.Host.StartsWith($"{address.Bucket}.", StringComparison.OrdinalIgnoreCase))
            ? " If the endpoint includes the bucket, remove the bucket from it."
            : "";

    private static bool IsCertificateError(Exception failure) =>
        failure is AuthenticationException && failure.Message.Contains("certificate", StringComparison.Ordinal);

    private static IEnumerable<Exception> ChainOf(Exception failure)
    {
        for (var each = failure; each is not null; each = each.InnerException) yield return each;
    }
}
