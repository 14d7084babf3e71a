using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reloads the certificate of one group of listeners when its files change. Thread-safe.</summary>
/// <remarks>
/// A renewal writes up to three files, rarely in one atomic step. Changed files are therefore loaded only when two consecutive checks find
/// the same contents. Rejected files are tried again at every check, so a certificate that is not valid yet is used once it becomes valid.
/// </remarks>
internal sealed class CertificateReloader
{
    private readonly Lock _gate = new();
    private readonly TlsFiles _files;
    private readonly IListenerCertificate _target;
    private readonly TimeProvider _time;
    private volatile CertificateState _state;

    /// <summary>The files that are in use.</summary>
    private TlsFileDigest _loaded;

    /// <summary>The files at the previous check.</summary>
    private TlsFileDigest _previous;

    public CertificateReloader(TlsFiles files, IListenerCertificate target, TimeProvider time)
    {
        (_files, _loaded, _previous, _target, _time) = (files, files.Initial, files.Initial, target, time);
        _state = CertificateState.Of(target.Listener, target.Chain);
    }

    public CertificateState State => _state with { RestartReason = _target.RestartReason };

    /// <summary>Reads the files, and loads them if they have changed. Blocks on the disk.</summary>
    /// <returns>True if a certificate was loaded, or if there is a new <see cref="CertificateState.ReloadError"/>.</returns>
    public bool Check()
    {
        lock (_gate)
        {
            var digest = _files.ReadDigest();
            var isStable = digest == _previous;
            _previous = digest;
            if (digest == _loaded) _state = _state with { ReloadError = null };
            if (digest == _loaded || !isStable) return false;

            if ((digest.Defect ?? Load(digest)) is { } error)
            {
                var isNew = error != _state.ReloadError;
                _state = _state with { ReloadError = error };
                return isNew;
            }

            _loaded = digest;
            _state = CertificateState.Of(_target.Listener, _target.Chain);
            return true;
        }
    }

    /// <summary>Returns the reason if the files are rejected.</summary>
    private string? Load(TlsFileDigest expected)
    {
        var reading = _files.Authorities;
        try
        {
            string? skipped = null;
            X509Certificate2Collection authorities = reading.Length > 0 ? PeerTls.ReadAuthorities(reading, out skipped) : [];
            if (skipped is not null) return $"{reading} cannot be loaded: {skipped}";
            if (reading.Length > 0 && authorities.Count == 0) return $"{reading} contains no certificate";
            reading = _files.Key.Length > 0 ? $"{_files.Certificate} with the key in {_files.Key}" : _files.Certificate;
            var certificate = _files.Certificate.Length == 0
                ? null
                : PeerTls.ReadCertificate(_files.Certificate, _files.Key, _files.Password);
            if (certificate is { HasPrivateKey: false }) return $"{reading} contains no private key";
            if (_files.ReadDigest() != expected) return "the files changed while they were being read";
            return _target.TryReplace(certificate, authorities, _time.GetUtcNow());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            return $"{reading} cannot be loaded: {e.Message.TrimEnd('.')}";
        }
    }
}
