using System.Text;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>
/// Checks that the command line is valid Unicode. .NET replaces all invalid bytes with the same character, so different keys would collide.
/// </summary>
internal static class CommandLineText
{
    private const char Replacement = '\uFFFD';

    /// <param name="args">The arguments of the program.</param>
    /// <param name="raw">Returns the original bytes of the command line; null if the system does not provide them.</param>
    /// <exception cref="CliException">The command line is not valid Unicode.</exception>
    public static void Check(IEnumerable<string> args, Func<byte[]?> raw)
    {
        foreach (var arg in args)
        {
            // Only the original bytes show whether the user typed the replacement character itself.
            if (!IsText(arg) || (arg.Contains(Replacement) && !Utf8.IsValid(raw() ?? [])))
            {
                throw CliException.Usage(
                    "The command line is not valid Unicode text (UTF-8).",
                    "Pass binary keys with --key64, and binary values with --file. For `lock`, put the command in a script.");
            }
        }
    }

    private static bool IsText(string arg)
    {
        for (var at = 0; at < arg.Length; at++)
        {
            if (char.IsSurrogate(arg[at]) && !Rune.TryGetRuneAt(arg, at++, out _))
                return false;
        }

        return true;
    }
}
