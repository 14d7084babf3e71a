using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Derives findings from the certificates and listeners that the members report. Has no side effects.</summary>
internal static class SecurityFindings
{
    /// <summary>
    /// Expiry is reported this long in advance, but only in the last quarter of a certificate's lifetime. Issuers such as cert-manager
    /// renew earlier than that, so short-lived certificates are not reported while their renewal works.
    /// </summary>
    public static readonly TimeSpan ExpiryNotice = TimeSpan.FromDays(30);

    private const int MaximumNames = 5;
    private const string FullAccess = "can read and write every key.";

    /// <summary>Reports certificates that expire soon or could not be replaced, with at most one finding per kind and member.</summary>
    public static IEnumerable<Finding> Certificates(ClusterView view) =>
        view.Security.SelectMany(member => Certificates(member.Name, member.Info.Certificates, view.Now));

    /// <summary>
    /// Reports listeners that are open to everyone. They can be intentional, so they are separate from <see cref="Findings.Of"/>: scripts
    /// wait until that list is empty.
    /// </summary>
    public static IEnumerable<Finding> OpenListeners(ClusterView view)
    {
        var enforce = view.Ring.Document.Access.Mode == AccessMode.Permissive
            ? "Give every client a user name and password, then run 'akkakv user mode enforced'."
            : "Add users with 'akkakv user add' and 'akkakv user grant', then run 'akkakv user mode enforced'.";
        if (Members(ListenerExposure.Akka) is { } akka)
        {
            yield return new Finding(
                "open-akka-port", "", $"Anyone who can reach the Akka port of {akka} can act as a node, and read and write every key.",
                "Enable akkakv.remote.tls on all nodes. If a firewall already admits only nodes to that port, "
                + "set akkakv.remote.firewalled = on.");
        }

        if (Members(ListenerExposure.Lanes) is { } lanes)
            yield return new Finding("open-lane-port", "", $"Anyone who can reach the lane port of {lanes} {FullAccess}", enforce);
        if (Members(ListenerExposure.Http) is { } http)
            yield return new Finding("open-http-port", "", $"Anyone who can reach the HTTP port of {http} {FullAccess}", enforce);
        if (Members(ListenerExposure.Redis) is { } redis)
        {
            yield return new Finding(
                "open-redis-port", "", $"Anyone who can reach the Redis port of {redis} can read and write every Redis key.", enforce);
        }

        string? Members(string listener) =>
            Names([.. view.Security.Where(member => member.Info.OpenListeners.Contains(listener)).Select(member => member.Name)]);
    }

    private static IEnumerable<Finding> Certificates(string name, IReadOnlyList<CertificateInfo> certificates, DateTimeOffset now)
    {
        if (certificates.Where(certificate => IsExpiring(certificate, now)).MinBy(certificate => certificate.NotAfter) is { } first)
        {
            var sections = Sections(certificates.Where(other => (other.Subject, other.NotAfter) == (first.Subject, first.NotAfter)));
            var (kind, verb) = now > first.NotAfter ? ("certificate-expired", "expired") : ("certificate-expiring", "expires");
            var time = first.NotAfter.UtcDateTime.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);
            yield return new Finding(
                kind, name, $"The certificate {first.Subject} on {name} {verb} at {time} UTC.",
                $"Renew it, and replace the files of {sections}. The node reloads them without a restart.");
        }

        if (certificates.FirstOrDefault(certificate => certificate.ReloadError is not null)?.ReloadError is { } error)
        {
            yield return new Finding(
                "certificate-rejected", name, $"{name} still uses its previous certificate: {error}.",
                $"Correct the files of {Sections(certificates.Where(other => other.ReloadError is not null))}. "
                + "Until then, a restart of the node may fail.");
        }

        if (certificates.FirstOrDefault(certificate => certificate.RestartReason is not null)?.RestartReason is { } reason)
        {
            yield return new Finding(
                "certificate-restart", name, $"The Akka port of {name} cannot replace the certificate that it started with: {reason}.",
                $"Restart {name}.");
        }
    }

    private static bool IsExpiring(CertificateInfo certificate, DateTimeOffset now) =>
        certificate.NotAfter - now is var left && left < ExpiryNotice && left < (certificate.NotAfter - certificate.NotBefore) / 4;

    private static string Sections(IEnumerable<CertificateInfo> certificates) =>
        string.Join(" and ", certificates.Select(certificate => CertificateState.Describe(certificate.Listener)));

    private static string? Names(string[] names) => names.Length switch
    {
        0 => null,
        <= MaximumNames => Phrases.List(names),
        _ => FormattableString.Invariant($"{string.Join(", ", names[..MaximumNames])} and {names.Length - MaximumNames} more"),
    };
}
