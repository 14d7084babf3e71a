using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Formats grants for people.</summary>
internal static class GrantText
{
    public static string Of(IEnumerable<GrantInfo> grants, string separator = ", ") =>
        grants.Any() ? string.Join(separator, grants.Select(Of)) : "no rights";

    private static string Of(GrantInfo grant) => grant switch
    {
        { Prefix: "" } => $"{grant.Right} on all keys",
        { Prefix: { } prefix } => $"{grant.Right} on '{FieldText.Escape(prefix)}'",
        _ => $"{grant.Right} on {grant.Prefix64} (base64)",
    };
}
