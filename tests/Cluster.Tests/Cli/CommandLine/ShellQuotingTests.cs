using AkkaKv.Protocol;

namespace AkkaKv.Cli.Tests;

public sealed class ShellQuotingTests
{
    [Theory]
    [InlineData("cart/7", "cart/7", "cart/7")]
    [InlineData("", "''", "\"\"")]
    [InlineData(@"bin\akkakv.exe", @"'bin\akkakv.exe'", @"bin\akkakv.exe")]
    [InlineData(@"C:\My Data\n1.conf", @"'C:\My Data\n1.conf'", @"""C:\My Data\n1.conf""")]
    [InlineData("it's", @"'it'\''s'", "\"it's\"")]
    [InlineData("8081,8082", "8081,8082", "\"8081,8082\"")]
    [InlineData("it's $5", @"'it'\''s $5'", "'it''s $5'")]
    [InlineData("{\"a\":1}", "'{\"a\":1}'", "'{\"a\":1}'")]
    public void Argument_should_be_quoted_for_the_platform(string word, string posix, string windows) =>
        Assert.Equal((posix, windows), (ShellQuoting.ForPosix(word), ShellQuoting.ForWindows(word)));
}
