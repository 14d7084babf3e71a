using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal enum CertificateChange
{
    Kept,
    Created,
    Renewed,
}

/// <summary>What a command did with one file, and the certificate that the file now holds.</summary>
internal sealed record CertificateResult(CertificateChange Change, string Path, X509Certificate2 Certificate)
{
    /// <summary>True if the certificate ends early, because its CA does.</summary>
    public bool IsCutShort { get; init; }
}

/// <summary>Creates and renews the certificates of a directory.</summary>
/// <param name="directory">The open directory.</param>
/// <param name="now">The current time.</param>
/// <param name="report">Receives the result for each file, once that file is durable.</param>
internal sealed class CertificateManager(CertificateDirectory directory, DateTimeOffset now, Action<CertificateResult> report)
{
    public static readonly TimeSpan AuthorityLifetime = TimeSpan.FromDays(3650);
    public static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(365);
    public static readonly TimeSpan MinimumLifetime = TimeSpan.FromHours(2);

    /// <summary>Creates whatever is missing of the two CAs.</summary>
    public async Task CreateAuthoritiesAsync(TimeSpan lifetime)
    {
        var existing = CertificateRole.All.Where(role => directory.Contains(role.AuthorityFile)).ToList();
        foreach (var role in existing)
        {
            using var authority = Open(role);
            Keep(role.AuthorityFile, authority.Certificate);
        }

        var missing = CertificateRole.All.Except(existing).ToList();
        if (missing.Find(role => !directory.Contains(role.AuthorityKeyFile) && directory.FilesOf(role).Any()) is { } lost)
            throw MissingKey(lost);
        foreach (var role in missing)
        {
            var hasKey = directory.Contains(role.AuthorityKeyFile);
            using var key = hasKey ? directory.ReadKey(role.AuthorityKeyFile) : CertificateAuthority.CreateKey();
            if (!hasKey) await directory.WriteKeyAsync(role.AuthorityKeyFile, key);
            using var certificate = CertificateAuthority.SelfSign(role, key, now, lifetime);
            await directory.WriteCertificatesAsync(role.AuthorityFile, [certificate]);
            report(new(CertificateChange.Created, directory.PathOf(role.AuthorityFile), certificate));
        }
    }

    /// <summary>Issues certificates for one role. Unless it overwrites, it keeps a valid certificate with the same names.</summary>
    public async Task CreateAsync(CertificateRole role, IReadOnlyList<CertificateSubject> subjects, TimeSpan lifetime, bool overwrites)
    {
        using var authority = OpenValid(role);
        var plan = subjects.Select(subject => (subject, overwrites ? null : Existing(subject, authority))).ToList();
        foreach (var (subject, existing) in plan)
        {
            // Two subjects can share a file if they are repeated, or differ in case on a file system that ignores it.
            if ((existing ?? (overwrites ? null : Existing(subject, authority))) is { } kept) Keep(subject.File, kept);
            else await IssueAsync(authority, subject, subject.File, lifetime, CertificateChange.Created);
        }
    }

    /// <summary>Replaces node and client certificates with new ones that have new keys and the same names.</summary>
    /// <param name="lifetime">The lifetime of the new certificates; null to keep the lifetime of each.</param>
    /// <param name="within">Renews only the certificates that expire within this time; null for all.</param>
    public async Task RenewAsync(TimeSpan? lifetime, TimeSpan? within)
    {
        var plan = CertificateRole.All.Select(role => (Role: role, Files: ReadIssued(role))).Where(each => each.Files.Count > 0).ToList();
        if (plan.Count == 0)
            throw CliException.Usage("The directory has no node or client certificates.", "Create them first, or set --dir.");
        foreach (var (role, files) in plan)
        {
            using var authority = OpenValid(role);
            foreach (var (file, certificate) in files)
            {
                var subject = CertificateSubject.Of(role, certificate);
                if (!IsDue(certificate, within)) Keep(file, certificate);
                else await IssueAsync(authority, subject, file, lifetime ?? LifetimeOf(certificate), CertificateChange.Renewed);
            }
        }
    }

    /// <summary>Extends both CAs. They keep their keys, so their certificates stay valid. Other CAs in the same files are kept.</summary>
    public async Task RenewAuthoritiesAsync(TimeSpan? lifetime, TimeSpan? within)
    {
        foreach (var role in CertificateRole.All) Open(role).Dispose();
        foreach (var role in CertificateRole.All)
        {
            using var authority = Open(role);
            using var key = directory.ReadKey(role.AuthorityKeyFile);
            using var renewed = CertificateAuthority.SelfSign(role, key, now, lifetime ?? LifetimeOf(authority.Certificate));
            if (!authority.IsIssuerOf(renewed))
            {
                throw new CliException(
                    ExitCode.Failed, $"{directory.PathOf(role.AuthorityFile)} was not created by akkakv.",
                    "Renew it with the tool that created it.");
            }

            // A shorter life would end the certificates that the CA has issued.
            if (!IsDue(authority.Certificate, within) || renewed.NotAfter <= authority.Certificate.NotAfter)
            {
                Keep(role.AuthorityFile, authority.Certificate);
                continue;
            }

            var others = directory.ReadCertificates(role.AuthorityFile).Where(other => !HasKey(other, key));
            await directory.WriteCertificatesAsync(role.AuthorityFile, [renewed, .. others]);
            report(new(CertificateChange.Renewed, directory.PathOf(role.AuthorityFile), renewed));
        }
    }

