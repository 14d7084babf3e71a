using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using AkkaKv.Node.Tests;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

/// <summary>The S3 target against scripted responses. <see cref="BackupTargetTests"/> runs it against a real service.</summary>
public sealed class S3TargetTests
{
    private const string EmptyListing = "<ListBucketResult><Name>bucket</Name><IsTruncated>false</IsTruncated></ListBucketResult>";

    private readonly Dictionary<string, string?> _environment = new()
    {
        ["AWS_ACCESS_KEY_ID"] = "key",
        ["AWS_SECRET_ACCESS_KEY"] = "secret",
        ["AWS_ENDPOINT_URL"] = "http://localhost:1",
    };

    [Theory]
    [InlineData("s3://bucket/prod?access-key=a&secret-access-key=hunter2", "query or options")]
    [InlineData("s3://bucket?key=hunter2/a", "query or options")]
    [InlineData("s3://bucket/prod#hunter2", "query or options")]
    [InlineData("s3://bucket/prod;key=hunter2", "query or options")]
    [InlineData("s3://bucket/prod key=hunter2", "query or options")]
    [InlineData("s3://bucket/prod ", "with a space")]
    [InlineData("s3://bucket/ prod/", "with a space")]
    [InlineData("s3://bucket/prod\r", "is invalid")]
    [InlineData("s3://bucket/$(CLUSTER)", "not expanded")]
    public async Task Options_and_accidents_should_not_become_part_of_the_prefix(string location, string expected)
    {
        var run = await CliRun.In(new() { Environment = _environment }, "backup", "list", location);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s3://bucket/env=prod/team a/R&D", null)]
    [InlineData("s3://bucket/prod?region=a", "true")]
    [InlineData("s3://bucket/prod ", "true")]
    public void Intended_prefix_should_be_accepted(string location, string? isLiteral)
    {
        _environment["AKKAKV_S3_LITERAL"] = isLiteral;

        Assert.Equal(location, S3Address.Parse(location, _environment.GetValueOrDefault).ToString());
    }

    [Theory]
    [InlineData("AWS_ENDPOINT_URL", "http://127.0.0.1:1/bucket", "includes the bucket")]
    [InlineData("AWS_ENDPOINT_URL", "http://127.0.0.1:1/bucket/prod/", "includes the bucket")]
    [InlineData("AWS_ENDPOINT_URL", "http://127.0.0.1:1/?region=a", "has a query")]
    [InlineData("AWS_S3_FORCE_PATH_STYLE", "virtual", "must be true or false")]
    [InlineData("AWS_CA_BUNDLE", "no-such-file.pem", "no-such-file.pem")]
    public void Invalid_variable_should_be_a_usage_error(string name, string value, string expected)
    {
        (_environment["AWS_ENDPOINT_URL"], _environment[name]) = ("https://127.0.0.1:1", value);

        var failure = Assert.Throws<CliException>(() => S3Address.Parse("s3://bucket/prod", _environment.GetValueOrDefault));

        Assert.Equal(ExitCode.Usage, failure.ExitCode);
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Upload_should_carry_the_checksum_that_Object_Lock_requires()
    {
        byte[]? digest = null;
        using var target = Open(request =>
        {
            digest = request.Content!.Headers.ContentMD5;
            return Reply(HttpStatusCode.OK);
        });

        await target.WriteAsync("a", "-abc-"u8.ToArray().AsMemory(1, 3), CancellationToken.None);

        // The digest of "abc" in RFC 1321.
        Assert.Equal("900150983cd24fb0d6963f7d28e17f72", Convert.ToHexStringLower(digest!));
    }

    [Theory]
    [InlineData(null, "http://localhost:1/bucket/prod/a")]
    [InlineData("false", "http://bucket.localhost:1/prod/a")]
    public async Task Bucket_should_be_in_the_path_or_in_the_host_name(string? usesPathStyle, string expected)
    {
        _environment["AWS_S3_FORCE_PATH_STYLE"] = usesPathStyle;
        Uri? url = null;
        using var target = Open(request =>
        {
            url = request.RequestUri;
            return Reply(HttpStatusCode.NoContent);
        });

        await target.DeleteAsync("a", CancellationToken.None);

        Assert.Equal(expected, url?.GetLeftPart(UriPartial.Path));
    }

    [Theory]
    [InlineData("NoSuchKey", null)]
    [InlineData("NoSuchBucket", "Create the bucket first.")]
    public async Task Delete_should_accept_a_missing_object_but_not_a_missing_bucket(string code, string? nextStep)
    {
        using var target = Open(_ => Reply(HttpStatusCode.NotFound, $"<Error><Code>{code}</Code><Message>Not found.</Message></Error>"));

        var failure = await Record.ExceptionAsync(() => target.DeleteAsync("a", CancellationToken.None));

        Assert.Equal(nextStep, failure is null ? null : Assert.IsType<CliException>(failure).NextStep);
    }

    [Theory]
    [InlineData("", "not a listing")]
    [InlineData("<html><body>Sign in</body></html>", "not a listing")]
    [InlineData("<ListBucketResult><Name>other</Name><Contents><Key>a</Key></Contents></ListBucketResult>", "not a listing")]
    [InlineData("<ListBucketResult><Name>bucket</Name><IsTruncated>true</IsTruncated></ListBucketResult>", "listing is incomplete")]
    public async Task Wrong_response_should_not_look_like_an_empty_target(string body, string expected)
    {
        _environment["AWS_ENDPOINT_URL"] = "http://localhost:1/other";
        using var target = Open(_ => Reply(HttpStatusCode.OK, body));

        var failure = await Assert.ThrowsAsync<CliException>(() => target.ListAsync("manifests", CancellationToken.None));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
        Assert.Contains("endpoint includes the bucket", failure.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Private_CA_should_be_trusted_through_the_bundle_and_named_without_it()
    {
        using var authority = new TestAuthority();
        var (file, key) = authority.Write("storage");
        using var certificate = X509Certificate2.CreateFromPemFile(file, key);
        await using var server = await FakeServer.OpenAsync(listen: options => options.UseHttps(certificate));
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync(EmptyListing);
            return true;
        };
        _environment["AWS_ENDPOINT_URL"] = server.Address.ToString();
        using var untrusting = BackupTarget.Open("s3://bucket", _environment.GetValueOrDefault);
        _environment["AWS_CA_BUNDLE"] = authority.File;
        using var trusting = BackupTarget.Open("s3://bucket", _environment.GetValueOrDefault);

        Assert.Empty(await trusting.ListAsync("manifests", CancellationToken.None));
        var failure = await Assert.ThrowsAsync<CliException>(() => untrusting.ListAsync("manifests", CancellationToken.None));

        Assert.Contains("certificate", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("inner exception", failure.Message, StringComparison.Ordinal);
        Assert.Contains("AWS_CA_BUNDLE", failure.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Archived_object_should_be_recognized_in_a_listing_and_when_it_is_read()
    {
        var contents = "<Contents><Key>prod/data/a</Key><StorageClass>DEEP_ARCHIVE</StorageClass></Contents>"
            + "<Contents><Key>prod/data/b</Key><StorageClass>GLACIER_IR</StorageClass></Contents>";
        using var target = Open(request => request.RequestUri!.Query.Contains("list-type", StringComparison.Ordinal)
            ? Reply(HttpStatusCode.OK, $"<ListBucketResult><Name>bucket</Name>{contents}</ListBucketResult>")
            : Reply(HttpStatusCode.Forbidden, "<Error><Code>InvalidObjectState</Code><Message>Archived.</Message></Error>"));

        Assert.Equal([true, false], (await target.ListAsync("data", CancellationToken.None)).Select(listed => listed.IsArchived));
        await Assert.ThrowsAsync<ArchivedObjectException>(() => target.ReadAsync("data/a", 100, CancellationToken.None));
    }

    private static HttpResponseMessage Reply(HttpStatusCode status, string body = "") =>
        new(status) { Content = new StringContent(body, Encoding.UTF8, "application/xml") };

    [Fact]
    public async Task Requests_for_objects_of_a_compatible_service_should_have_no_query()
    {
        List<string> queries = [];
        using var target = Open(request =>
        {
            queries.Add(request.RequestUri!.Query);
            return Reply(HttpStatusCode.OK, "");
        });

        await target.WriteAsync("data/a", "value"u8.ToArray(), default);
        await target.ReadAsync("data/a", limitBytes: 100, default);
        await target.DeleteAsync("data/a", default);

        Assert.Equal(["", "", ""], queries);
    }

    private S3Target Open(Func<HttpRequestMessage, HttpResponseMessage> respond) =>
        new(S3Address.Parse("s3://bucket/prod", _environment.GetValueOrDefault), TimeProvider.System, new ScriptedTransport(respond));

    private sealed class ScriptedTransport(Func<HttpRequestMessage, HttpResponseMessage> respond) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(respond(request));
    }
}
