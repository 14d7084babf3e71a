using System.Collections.Immutable;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Fuzz;

/// <summary>A configuration file: its encoding, the HOCON syntax, substitutions and the validation of every setting.</summary>
/// <remarks>
/// The input cannot reach anything outside the process. The parser rejects <c>include</c>, substitutions see an empty environment, and
/// every setting that names a file to read is overridden with an empty value.
/// </remarks>
internal sealed class SettingsTarget : FuzzTarget
{
    /// <summary>The settings that have no default.</summary>
    public const string Required = "akkakv.node { name = n1, data-directory = data }\n";

    private const string Syntax = """"
        // Every form of value.
        base { port: 8000, hosts = [one, "two.example"] }
        base.hosts += three
        derived = ${base} { port = 8001 }
        akkakv {
          http { port = ${derived.port}, hosts = ${base.hosts} [four], host = "[::1]" }
          node.rack = "r\u0031" ${?MISSING}
          node."data-center" = """dc 1"""  # A comment.
          request.timeout = 1.5 seconds
          limits.value-bytes = 64 KiB
        }
        """";

    private static readonly string[] WithoutFiles =
    [
        .. SettingsLayers.Reference.Leaves()
            .Select(leaf => SettingPath.KeyOf(leaf.Path))
            .Where(key => key.EndsWith("-file", StringComparison.Ordinal))
            .Select(key => $"{key}=\"\""),
    ];

    /// <summary>Substitutions may do a fixed amount of work, however short the file is.</summary>
    public override long FixedAllocationBytes => 256 << 20;

    public override IEnumerable<byte[]> Seeds()
    {
        var sections = SettingsLayers.Reference.Leaves()
            .Where(leaf => leaf.Path[0] == "akkakv" && leaf.Path[1] != "node")
            .GroupBy(leaf => leaf.Path[1], leaf => $"{SettingPath.KeyOf(leaf.Path)} = {TextOf(leaf.Value)}\n")
            .Select(lines => string.Concat(lines));
        return sections.Append(Syntax).Select(text => Encoding.UTF8.GetBytes(Required + text))
            .Append([.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(Required)]);
    }

    public override bool Run(byte[] input)
    {
        var text = SettingsFile.Decode(input);
        var isValid = TryParse<NodeSettings, SettingsException>(
            () => SettingsLoader.Load(text, "fuzz.conf", WithoutFiles, ImmutableDictionary<string, string>.Empty), out var settings);
        if (isValid) Assert.NotEmpty(settings!.Effective());
        return isValid;
    }

    private static string TextOf(SettingValue value) =>
        value is SettingList list ? $"[{string.Join(", ", list.Items.Select(TextOf))}]" : $"\"{(value as SettingText)?.Text}\"";
}
