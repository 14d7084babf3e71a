using System.Diagnostics;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class UnicodeFormsTests
{
    private const string Conformance = "/usr/share/unicode/NormalizationTest.txt.bz2";

    [Theory]
    [InlineData("plain text", "plain text")]
    [InlineData("Gr\u00FC\u00DFe", "Gru\u0308\u00DFe")]
    [InlineData("Vi\u1EC7t", "Vie\u0323\u0302t")]
    [InlineData("\u0439\u30AC", "\u0438\u0306\u30AB\u3099")]
    [InlineData("\uD55C\uAC00", "\u1112\u1161\u11AB\u1100\u1161")]
    [InlineData("\uFB01\U0001F511", "\uFB01\U0001F511")]
    public void Forms_should_convert_into_each_other(string composed, string decomposed)
    {
        Assert.Equal(composed, UnicodeForms.Composed(decomposed));
        Assert.Equal(decomposed, UnicodeForms.Decomposed(composed));
    }

    /// <summary>Each line has a text, its NFC and its NFD. Characters that are newer than the node's data are not in it.</summary>
    [ProgramFact("bzcat", Conformance)]
    public async Task Forms_should_pass_the_conformance_test_of_the_unicode_standard()
    {
        using var unpack = Process.Start(new ProcessStartInfo("bzcat", [Conformance]) { RedirectStandardOutput = true })!;
        var cases = (await unpack.StandardOutput.ReadToEndAsync()).Split('\n').Where(line => line is [not ('#' or '@'), ..])
            .Select(line => line.Split(';')[..3].Select(TextOf).ToArray()).ToList();

        Assert.True(cases.Count > 19_000);
        Assert.All(cases, forms => Assert.All(forms, text =>
            Assert.Equal((forms[1], forms[2]), (UnicodeForms.Composed(text), UnicodeForms.Decomposed(text)))));

        static string TextOf(string points) => string.Concat(points.Split(' ').Select(point => char.ConvertFromUtf32(Convert.ToInt32(point, 16))));
    }
}
