using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>The cluster lacks rules, feeds or indexes that the application requires, or they are not ready in time.</summary>
public sealed class AkkaKvDeclarationException : Exception
{
    internal AkkaKvDeclarationException(IReadOnlyList<UnmetDeclaration> unmet)
        : base(MessageOf(unmet)) => Commands = CommandsOf(unmet);

    /// <summary>
    /// The commands that an administrator must run, quoted for this platform's shell; empty if the declarations only need more time.
    /// </summary>
    public IReadOnlyList<string> Commands { get; }

    private static string[] CommandsOf(IReadOnlyList<UnmetDeclaration> unmet)
    {
        var commands = unmet.Where(item => item.State != DeclarationState.Pending).Select(item => item.Declaration.Command).ToList();
        return commands.Count > 0 ? [.. commands, "akkakv cluster commit"] : [];
    }

    private static string MessageOf(IReadOnlyList<UnmetDeclaration> unmet)
    {
        var text = new StringBuilder("The cluster does not satisfy the application's declarations.");
        foreach (var group in unmet.GroupBy(item => (item.State, item.Reason), item => item.Declaration.Subject))
        {
            var state = group.Key.State switch
            {
                DeclarationState.Conflicting => "Different",
                DeclarationState.Pending => "Not ready in time",
                _ => "Missing",
            };
            text.AppendLine().Append($"{state}: {string.Join(", ", group)}. {group.Key.Reason}".TrimEnd());
        }

        var commands = CommandsOf(unmet);
        if (commands.Length > 0) text.AppendLine().Append("Run these commands as an administrator:");
        foreach (var command in commands) text.AppendLine().Append("  ").Append(command);
        return text.ToString();
    }
}
