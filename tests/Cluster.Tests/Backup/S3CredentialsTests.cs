using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>
/// The SDK reads the environment of its process, so each test runs the CLI in a new one. It has an empty home directory, and every AWS
/// endpoint, including that of instance metadata, is a <see cref="FakeAws"/>.
/// </summary>
[Soak("backup")]
public sealed class S3CredentialsTests : IAsyncLifetime, IDisposable
{
    private const string Role = "arn:aws:iam::123456789012:role/backup";

    private const string Keys = """
        [default]
        aws_access_key_id = default
        aws_secret_access_key = secret
        [prod]
        aws_access_key_id = prod
        aws_secret_access_key = secret
        """;

    private readonly TemporaryFolder _home = new();
    private readonly Dictionary<string, string?> _environment = [];
    private FakeAws _aws = null!;

    public async Task InitializeAsync()
    {
        _aws = await FakeAws.StartAsync();
        _environment["HOME"] = _environment["USERPROFILE"] = _home.Path;
        _environment["AWS_ENDPOINT_URL"] = _environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = _aws.Address;
        _environment["AWS_EC2_METADATA_DISABLED"] = "true";
        // If an endpoint is ignored by mistake, the request still does not leave this machine.
        (_environment["HTTPS_PROXY"], _environment["NO_PROXY"]) = (_aws.Address, "127.0.0.1");
    }

    public async Task DisposeAsync() => await _aws.DisposeAsync();

    public void Dispose() => _home.Dispose();

    [Fact]
    public async Task Keys_in_the_environment_should_take_precedence_over_a_profile_and_its_region()
    {
        Write(".aws/credentials", Keys);
        Write(".aws/config", "[profile prod]\nregion = eu-west-1");
        (_environment["AWS_ACCESS_KEY_ID"], _environment["AWS_SECRET_ACCESS_KEY"], _environment["AWS_PROFILE"]) = ("key", "secret", "prod");

        await AssertSignedByAsync("key - us-east-1");
    }

    [Fact]
    public async Task Default_profile_should_provide_the_keys_region_and_endpoint()
    {
        Write(".aws/credentials", Keys);
        Write(".aws/config", $"[default]\nregion = eu-west-1\nendpoint_url = {_aws.Address}");
        _environment.Remove("AWS_ENDPOINT_URL");

        await AssertSignedByAsync("default - eu-west-1");
    }

    [Fact]
    public async Task Named_profile_should_assume_its_role()
    {
        _environment["AWS_SHARED_CREDENTIALS_FILE"] = Write("keys", Keys);
        _environment["AWS_CONFIG_FILE"] = Write("settings", $"[profile backup]\nrole_arn = {Role}\nsource_profile = prod\nregion = eu-north-1");
        _environment["AWS_PROFILE"] = "backup";

        await AssertSignedByAsync("role-of-prod session eu-north-1");
    }

    [ProgramFact("cat")]
    public async Task Profile_should_run_its_credential_process()
    {
        Write(".aws/config", $"[default]\ncredential_process = cat \"{Write("output", FakeAws.JsonCredentials("process"))}\"");

        await AssertSignedByAsync("process session us-east-1");
    }

    [Fact]
    [SuppressMessage("Security", "CA5350", Justification = "The AWS CLI names its cached tokens by SHA-1.")]
    public async Task Profile_should_use_the_cached_SSO_login()
    {
        const string StartUrl = "https://sso.invalid/start";
        Write(".aws/config", $"""
            [default]
            sso_session = company
            sso_account_id = 123456789012
            sso_role_name = backup
            [sso-session company]
            sso_start_url = {StartUrl}
            sso_region = eu-west-1
            """);
        Write($".aws/sso/cache/{Convert.ToHexStringLower(SHA1.HashData("company"u8))}.json", $$"""
            {"startUrl":"{{StartUrl}}","region":"eu-west-1","accessToken":"{{FakeAws.Token}}","expiresAt":"2999-01-01T00:00:00Z"}
            """);

        await AssertSignedByAsync("sso session us-east-1");
    }

    [Fact]
    public async Task Web_identity_should_take_precedence_over_the_default_profile()
    {
        Write(".aws/credentials", Keys);
        (_environment["AWS_WEB_IDENTITY_TOKEN_FILE"], _environment["AWS_ROLE_ARN"]) = (Write("token", FakeAws.Token), Role);

        await AssertSignedByAsync("web-identity session us-east-1");
    }

