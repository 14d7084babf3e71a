using System.Formats.Asn1;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A company's root CA has issued two intermediates, and only one of them is configured.</summary>
public sealed class TrustAnchorsTests
{
    private const string ClientOnly = "1.3.6.1.5.5.7.3.2";

    private readonly X509Certificate2 _root = Issue("root", issuer: null, Authority());
    private readonly X509Certificate2 _own;
    private readonly X509Certificate2 _sibling;

    public TrustAnchorsTests() => (_own, _sibling) = (Issue("own", _root, Authority()), Issue("sibling", _root, Authority()));

    [Fact]
    public void Intermediate_should_be_trusted_whatever_the_peer_sends_with_its_certificate()
    {
        var node = Issue("node", _own);
        var below = Issue("below", _own, Authority());

        Assert.Null(Validate(node, [_own]));
        Assert.Null(Validate(node, [_own], _own));
        Assert.Null(Validate(node, [_own], _own, _root));
        Assert.Null(Validate(Issue("node", below), [_own], below));
        Assert.Null(Validate(node, [_sibling, Issue("unrelated", issuer: null, Authority()), _own]));
    }

    [Fact]
    public void Root_and_siblings_of_an_intermediate_should_not_be_trusted()
    {
        Assert.NotNull(Validate(Issue("node", _sibling), [_own], _sibling, _root));
        Assert.NotNull(Validate(Issue("node", _sibling), [_own], _sibling, _own, _root));
        Assert.NotNull(Validate(Issue("node", _root), [_own], _root, _own));
        // The CA certificates themselves are not peers.
        Assert.NotNull(Validate(_own, [_own], _root));
        Assert.NotNull(Validate(_root, [_own]));
    }

    [Fact]
    public void Root_beside_its_intermediate_should_still_trust_all_of_its_intermediates()
    {
        Assert.Null(Validate(Issue("node", _own), [_root, _own]));
        Assert.Null(Validate(Issue("node", _sibling), [_own, _root], _sibling));
    }

    [Fact]
    public void Certificate_that_only_names_the_intermediate_as_its_issuer_should_be_rejected()
    {
        var namesake = Issue("own", _sibling, Authority());
        var below = Issue("below", namesake, Authority());

        Assert.Contains("NotSignatureValid", Validate(Issue("node", namesake), [_own]), StringComparison.Ordinal);
        Assert.NotNull(Validate(Issue("node", namesake), [_own], namesake, _sibling, _root));
        Assert.NotNull(Validate(Issue("node", below), [_own], below));
    }

    [Fact]
    public void Every_certificate_up_to_the_anchor_should_be_within_its_dates()
    {
        var expired = Issue("expired", _root, Authority(), days: -1);
        var expiredBelow = Issue("below", _own, Authority(), days: -1);
        var renewed = Issue("expired", _root, Authority(), key: expired.GetECDsaPrivateKey());

        Assert.Contains("NotTimeValid", Validate(Issue("node", _own, days: -1), [_own]), StringComparison.Ordinal);
        Assert.Contains("NotTimeValid", Validate(Issue("node", expiredBelow), [_own], expiredBelow), StringComparison.Ordinal);
        Assert.Contains("expired", Validate(Issue("node", expired), [expired]), StringComparison.Ordinal);
        Assert.NotNull(Validate(Issue("node", expired), [expired], renewed));
        Assert.Null(Validate(Issue("node", expired), [renewed], expired));
        Assert.Null(Validate(Issue("node", expired), [expired, renewed]));
    }

