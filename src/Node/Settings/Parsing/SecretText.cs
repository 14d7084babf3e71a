using System.Text.RegularExpressions;

namespace AkkaKv.Node;

/// <summary>Redacts secrets from displayed text: settings whose names suggest a secret, and any text that looks like one.</summary>
public static partial class SecretText
{
    private const string Masked = "***";

    /// <summary>Returns a setting's redacted value, or <see cref="EffectiveSetting.Secret"/> if its name suggests a secret.</summary>
    /// <param name="key">The full key of the setting.</param>
    /// <param name="value">The setting's value.</param>
    public static string OfSetting(string key, string value) =>
        value.Length > 0 && key.Split('.').Any(name => SecretName().IsMatch(name.Trim('"'))) ? EffectiveSetting.Secret : Of(value);

    /// <summary>Redacts credentials in URLs, and values that follow a name such as <c>password</c> or <c>token</c>.</summary>
    public static string Of(string text) => NamedSecret().Replace(UserInfo().Replace(text, Masked), "${name}" + Masked);

    // Only the last word of a name counts: admin-token is a secret, but admin-token-file is not.
    [GeneratedRegex(
        "(password|passphrase|passwd|pwd|secret|token|credential|authorization|connection-?string"
        + "|(api|access|account|private)key|(^|[-_])(pass|key))s?$",
        RegexOptions.IgnoreCase)]
    private static partial Regex SecretName();

    // Matches the user info in a URL. Akka addresses are exempt, because that part holds the actor system name.
    [GeneratedRegex(@"(?<=(?<![a-z0-9+.-])(?!akka[.:])[a-z][a-z0-9+.-]*://)[^\s,""']+(?=@)", RegexOptions.IgnoreCase)]
    private static partial Regex UserInfo();

    // Matches values as in ?api_key=..., Password=...; and token = "...".
    [GeneratedRegex(
        @"(?<name>(password|passphrase|passwd|pwd|secret|token|credentials?|authorization|signature|\bsig|\bpass|[-_]key"
        + @"|(api|access|account|private)key)[""']?\s*[=:]\s*[""']?)[^\s,;&""'\]][^;&""'\r\n]*",
        RegexOptions.IgnoreCase)]
    private static partial Regex NamedSecret();
}
