using System.Security.Cryptography.X509Certificates;

namespace AkkaKv.Node;

/// <summary>The certificate that one group of listeners uses, which can be replaced while they run.</summary>
internal interface IListenerCertificate
{
    /// <summary>The section of the settings that configures the listeners: <c>remote</c>, <c>http</c> or <c>redis</c>.</summary>
    /// <remarks>The CAs of client certificates, which all listeners share, are <see cref="ClientAuthorityFile.Name"/>.</remarks>
    string Listener { get; }

    /// <summary>The certificate in use, followed by the CA certificates that it depends on.</summary>
    IReadOnlyList<X509Certificate2> Chain { get; }

    /// <summary>Why some listener still uses an earlier certificate, as a clause; null if none does.</summary>
    string? RestartReason { get; }

    /// <summary>Uses new files for all later handshakes. Returns the reason if they are rejected, and then changes nothing.</summary>
    /// <param name="certificate">The certificate, with its private key; null if the files include none.</param>
    /// <param name="authorities">The contents of the CA file; empty if there is none.</param>
    /// <param name="now">The current time.</param>
    string? TryReplace(X509Certificate2? certificate, X509Certificate2Collection authorities, DateTimeOffset now);
}