    private static TimeSpan LifetimeOf(X509Certificate2 certificate)
    {
        var lifetime = CertificateIssuance.Of(certificate).Lifetime;
        return lifetime > MinimumLifetime ? lifetime : MinimumLifetime;
    }

    private static bool HasKey(X509Certificate2 certificate, ECDsa key) =>
        certificate.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(key.ExportSubjectPublicKeyInfo());

    private bool IsDue(X509Certificate2 certificate, TimeSpan? within) =>
        within is not { } notice || certificate.NotAfter.ToUniversalTime() <= now + notice;

    private bool IsExpired(X509Certificate2 certificate) => IsDue(certificate, TimeSpan.Zero);

    private CertificateAuthority Open(CertificateRole role)
    {
        if (!directory.Contains(role.AuthorityFile))
        {
            throw CliException.Usage(
                $"{directory.PathOf(role.AuthorityFile)} does not exist.", "Run `akkakv cert create-ca` first, or set --dir.");
        }

        if (!directory.Contains(role.AuthorityKeyFile)) throw MissingKey(role);
        var key = directory.ReadKey(role.AuthorityKeyFile);
        return directory.ReadCertificates(role.AuthorityFile).Where(each => HasKey(each, key)).MaxBy(each => each.NotAfter) is { } own
            && own.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Any()
            ? new CertificateAuthority(key, own)
            : throw new CliException(
                ExitCode.Failed,
                $"{directory.PathOf(role.AuthorityFile)} has no usable CA certificate for {directory.PathOf(role.AuthorityKeyFile)}.",
                "Restore both files from the same copy.");
    }

    private CertificateAuthority OpenValid(CertificateRole role) => Open(role) is var authority && !IsExpired(authority.Certificate)
        ? authority
        : throw new CliException(
            ExitCode.Failed, $"{directory.PathOf(role.AuthorityFile)} has expired.", "Run `akkakv cert renew --ca` first.");

    private CliException MissingKey(CertificateRole role) => new(
        ExitCode.Failed, $"The CA's key, {directory.PathOf(role.AuthorityKeyFile)}, is missing.",
        "Run the command where the key is kept. For a new CA, choose another directory with --dir.");

    /// <summary>Returns the certificate in a subject's file, or null if there is no such file.</summary>
    /// <exception cref="CliException">The certificate is not the requested one.</exception>
    private X509Certificate2? Existing(CertificateSubject subject, CertificateAuthority authority)
    {
        if (!directory.Contains(subject.File)) return null;
        var certificate = directory.ReadCertificates(subject.File)[0];
        using var key = directory.ReadKey(subject.File);
        var difference = !authority.IsIssuerOf(certificate) ? "is from another CA"
            : !subject.IsSameAs(CertificateSubject.Of(subject.Role, certificate)) ? "is for other names"
            : !HasKey(certificate, key) ? "does not match its key"
            : IsExpired(certificate) ? "has expired"
            : null;
        return difference is null
            ? certificate
            : throw new CliException(
                ExitCode.Failed, $"{directory.PathOf(subject.File)} already exists, and {difference}.", "Pass --overwrite to replace it.");
    }

    /// <summary>Reads a role's certificates, and checks that its CA can renew them.</summary>
    private List<(string File, X509Certificate2 Certificate)> ReadIssued(CertificateRole role)
    {
        List<(string File, X509Certificate2 Certificate)> files =
            [.. directory.FilesOf(role).Select(file => (file, directory.ReadCertificates(file)[0]))];
        if (files.Count == 0) return files;
        using var authority = OpenValid(role);
        return files.Find(each => !authority.IsIssuerOf(each.Certificate)).File is not { } foreign
            ? files
            : throw new CliException(
                ExitCode.Failed, $"{directory.PathOf(foreign)} is from another CA.", "Move it out of the directory, and retry.");
    }

    private async Task IssueAsync(
        CertificateAuthority authority, CertificateSubject subject, string file, TimeSpan lifetime, CertificateChange change)
    {
        using var key = CertificateAuthority.CreateKey();
        using var certificate = authority.Issue(subject, key, now, lifetime);
        await directory.WriteCertificateWithKeyAsync(file, certificate, key);
        report(new(change, directory.PathOf(file), certificate) { IsCutShort = certificate.NotAfter == authority.Certificate.NotAfter });
    }

    private void Keep(string file, X509Certificate2 certificate)
    {
        directory.Sync();
        report(new(CertificateChange.Kept, directory.PathOf(file), certificate));
    }
}
