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
    [InlineData("%OS%", "\"%LITERAL_PERCENT_SIGN%OS%LITERAL_PERCENT_SIGN%\"")]
    public void Argument_of_a_batch_file_should_stay_text(string argument, string quoted) =>
        Assert.EndsWith($" {quoted}\"", Describe("npm", argument).Arguments, StringComparison.Ordinal);

    [Fact]
    public void Line_break_should_be_refused_only_for_a_batch_file()
    {
        Assert.Throws<Win32Exception>(() => Describe("npm", "a\nb"));
        Assert.Equal(["a\nb"], Describe("tool", "a\nb").ArgumentList);
    }

    public void Dispose() => _folder.Dispose();

    private ProcessStartInfo Describe(params string[] words) =>
        WindowsCommand.Describe(words, name => name == "PATH" ? $"missing;;\"{_folder.Path}\"" : ".exe;.cmd");
}
