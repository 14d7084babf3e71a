using System.Text;
using System.Text.RegularExpressions;
using AkkaKv.Testing;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class FieldTextTests
{
    [Theory]
    [InlineData("user:ü 1", "user:ü 1")]
    [InlineData(@"C:\Users\ann", @"C:\Users\ann")]
    [InlineData("""{"a":"\"\u00e9\""}""", """{"a":"\"\u00e9\""}""")]
    [InlineData("a\tb\r\nc", @"a\tb\r\nc")]
    [InlineData(@"D:\temp\a", @"D:\\temp\\a")]
    [InlineData("D:\temp", @"D:\temp")]
    [InlineData("\0", "base64:AA==")]
    [InlineData("base64:AA==", "base64:YmFzZTY0OkFBPT0=")]
    [InlineData("a\u2028b", "base64:YeKAqGI=")]
    public void Only_ambiguous_text_should_be_changed(string text, string expected) =>
        Assert.Equal(expected, FieldText.Of(Encoding.UTF8.GetBytes(text)));

    [Fact]
    public void Every_field_should_fit_on_a_line_and_decode_to_its_bytes() => Seeded.Run(2000, seed =>
    {
        var text = string.Concat(new Random(seed).GetItems(["\\", "\\", "t", "n", "r", "a", "\t", "\n", "\r", "base64:", "\0"], 1 + (seed % 6)));

        var field = FieldText.Of(Encoding.UTF8.GetBytes(text));

        Assert.DoesNotContain(field, char.IsControl);
        Assert.Equal(text, field.StartsWith("base64:", StringComparison.Ordinal)
            ? Encoding.UTF8.GetString(Convert.FromBase64String(field[7..]))
            : Regex.Replace(field, @"\\[\\trn]", escape => Regex.Unescape(escape.Value)));
    });

    [Theory]
    [InlineData("get", "a\tb", "c")]
    [InlineData("list", "--values")]
    public async Task Stored_text_should_not_add_rows_or_columns(params string[] args)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Store.Put("a\tb"u8.ToArray(), "1\nd\t2"u8.ToArray());
        server.Store.Put("c"u8.ToArray(), [0]);

        var run = await CliRun.Of([.. args, "--server", server.Address.ToString()]);

        Assert.Equal("a\\tb\t1\\nd\\t2\nc\tbase64:AA==\n", run.Text);
    }

    [Fact]
    public async Task Stored_text_should_not_look_like_another_sibling()
    {
        await using var server = await FakeServer.OpenAsync();
        server.FailFirst(context => context.Response.WriteAsync("""
            {"key":"k","siblings":[{"value":"a\nv4  b","version":"v1"},{"value":"(deleted)","version":"v2"},{"deleted":true,"version":"v3"}]}
            """));

        var run = await CliRun.Of("get", "k", "--server", server.Address.ToString());

        Assert.Equal("v1  a\\nv4  b\nv2  base64:KGRlbGV0ZWQp\nv3  (deleted)\n", run.Text);
    }
}
