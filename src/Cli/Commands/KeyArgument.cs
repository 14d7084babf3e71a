using System.CommandLine;
using System.Text;

namespace AkkaKv.Cli;

/// <summary>A command's key arguments, given as text or base64.</summary>
internal sealed class KeyArgument
{
    public const int LimitBytes = Protocol.KeyLimits.MaximumBytes;

    private const string BadKey = "BadKey";

    private readonly Argument<string[]> _keys;

    private readonly Option<bool> _isBase64 = new("--key64") { Description = "KEY is base64, for keys that are not text" };

    /// <param name="command">The command.</param>
    /// <param name="takesSeveral">Whether more than one key may be given.</param>
    /// <param name="isOptional">Whether the command also works without a key.</param>
    public KeyArgument(Command command, bool takesSeveral = false, bool isOptional = false)
    {
        _keys = new Argument<string[]>("KEY")
        {
            Description = "1 to 1,024 bytes of UTF-8" + (takesSeveral ? "; several keys are processed in order" : ""),
            Arity = new ArgumentArity(isOptional ? 0 : 1, takesSeveral ? ArgumentArity.OneOrMore.MaximumNumberOfValues : 1),
            // The default parser cannot bind an argument of arity one to an array.
            CustomParser = result => [.. result.Tokens.Select(token => token.Value)],
        };
        command.Add(_keys);
        command.Add(_isBase64);
    }

    public bool IsBase64(ParseResult parsed) => parsed.GetValue(_isBase64);

    /// <exception cref="CliException">The argument is not a valid key.</exception>
    public byte[] Read(ParseResult parsed) => ReadAll(parsed)[0];

    /// <exception cref="CliException">An argument is not a valid key.</exception>
    public IReadOnlyList<byte[]> ReadAll(ParseResult parsed) =>
        [.. (parsed.GetValue(_keys) ?? []).Select(text => Read(text, IsBase64(parsed)))];

    /// <summary>Returns the arguments that specify this key on a command line.</summary>
    public static IEnumerable<string> WordsFor(byte[] key) =>
        key[0] != '-' && KvJson.IsPrintable(key) && !key.AsSpan().ContainsAnyInRange((byte)0, (byte)31)
            ? [Encoding.UTF8.GetString(key)]
            : ["--key64", Convert.ToBase64String(key)];

    private static byte[] Read(string text, bool isBase64)
    {
        byte[] key;
        try
        {
            key = isBase64 ? Convert.FromBase64String(text) : Encoding.UTF8.GetBytes(text);
        }
        catch (FormatException)
        {
            throw new CliException(ExitCode.Usage, $"'{text}' is not base64.", "Omit --key64 if the key is text.", BadKey);
        }

        if (key.Length is 0 or > LimitBytes)
            throw new CliException(ExitCode.Usage, $"The key has {key.Length:N0} bytes; it must have 1 to {LimitBytes:N0}.", error: BadKey);
        return key;
    }
}
