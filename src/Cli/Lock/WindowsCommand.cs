using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>Finds and starts a command as the Windows command prompt does, but passes its arguments literally.</summary>
internal static partial class WindowsCommand
{
    /// <summary>ERROR_BAD_ARGUMENTS, which is not an error number on other systems.</summary>
    public const int UnsafeArgument = 160;

    /// <summary>The variables that cmd computes itself.</summary>
    private static readonly string[] DynamicVariables =
        ["CD", "DATE", "TIME", "RANDOM", "ERRORLEVEL", "CMDEXTVERSION", "CMDCMDLINE", "HIGHESTNUMANODENUMBER", "__CD__", "__APPDIR__"];

    /// <param name="words">The command and its arguments.</param>
    /// <param name="variable">Looks up an environment variable.</param>
    /// <exception cref="Win32Exception">An argument of a batch file contains a line break or a variable.</exception>
    public static ProcessStartInfo Describe(string[] words, Func<string, string?> variable)
    {
        var program = Candidates(words[0], variable).Where(File.Exists).Select(Path.GetFullPath).FirstOrDefault();
        if (program is null || Path.GetExtension(program).ToUpperInvariant() is not (".BAT" or ".CMD"))
            return new ProcessStartInfo(program ?? words[0], words[1..]);

        var line = string.Join(' ', words[1..].Prepend(program).Select(QuoteForBatchFile));
        // No quoting protects these from cmd.
        if (line.AsSpan().ContainsAny('\r', '\n') || line.Split('%').Skip(1).SkipLast(1).Select(text => text.Split(':')[0]).Any(IsVariable))
            throw new Win32Exception(UnsafeArgument);
        return new ProcessStartInfo(Path.Combine(Environment.SystemDirectory, "cmd.exe"), $"/d /v:off /s /c \"{line}\"");

        bool IsVariable(string name) => variable(name) is not null || DynamicVariables.Contains(name, StringComparer.OrdinalIgnoreCase);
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
        if (Plain().IsMatch(word)) return word;
        // A doubled quote keeps the rest of the word quoted, both for cmd and for the program to which the batch file passes it.
        var text = BackslashesBeforeQuote().Replace(word, "$0$0").Replace("\"", "\"\"", StringComparison.Ordinal);
        return $"\"{text}\"";
    }

    [GeneratedRegex(@"\A[\w./\\:+-]+\z")]
    private static partial Regex Plain();

    [GeneratedRegex(@"\\+(?=""|\z)")]
    private static partial Regex BackslashesBeforeQuote();
}
