using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>Finds and starts a command as the Windows command prompt does, but passes its arguments literally.</summary>
internal static partial class WindowsCommand
{
    /// <summary>Holds a percent sign. On a command line, cmd has no other escape for it, and it expands variables only once.</summary>
    private const string PercentVariable = "LITERAL_PERCENT_SIGN";
    private const int BadArguments = 160;

    /// <param name="words">The command and its arguments.</param>
    /// <param name="variable">Looks up an environment variable.</param>
    /// <exception cref="Win32Exception">An argument of a batch file contains a line break, which would end the command.</exception>
    public static ProcessStartInfo Describe(string[] words, Func<string, string?> variable)
    {
        var program = Candidates(words[0], variable).Where(File.Exists).Select(Path.GetFullPath).FirstOrDefault();
        if (program is null || Path.GetExtension(program).ToUpperInvariant() is not (".BAT" or ".CMD"))
            return new ProcessStartInfo(program ?? words[0], words[1..]);

        var line = string.Join(' ', words[1..].Prepend(program).Select(QuoteForBatchFile));
        return new ProcessStartInfo(Path.Combine(Environment.SystemDirectory, "cmd.exe"), $"/d /v:off /s /c \"{line}\"")
        {
            Environment = { [PercentVariable] = "%" },
        };
    }

    private static IEnumerable<string> Candidates(string name, Func<string, string?> variable)
    {
        string[] folders = Path.GetFileName(name) == name ? ["", .. Split(variable("PATH") ?? "")] : [""];
        var extensions = Split(variable("PATHEXT") ?? ".COM;.EXE;.BAT;.CMD");
        // A file without an extension is not a program. Beside npm.cmd, for example, is a shell script named npm.
        if (Path.HasExtension(name)) extensions = ["", .. extensions];
        return folders.SelectMany(folder => extensions.Select(extension => Path.Combine(folder.Trim('"'), name + extension)));

        static string[] Split(string list) => list.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

    private static string QuoteForBatchFile(string word)
    {
        if (word.AsSpan().ContainsAny('\r', '\n')) throw new Win32Exception(BadArguments);
        if (Plain().IsMatch(word)) return word;
        // A doubled quote keeps the rest of the word quoted, both for cmd and for the program to which the batch file passes it.
        var text = BackslashesBeforeQuote().Replace(word, "$0$0")
            .Replace("\"", "\"\"", StringComparison.Ordinal)
            .Replace("%", $"%{PercentVariable}%", StringComparison.Ordinal);
        return $"\"{text}\"";
    }

    [GeneratedRegex(@"\A[\w./\\:+-]+\z")]
    private static partial Regex Plain();

    [GeneratedRegex(@"\\+(?=""|\z)")]
    private static partial Regex BackslashesBeforeQuote();
}
