using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class SettingsFileTests
{
    private const string Text = "# Zo\u00EB's node\nakkakv {\n  node.name = n1\n  node.rack = \"caf\u00E9 \U0001F600\"\n}\n";

    [Theory]
    [InlineData("utf-8", false, "\n")]
    [InlineData("utf-8", true, "\r\n")]
    [InlineData("utf-8", true, "\r")]
    [InlineData("utf-16", true, "\r\n")]
    [InlineData("utf-16BE", true, "\n")]
    [InlineData("utf-32", true, "\n")]
    public void File_should_be_read_with_any_byte_order_mark_and_line_ending(string encoding, bool hasMark, string lineEnd)
    {
        var encoder = Encoding.GetEncoding(encoding);
        using var file = new ConfigFile("");
        File.WriteAllBytes(file.Path, [.. hasMark ? encoder.GetPreamble() : [], .. encoder.GetBytes(Text.Replace("\n", lineEnd, StringComparison.Ordinal))]);

        var settings = NodeSettings.FromFile(file.Path);

        Assert.Equal("caf\u00E9 \U0001F600", settings.Rack);
        Assert.Equal(4, settings.Effective().Single(setting => setting.Key == "akkakv.node.rack").Line);
    }

    [Fact]
    public void Line_that_is_not_utf8_should_be_reported_unless_it_is_a_comment()
    {
        using var file = new ConfigFile("");
        File.WriteAllBytes(file.Path, Encoding.Latin1.GetBytes("# caf\u00E9\nakkakv.node.name = n1"));
        Assert.Equal("n1", NodeSettings.FromFile(file.Path).Name);

        File.WriteAllBytes(file.Path, Encoding.Latin1.GetBytes("akkakv {\n  node.name = n1\n  node.data-directory = \"data/caf\u00E9\"\n  node.rack = caf\u00E9\n}"));
        var message = Assert.Throws<SettingsException>(() => NodeSettings.FromFile(file.Path)).Message;
        Assert.Contains($"akkakv.node.data-directory cannot be read because line 3 is not valid UTF-8; save the file as UTF-8 ({file.Path}:3).", message, StringComparison.Ordinal);
        Assert.Contains("akkakv.node.rack cannot be read because line 4 is not valid UTF-8", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public void Utf16_without_a_byte_order_mark_should_be_reported(string encoding)
    {
        using var file = new ConfigFile("");
        File.WriteAllBytes(file.Path, Encoding.GetEncoding(encoding).GetBytes("akkakv.node.name = n1"));
        Assert.Contains("Line 1 of", Assert.Throws<SettingsException>(() => NodeSettings.FromFile(file.Path)).Message, StringComparison.Ordinal);
    }

    [LinuxFact("/dev/zero")]
    public void Endless_file_should_be_rejected() =>
        Assert.Contains("not a configuration file", Assert.Throws<SettingsException>(() => NodeSettings.FromFile("/dev/zero")).Message, StringComparison.Ordinal);
}
