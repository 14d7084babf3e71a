using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class ArgumentSecretsTests
{
    [Theory]
    [InlineData("lock lock/a --timeout 100ms -s http://ann:hunter@HOST -- dotnet --version")]
    [InlineData("bench --keys 1 --timeout 20ms -s ann:it's-hunter@HOST")]
    [InlineData("get a --timeout 100ms --json -s http://ann:hunter@HOST")]
    [InlineData("status --timeout 100ms --token hunter -s http://ann:hunter@HOST")]
    [InlineData("get a -s http://ann:hunter,two@HOST")]
    [InlineData("get a -s http://ann:1/hunter@HOST")]
    [InlineData("get a -s http://HOST/?token=hunter")]
    [InlineData("status http://ann:hunter-and-so-many-more-letters-that-the-message-truncates-it@HOST")]
    [InlineData("status --admin-token=hunter")]
    [InlineData("status --timeout http://ann:hunter@HOST")]
    [InlineData("status --ca http://ann:hunter@HOST -s HOST")]
    [InlineData("http://ann:hunter@HOST")]
    public async Task Error_should_not_show_a_secret(string command)
    {
        var run = await CliRun.Of(command.Replace("HOST", $"127.0.0.1:{LoopbackPorts.Reserve()}", StringComparison.Ordinal).Split(' '));
        Assert.NotEqual(ExitCode.Success, run.ExitCode);
        Assert.DoesNotContain("hunter", run.Text + run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://a:b@one,https://c:d@two/x", "http://***@one,https://***@two/x")]
    [InlineData("ann@example.net", "ann@example.net")]
    [InlineData("akka.tcp://akkakv@host:4053", "akka.tcp://akkakv@host:4053")]
    public void Only_secrets_should_be_masked(string argument, string shown) => Assert.Equal(shown, ArgumentSecrets.Mask(argument));
}