    [Fact]
    public async Task Container_role_should_be_used_with_a_profile_that_has_only_a_region()
    {
        Write(".aws/config", "[default]\nregion = eu-west-1");
        _environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = $"{_aws.Address}/container";
        _environment["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = Write("token", FakeAws.Token);

        await AssertSignedByAsync("container session eu-west-1");
    }

    [Fact]
    public async Task Instance_role_should_be_the_last_source()
    {
        (_environment["AWS_EC2_METADATA_DISABLED"], _environment["AWS_METADATA_SERVICE_TIMEOUT"]) = ("false", "100");

        await AssertSignedByAsync("instance session us-east-1");
    }

    [Fact]
    public async Task Missing_credentials_should_be_reported_without_a_request()
    {
        await AssertFailsAsync(ExitCode.Usage, "requires credentials");

        Assert.Equal(0, _aws.Requests);
    }

    [Fact]
    public async Task Unresponsive_instance_metadata_should_be_reported_as_missing_credentials()
    {
        (_environment["AWS_EC2_METADATA_DISABLED"], _aws.IsMetadataSilent) = ("false", true);

        await AssertFailsAsync(ExitCode.Usage, "instance metadata provided no role within 3 s");
    }

    [Theory]
    [InlineData("AWS_ACCESS_KEY_ID", "only one of")]
    [InlineData("AWS_PROFILE", "the profile mistake, which was not found")]
    [InlineData("AWS_WEB_IDENTITY_TOKEN_FILE", "without AWS_ROLE_ARN")]
    public async Task Incomplete_source_should_not_fall_back_to_another_identity(string variable, string expected)
    {
        Write(".aws/credentials", Keys);
        _environment[variable] = "mistake";

        await AssertFailsAsync(ExitCode.Usage, expected);
    }

    [Theory]
    [InlineData($"role_arn = {Role}")]
    [InlineData("aws_access_key_id = key")]
    public async Task Incomplete_profile_should_not_fall_back_to_the_container_role(string setting)
    {
        Write(".aws/config", $"[default]\nregion = eu-west-1\n{setting}");
        _environment["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = $"{_aws.Address}/container";

        await AssertFailsAsync(ExitCode.Usage, "The AWS profile default has incomplete");

        Assert.Equal(0, _aws.Requests);
    }

    [Fact]
    public async Task Profile_of_aws_login_should_be_refused_with_the_way_to_use_it()
    {
        Write(".aws/config", "[default]\nregion = eu-west-1\nlogin_session = arn:aws:iam::123456789012:user/backup");

        await AssertFailsAsync(ExitCode.Usage, "credential_process = aws configure export-credentials --format process --profile default");
    }

    [Fact]
    public async Task Rejected_web_identity_should_name_the_role_and_the_cause()
    {
        Write(".aws/credentials", Keys);
        (_environment["AWS_WEB_IDENTITY_TOKEN_FILE"], _environment["AWS_ROLE_ARN"]) = (Write("token", "hunter2"), Role);

        var error = await AssertFailsAsync(ExitCode.Failed, $"from the web identity role {Role}");

        Assert.Contains("The token is invalid", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_profile_should_be_reported_without_its_secret()
    {
        Write(".aws/credentials", "[default]\naws_access_key_id = default\naws_secret_access_key hunter2");

        await AssertFailsAsync(ExitCode.Usage, "Cannot read the AWS profiles");
    }

    private string Write(string name, string content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_home[name])!);
        File.WriteAllBytes(_home[name], Encoding.UTF8.GetBytes(content));
        return _home[name];
    }

    private async Task AssertSignedByAsync(string signer)
    {
        var (exitCode, _, error) = await ListAsync();
        Assert.True(exitCode == 0, error);
        Assert.Equal([signer], _aws.Signers.Distinct());
    }

    private async Task<string> AssertFailsAsync(ExitCode expected, string message)
    {
        var (exitCode, _, error) = await ListAsync();
        Assert.True(error.Contains(message, StringComparison.Ordinal), error);
        Assert.DoesNotContain("hunter2", error, StringComparison.Ordinal);
        Assert.Equal(expected, (ExitCode)exitCode);
        Assert.Empty(_aws.Signers);
        return error;
    }

    private Task<(int ExitCode, string Output, string Error)> ListAsync()
    {
        var start = Command.StartInfo("dotnet", [typeof(S3Target).Assembly.Location, "backup", "list", "s3://bucket/prod"], _home.Path);
        var inherited = start.Environment.Keys.Where(name =>
            name.StartsWith("AWS_", StringComparison.Ordinal) || name.EndsWith("_PROXY", StringComparison.OrdinalIgnoreCase));
        foreach (var name in inherited.ToList()) start.Environment.Remove(name);
        foreach (var (name, value) in _environment) start.Environment[name] = value;
        return Command.TryRunAsync(start);
    }
}
