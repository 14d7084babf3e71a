using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class CertificateFileTests : IDisposable
{
    private static readonly PbeParameters Encryption = new(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1);

    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _first = new();
    private readonly TestAuthority _second = new();
    private readonly (string Certificate, string Key) _node;

    public CertificateFileTests() => _node = _first.Write("n1");

    private string First => File.ReadAllText(_first.File);

    private string Second => File.ReadAllText(_second.File);

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public void Bundle_should_be_read_whole_however_it_was_concatenated()
    {
        X509Certificate2Collection both = [.. PeerTls.ReadAuthorities(_first.File), .. PeerTls.ReadAuthorities(_second.File)];
        byte[][] bundles =
        [
            Utf8(First + Second),
            Utf8($"\uFEFF{First}\n\uFEFF{Second}"),
            Utf8($"{First}\uFEFF{Second}"),
            Utf8($"# Zürich\n{First}\nsubject=CN = other\n{Second}\n".ReplaceLineEndings("\r\n")),
            Encoding.Unicode.GetBytes($"\uFEFF{First}\r\n{Second}"),
            [.. Utf8(First + "\n"), .. Encoding.BigEndianUnicode.GetBytes($"\uFEFF{Second}")],
            Utf8($"{First}\n{File.ReadAllText(_node.Key)}\n{Second}"),
            [.. both[0].RawData, .. both[1].RawData],
        ];

        Assert.All(bundles, bundle =>
        {
            Assert.Equal(both, PeerTls.ReadAuthorities(Write("ca", bundle), out var skipped));
            Assert.Null(skipped);
        });
    }

    [Theory]
    [InlineData("#", "\n")]
    [InlineData("#", "\n#")]
    [InlineData("# ", "\n# ")]
    public void Commented_certificate_should_not_be_trusted(string start, string lineBreak)
    {
        var file = Write("ca", Utf8($"{start}{Second.ReplaceLineEndings(lineBreak)}\n{First}"));
        Assert.Equal(PeerTls.ReadAuthorities(_first.File), PeerTls.ReadAuthorities(file, out var skipped));
        Assert.Null(skipped);
    }

    [Fact]
    public void Certificate_from_an_untrusted_ca_should_be_a_warning()
    {
        Assert.Empty(Settings(authorities: _first.File).Warnings);
        Assert.Contains("other nodes reject this node", Assert.Single(Settings(authorities: Write("ca", Utf8(Second))).Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Unreadable_part_of_a_ca_file_should_be_a_warning_and_no_readable_part_an_error()
    {
        var partial = Settings(authorities: Write("ca", Utf8($"{Second[..200]}\n{First}")));
        Assert.Contains(partial.Warnings, warning => warning.Contains("the certificate on line 1 is incomplete", StringComparison.Ordinal));
        Assert.True(partial.Security.Remote!.Accepts(partial.Security.Remote.Certificate, out _));

        Assert.Contains("line 2 is damaged", Error(authorities: Write("ca", Utf8("\n" + First.Remove(40, 8)))), StringComparison.Ordinal);
        Assert.Contains("/ca', which contains no certificate", Error(authorities: Write("ca", [])), StringComparison.Ordinal);
        var pkcs7 = PeerTls.ReadAuthorities(_first.File).Export(X509ContentType.Pkcs7)!;
        Assert.Contains("convert PKCS#7", Error(authorities: Write("ca", pkcs7)), StringComparison.Ordinal);
        Assert.NotNull(Settings(authorities: Write("ca", []), more: "pinned = [\"00\"]").Security.Remote);
    }

    [Fact]
    public void Format_of_a_certificate_should_not_depend_on_its_file_name()
    {
        var expected = PeerTls.ReadCertificate(_node.Certificate, _node.Key);
        var pkcs12 = expected.Export(X509ContentType.Pkcs12, "hush");
        var combined = Encoding.Unicode.GetBytes($"\uFEFF{File.ReadAllText(_node.Key)}{File.ReadAllText(_node.Certificate)}");
        X509Certificate2[] read =
        [
            PeerTls.ReadCertificate(Write("N1.PFX", pkcs12), password: "hush"),
            PeerTls.ReadCertificate(Write("keystore", pkcs12), password: "hush"),
            PeerTls.ReadCertificate(Write("n1.cer", expected.RawData), _node.Key),
            PeerTls.ReadCertificate(Write("n1.pfx", combined)),
            PeerTls.ReadCertificate(_node.Certificate, EncryptedKey(), "hush"),
            PeerTls.ReadCertificate(_node.Certificate, _node.Key, "not needed"),
        ];

        Assert.All(read, certificate => Assert.Equal((expected.Thumbprint, true), (certificate.Thumbprint, certificate.HasPrivateKey)));
    }

    [Fact]
    public void Error_about_a_key_should_name_the_key_file_and_the_cause()
    {
        using var key = PeerTls.ReadCertificate(_node.Certificate, _node.Key).GetECDsaPrivateKey()!;
        foreach (var (file, password, cause) in new[]
        {
            (EncryptedKey(), "", "is encrypted, but no password is set"),
            (EncryptedKey(), "wrong", "has a different password"),
            (_first.Write("n2").Key, "", "does not match the first certificate"),
            (Write("key.der", key.ExportPkcs8PrivateKey()), "", "is not in PEM format"),
            (_first.File, "", "contains no complete private key"),
            (_directory["missing.key"], "", "cannot be read"),
        })
        {
            var error = Error(key: file, more: $"password = \"{password}\"");
            Assert.StartsWith("akkakv.remote.tls.key-file", error, StringComparison.Ordinal);
            Assert.Contains(file, error, StringComparison.Ordinal);
            Assert.Contains(cause, error, StringComparison.Ordinal);
        }
    }

    [ProgramFact("openssl")]
    public async Task Key_with_legacy_encryption_should_work_after_the_suggested_conversion()
    {
        await OpenSsl.RunAsync(_directory.Path, $"openssl ec -aes256 -passout pass:hush -in '{_node.Key}' -out OLD");
        var error = Error(key: _directory["OLD"], more: "password = hush");
        Assert.Contains("legacy encryption", error, StringComparison.Ordinal);

        await OpenSsl.RunAsync(_directory.Path, $"openssl {error.Split("'openssl ")[1].Split('\'')[0]} -passin pass:hush -passout pass:hush");
        Assert.NotNull(Settings(key: _directory["NEW"], more: "password = hush").Security.Remote);
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private string EncryptedKey()
    {
        using var key = PeerTls.ReadCertificate(_node.Certificate, _node.Key).GetECDsaPrivateKey()!;
        return Write("encrypted.key", Utf8(key.ExportEncryptedPkcs8PrivateKeyPem("hush", Encryption)));
    }

    private string Write(string name, byte[] contents)
    {
        File.WriteAllBytes(_directory[name], contents);
        return _directory[name];
    }

    private NodeSettings Settings(string? certificate = null, string? key = null, string? authorities = null, string more = "") =>
        NodeSettings.FromHocon($$"""
            akkakv.node.name = n1
            akkakv.remote.tls {
              enabled = on, certificate-file = "{{certificate ?? _node.Certificate}}", key-file = "{{key ?? _node.Key}}"
              authorities-file = "{{authorities ?? _first.File}}"
              {{more}}
            }
            """);

    private string Error(string? key = null, string? authorities = null, string more = "") =>
        Assert.Throws<SettingsException>(() => Settings(null, key, authorities, more)).Message;

    private static class OpenSsl
    {
        public static async Task RunAsync(string directory, string script)
        {
            using var shell = System.Diagnostics.Process.Start(
                new System.Diagnostics.ProcessStartInfo("sh", ["-ec", script]) { WorkingDirectory = directory, RedirectStandardError = true })!;
            var error = await shell.StandardError.ReadToEndAsync();
            await shell.WaitForExitAsync();
            Assert.True(shell.ExitCode == 0, $"{script}: {error}");
        }
    }
}
