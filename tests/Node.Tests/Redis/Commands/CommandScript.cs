using System.Text;

namespace AkkaKv.Node.Tests;

/// <summary>
/// Lines of the form <c>COMMAND => REPLY</c>, with the reply as <see cref="ReplyText"/> formats it. A reply that ends with three dots is a
/// prefix.
/// </summary>
internal static class CommandScript
{
    public static IEnumerable<Step> Parse(string script) =>
        script.Split('\n').Select(line => line.Split(" => ")).Select(parts => new Step(parts[0], parts[1]));

    /// <summary>Splits a command that is quoted as for <c>redis-cli</c>.</summary>
    public static ReadOnlyMemory<byte>[] Split(string command) => InlineCommand.Split(Encoding.UTF8.GetBytes(command))!;

    public static async Task CheckAsync(this RespClient client, string script)
    {
        foreach (var step in Parse(script)) step.Check(await client.CallAsync([.. Split(step.Command)]));
    }

    public sealed record Step(string Command, string Expected)
    {
        public void Check(RespValue reply)
        {
            var actual = ReplyText.Of(reply);
            var matches = Expected.EndsWith("...", StringComparison.Ordinal)
                ? actual.StartsWith(Expected[..^3], StringComparison.Ordinal)
                : actual == Expected;
            Assert.True(matches, $"{Command} returned {actual}, but {Expected} was expected.");
        }
    }
}
