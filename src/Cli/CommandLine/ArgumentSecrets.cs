using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>Keeps passwords and tokens on the command line out of messages, even if they were typed in the wrong place.</summary>
internal static partial class ArgumentSecrets
{
    private const string Masked = "***";

    /// <summary>Masks the secrets in one argument.</summary>
    public static string Mask(string argument) => Secret().Replace(argument, Masked);

    /// <summary>Masks the secrets of all arguments wherever a message quotes them.</summary>
    public static string Mask(string message, IEnumerable<string> arguments) => arguments
        .SelectMany(argument => Secret().Matches(argument))
        .Select(match => match.Groups["user"].Success ? (Old: $"{match}@", New: $"{Masked}@") : (Old: $"={match}", New: $"={Masked}"))
        .Aggregate(message, (text, secret) => text.Replace(secret.Old, secret.New, StringComparison.Ordinal));

    // USER:PASSWORD before the last @ of a URL, which may lack its scheme; or the value in token=... and password=...
    // Akka addresses have the name of the actor system in that place.
    [GeneratedRegex(
        @"(?<user>(?<=(?<!akka[a-z.]*)://)((?!://).)+|\A(?![^@]*://)[^\s:]*:((?!://).)*)(?=@)|(?<=(token|password|pwd|secret)=)[^;&]+",
        RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex Secret();
}