    [Fact]
    public void Constraints_on_issuers_should_hold()
    {
        var node = Issue("node", _own);
        Assert.NotNull(Validate(Issue("forged", node), [_own], node));
        Assert.NotNull(Validate(Issue("forged", node), [node]));

        var last = Issue("last", _root, Authority(pathLength: 0));
        var below = Issue("below", last, Authority());
        var unconstrained = Issue("last", _sibling, Authority(), key: last.GetECDsaPrivateKey());
        Assert.Null(Validate(Issue("node", last), [last]));
        Assert.NotNull(Validate(Issue("node", below), [last], below));
        Assert.NotNull(Validate(Issue("node", below), [last], below, unconstrained));

        var cannotSign = Issue("no signing", _root, [.. Authority(), new X509KeyUsageExtension(X509KeyUsageFlags.CrlSign, true)]);
        Assert.NotNull(Validate(Issue("node", cannotSign), [cannotSign]));

        var named = Issue("named", _root, [.. Authority(), OnlyNames("kv.test")]);
        Assert.Null(Validate(Issue("node", named, [Name("n1.kv.test")]), [named]));
        Assert.NotNull(Validate(Issue("node", named, [Name("n1.other.test")]), [named]));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Client_should_verify_the_issuer_name_and_usage_of_a_server(bool hasOwnPolicy)
    {
        var options = hasOwnPolicy
            ? ClientTls.Copy(new() { CertificateChainPolicy = TrustAnchors.PolicyOf([_own]) }, "kv.test")
            : ClientTls.Copy(TrustAnchors.ForClient([_own]), "kv.test");
        var forClients = new X509EnhancedKeyUsageExtension([new Oid(ClientOnly)], false);

        Assert.Null(await HandshakeAsync(options, Issue("node", _own, [Name("kv.test")]), _own));
        foreach (var (server, issuer, error) in new[]
        {
            (Issue("node", _sibling, [Name("kv.test")]), _sibling, "PartialChain"),
            (Issue("node", _own, [Name("other.test")]), _own, "NameMismatch"),
            (Issue("node", _own, [Name("kv.test"), forClients]), _own, "NotValidForUsage"),
            (Issue("node", _own, [Name("kv.test")], days: -1), _own, "NotTimeValid"),
        })
        {
            Assert.Contains(error, await HandshakeAsync(options, server, issuer), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Callback_of_the_application_should_have_the_last_word()
    {
        SslPolicyErrors? seen = null;
        var options = new SslClientAuthenticationOptions
        {
            CertificateChainPolicy = TrustAnchors.PolicyOf([_own]),
            RemoteCertificateValidationCallback = (_, _, _, errors) => (seen = errors) is null,
        };

        Assert.NotNull(await HandshakeAsync(ClientTls.Copy(options, "kv.test"), Issue("node", _own, [Name("kv.test")]), _own));
        Assert.Equal(SslPolicyErrors.None, seen);
    }

    [Fact]
    public void Policy_that_checks_revocation_should_be_left_to_the_platform()
    {
        var policy = TrustAnchors.PolicyOf([_own]);
        policy.RevocationMode = X509RevocationMode.Offline;
        Assert.Null(TrustAnchors.ServerValidation(policy, next: null));
    }

    private static string? Validate(X509Certificate2 peer, X509Certificate2Collection trusted, params X509Certificate2[] sent) =>
        TrustAnchors.Validate(peer, TrustAnchors.PolicyOf(trusted), [.. sent]);

    /// <summary>Returns the client's error, or null if it accepts the server.</summary>
    private static async Task<string?> HandshakeAsync(SslClientAuthenticationOptions options, X509Certificate2 own, X509Certificate2 issuer)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var near = new TcpClient();
        await near.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var far = await listener.AcceptTcpClientAsync();
        await using var server = new SslStream(far.GetStream());
        await using var client = new SslStream(near.GetStream());
        var accepting = server.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions { ServerCertificateContext = SslStreamCertificateContext.Create(own, [issuer], offline: true) });
        var failure = await Xunit.Record.ExceptionAsync(() => client.AuthenticateAsClientAsync(options));
        near.Close();
        await accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return failure is null ? null : Assert.IsType<AuthenticationException>(failure).GetBaseException().Message;
    }

    private static X509Certificate2 Issue(
        string name, X509Certificate2? issuer, X509Extension[]? extensions = null, int days = 1, ECDsa? key = null)
    {
        using var own = key ?? ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", own, HashAlgorithmName.SHA256);
        foreach (var extension in extensions ?? []) request.CertificateExtensions.Add(extension);
        var (from, until) = (DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(days));
        if (issuer is null) return request.CreateSelfSigned(from, until);
        using var signer = issuer.GetECDsaPrivateKey()!;
        using var signed = request.Create(
            issuer.SubjectName, X509SignatureGenerator.CreateForECDsa(signer), from, until, RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(own);
    }

    private static X509Extension[] Authority(int? pathLength = null) =>
        [new X509BasicConstraintsExtension(true, pathLength is not null, pathLength ?? 0, true)];

    private static X509Extension Name(string host)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        return names.Build();
    }

    /// <summary>A name constraint that permits one DNS subtree (RFC 5280, section 4.2.1.10).</summary>
    private static X509Extension OnlyNames(string domain)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        using (writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 0)))
        using (writer.PushSequence())
            writer.WriteCharacterString(UniversalTagNumber.IA5String, domain, new Asn1Tag(TagClass.ContextSpecific, 2));
        return new X509Extension("2.5.29.30", writer.Encode(), critical: true);
    }
}
