using System.ComponentModel;
using System.Diagnostics;

namespace AkkaKv.Cli.Tests;

public sealed class WindowsCommandTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public WindowsCommandTests()
    {
        foreach (var name in "npm npm.cmd tool.cmd tool.exe".Split(' ')) _folder.Write(name, "");
    }

    [Fact]
    public void Command_should_be_found_in_the_order_of_the_extensions()
    {
        Assert.Equal(_folder["tool.exe"], Describe("tool").FileName);
        Assert.Contains(_folder["tool.cmd"], Describe("tool.cmd").Arguments, StringComparison.Ordinal);
        Assert.Contains(_folder["npm.cmd"], Describe("npm").Arguments, StringComparison.Ordinal);
        Assert.Equal("missing", Describe("missing").FileName);
    }

    [Theory]
    [InlineData("install", "install")]
    [InlineData("", "\"\"")]
    [InlineData("a&b", "\"a&b\"")]
    [InlineData("a\"&b", "\"a\"\"&b\"")]
    [InlineData("a b\\", "\"a b\\\\\"")]
    [InlineData("a%20b%20c", "\"a%20b%20c\"")]
    public void Argument_of_a_batch_file_should_stay_text(string argument, string quoted) =>
        Assert.EndsWith($" {quoted}\"", Describe("npm", argument).Arguments, StringComparison.Ordinal);

    [Theory]
    [InlineData("a\nb")]
    [InlineData("5% of %PATH%")]
    [InlineData("%cmdcmdline:~-1%")]
    public void Text_that_cmd_would_change_should_be_refused_only_for_a_batch_file(string text)
    {
        Assert.Throws<Win32Exception>(() => Describe("npm", text));
        Assert.Equal([text], Describe("tool", text).ArgumentList);
    }

    public void Dispose() => _folder.Dispose();

    private ProcessStartInfo Describe(params string[] words) =>
        WindowsCommand.Describe(words, name => name == "PATH" ? $"missing;;\"{_folder.Path}\"" : name == "PATHEXT" ? ".exe;.cmd" : null);
}
