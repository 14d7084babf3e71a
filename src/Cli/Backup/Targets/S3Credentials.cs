using System.Globalization;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.Runtime.Credentials;

namespace AkkaKv.Cli;

/// <summary>The source of the credentials for an S3 target. The SDK fetches and renews them.</summary>
/// <remarks>
/// The sources and their order are those of the SDK's default chain. That chain skips a source that is configured incorrectly, and may then
/// act as an unintended identity. It also waits half a minute for instance metadata outside EC2. Here, the first source that is configured
/// must work, and the wait is short.
/// </remarks>
internal sealed class S3Credentials
{
    private const string KeyVariable = "AWS_ACCESS_KEY_ID";
    private const string SecretVariable = "AWS_SECRET_ACCESS_KEY";
    private const string MetadataTimeoutVariable = "AWS_METADATA_SERVICE_TIMEOUT";
    private const int MetadataTimeoutSeconds = 3;

    private readonly Func<TimeProvider, Task<AWSCredentials>> _open;
    private Task<AWSCredentials>? _opened;

    private S3Credentials(string source, Func<TimeProvider, Task<AWSCredentials>> open) => (Source, _open) = (source, open);

    private S3Credentials(string source, Func<AWSCredentials> open)
        : this(source, _ => Task.Run(open))
    {
    }

    /// <summary>Names the source in messages.</summary>
    public string Source { get; }

    /// <summary>The selected profile; null if there is none, or if the environment has the keys.</summary>
    public CredentialProfile? Profile { get; private init; }

