using System.Text;

namespace AkkaKv.Cli.Tests;

public sealed class ReadableTextTests
{
    [Theory]
    [InlineData("plain é 😀\tend\n", "plain é 😀\tend\n")]
    [InlineData("line\r\nline\rover", "line\r\nline\\u000Dover")]
    [InlineData("\u001b[31m \u009b31m \u009d0;title\a \u007f\0", "\\u001B[31m \\u009B31m \\u009D0;title\\u0007 \\u007F\\u0000")]
    [InlineData("a\u202eb\u2066c\u2028d", "a\\u202Eb\\u2066c\\u2028d")]
    public void Control_characters_should_be_escaped(string text, string shown)
    {
        Assert.Equal(shown, ReadableText.Of(text));

        using var screen = new MemoryStream();
        using var stream = new ReadableStream(screen);
        // A write can end in the middle of a character.
        foreach (var one in Encoding.UTF8.GetBytes(text).Where(_ => !text.Contains('\r', StringComparison.Ordinal))) stream.Write([one]);
        if (!text.Contains('\r', StringComparison.Ordinal)) Assert.Equal(shown, Encoding.UTF8.GetString(screen.ToArray()));
    }

    [Fact]
    public async Task Table_should_escape_control_characters()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.Body.WriteAsync(Encoding.UTF8.GetBytes(
                """{"node":"n1","state":"serving","members":[{"name":"n\u001b[31m1","state":"up","dataCenter":"dc","rack":"r\u009b2J\u202e"}]}"""));
            return true;
        };

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Contains("n\\u001B[31m1", run.Text, StringComparison.Ordinal);
        Assert.Contains("dc/r\\u009B2J\\u202E", run.Text, StringComparison.Ordinal);
        Assert.DoesNotContain(run.Text, character => char.IsControl(character) && character != '\n');
    }
}
