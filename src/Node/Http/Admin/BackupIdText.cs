using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Node;

/// <summary>The backup IDs that a node accepts. It stores and displays them, but does not interpret them.</summary>
internal static class BackupIdText
{
    public const int MaximumLength = 64;

    public static bool IsValid([NotNullWhen(true)] string? id) =>
        id is { Length: > 0 and <= MaximumLength } && id.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');
}
