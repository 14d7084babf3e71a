namespace AkkaKv.Cli;

/// <summary>Recognizes a key or prefix that is probably meant as a pattern. Any text is a valid key, so this is never an error.</summary>
internal static class Wildcards
{
    /// <summary>Warns about the wildcards of shells and Redis, and about the trailing <c>%</c> of SQL.</summary>
    /// <param name="text">The key or prefix as it was typed.</param>
    /// <param name="terminal">Receives the warning.</param>
    /// <param name="nextStep">How to select several keys instead.</param>
    public static void Warn(ReadOnlySpan<byte> text, Terminal terminal, string nextStep)
    {
        var at = text.IndexOfAny("*?"u8) is >= 0 and var first ? first : text.EndsWith("%"u8) ? text.Length - 1 : -1;
        if (at < 0) return;
        terminal.Warn(
            $"The {(char)text[at]} in {KvJson.Display(text)} is matched literally. Keys and prefixes do not support wildcards.", nextStep);
    }
}