    /// <summary>Selects the source, without contacting it.</summary>
    /// <param name="variable">Looks up an environment variable, and returns null if it is empty.</param>
    /// <exception cref="CliException">No source is available, or the selected one is configured incorrectly.</exception>
    public static S3Credentials Find(Func<string, string?> variable)
    {
        switch (variable(KeyVariable), variable(SecretVariable))
        {
            case ({ } key, { } secret):
                return new($"{KeyVariable} and {SecretVariable}", () => variable("AWS_SESSION_TOKEN") is { } token
                    ? new SessionAWSCredentials(key, secret, token)
                    : new BasicAWSCredentials(key, secret));
            case not (null, null):
                throw CliException.Usage(
                    $"An S3 target requires credentials, but only one of {KeyVariable} and {SecretVariable} is set.",
                    "Set both, or unset both to use a profile or a role.");
        }

        var profiles = new CredentialProfileStoreChain();
        var profile = ReadProfile(profiles, variable("AWS_PROFILE"));
        if (variable("AWS_WEB_IDENTITY_TOKEN_FILE") is not null)
        {
            return variable("AWS_ROLE_ARN") is { } role
                ? new($"the web identity role {role}", AssumeRoleWithWebIdentityCredentials.FromEnvironmentVariables) { Profile = profile }
                : throw CliException.Usage("AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN.", "Set it to the role to assume.");
        }

        if (profile is { Options: { LoginSession: not null, AccessKey: null, RoleArn: null, SsoAccountId: null, CredentialProcess: null } })
        {
            throw CliException.Usage(
                $"The AWS profile {profile.Name} uses `aws login`, whose sessions only the AWS CLI can renew for this program.",
                "Set AWS_PROFILE to another profile with `credential_process = aws configure export-credentials --format process "
                + $"--profile {CommandText.Quote(profile.Name)}`.");
        }

        if (profile is { CanCreateAWSCredentials: true })
        {
            AWSCredentials Open() => AWSCredentialsFactory.GetAWSCredentials(profile, profiles, nonCallbackOnly: true);
            return new($"the profile {profile.Name}", Open) { Profile = profile };
        }

        if (profile is not null && HasCredentialSetting(profile.Options))
        {
            throw CliException.Usage(
                $"The AWS profile {profile.Name} has incomplete or conflicting credential settings.",
                "A key needs aws_access_key_id and aws_secret_access_key. A role needs role_arn, and one of source_profile, "
                + "credential_source and web_identity_token_file.");
        }

        if ((variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") ?? variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")) is not null)
            return new("the container's role", () => new GenericContainerCredentials()) { Profile = profile };
        if (string.Equals(variable("AWS_EC2_METADATA_DISABLED"), "true", StringComparison.OrdinalIgnoreCase))
            throw Missing("instance metadata is disabled");
        var timeout = ParseTimeout(variable(MetadataTimeoutVariable));
        return new("the instance's role", time => OpenInstanceRoleAsync(timeout, time)) { Profile = profile };
    }

    /// <summary>Returns the current credentials, after fetching or renewing them if necessary.</summary>
    /// <exception cref="CliException">The source has failed.</exception>
    public async Task<ImmutableCredentials> GetAsync(TimeProvider time, CancellationToken cancellation)
    {
        try
        {
            var credentials = await LazyInitializer.EnsureInitialized(ref _opened, () => _open(time)).WaitAsync(cancellation);
            return await credentials.GetCredentialsAsync().WaitAsync(cancellation);
        }
        catch (Exception e) when (e is not CliException && !cancellation.IsCancellationRequested)
        {
            // The SDK's sources have no exception type in common.
            throw new CliException(
                ExitCode.Failed,
                $"Cannot get S3 credentials from {Source}: {S3Failure.CauseOf(e)}.",
                "Check that source, for example with `aws sts get-caller-identity`.",
                "TargetFailed");
        }
    }

    private static CredentialProfile? ReadProfile(CredentialProfileStoreChain profiles, string? name)
    {
        const string Files = "~/.aws/credentials and ~/.aws/config, or AWS_SHARED_CREDENTIALS_FILE and AWS_CONFIG_FILE";
        try
        {
            return profiles.TryGetProfile(name ?? "default", out var profile) || name is null or "default"
                ? profile
                : throw CliException.Usage($"AWS_PROFILE names the profile {name}, which was not found.", $"Check {Files}.");
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException or AmazonClientException)
        {
            // The SDK quotes an invalid line, which may contain a secret.
            var cause = e is InvalidDataException ? "a line is not a section, a setting or a comment" : S3Failure.CauseOf(e);
            throw CliException.Usage($"Cannot read the AWS profiles: {cause}.", $"Check {Files}.");
        }
    }

    private static bool HasCredentialSetting(CredentialProfileOptions options)
    {
        string?[] settings =
        [
            options.AccessKey, options.SecretKey, options.Token, options.RoleArn, options.SourceProfile, options.CredentialSource,
            options.WebIdentityTokenFile, options.ExternalID, options.MfaSerial, options.CredentialProcess, options.LoginSession,
            options.SsoSession, options.SsoStartUrl, options.SsoRegion, options.SsoAccountId, options.SsoRoleName, options.RoleSessionName,
        ];
        return Array.Exists(settings, setting => setting is not null);
    }

    private static TimeSpan ParseTimeout(string? seconds) => seconds switch
    {
        null => TimeSpan.FromSeconds(MetadataTimeoutSeconds),
        _ when ushort.TryParse(seconds, CultureInfo.InvariantCulture, out var parsed) && parsed > 0 => TimeSpan.FromSeconds(parsed),
        _ => throw CliException.Usage($"{MetadataTimeoutVariable} must be a positive whole number of seconds."),
    };

    /// <summary>Only the default chain exposes the provider that renews an instance's credentials in the background.</summary>
    private static async Task<AWSCredentials> OpenInstanceRoleAsync(TimeSpan timeout, TimeProvider time)
    {
        try
        {
            return await Task.Run(() => DefaultAWSCredentialsIdentityResolver.GetCredentials()).WaitAsync(timeout, time);
        }
        catch (Exception e) when (e is TimeoutException or AmazonClientException)
        {
            throw Missing($"instance metadata provided no role within {timeout.TotalSeconds:0} s ({MetadataTimeoutVariable})");
        }
    }

    private static CliException Missing(string instanceRole) => CliException.Usage(
        $"An S3 target requires credentials. No keys, web identity, profile or container role were found, and {instanceRole}.",
        $"Set {KeyVariable} and {SecretVariable}, or AWS_PROFILE.");
}
