using System.CommandLine;
using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>The context and condition options of put and delete.</summary>
internal sealed partial class ConditionOptions
{
    private readonly Option<string?> _context = new("--context")
    {
        Description = "Context from get --json; replaces exactly the versions that were read, including siblings, and none if empty",
        HelpName = "TOKEN",
    };

    private readonly Option<string?> _version = new("--if-version")
    {
        Description = "Write only if the key has this version",
        HelpName = "VERSION",
    };

    private readonly Option<string?> _match = new("--if-match")
    {
        Description = "Write only if the key has this ETag; '*': only if the key exists",
        HelpName = "ETAG",
    };

    private readonly Option<bool> _absent = new("--if-absent") { Description = "Write only if the key does not exist" };

    /// <param name="command">The command.</param>
    /// <param name="deletes">True for delete, where --if-absent is pointless and is accepted only for existing scripts.</param>
    public ConditionOptions(Command command, bool deletes = false)
    {
        _absent.Hidden = deletes;
        _version.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<string?>() is { } text && !Version().IsMatch(text))
                result.AddError($"--if-version {text} is not a version like [n1,1] or 7. Use the version printed by get.");
        });
        command.Add(_context);
        command.Add(_version);
        command.Add(_match);
        command.Add(_absent);
    }

    public WriteConditions Read(ParseResult parsed) =>
        new(parsed.GetValue(_version), InQuotes(parsed.GetValue(_match)), parsed.GetValue(_absent), parsed.GetValue(_context));

    /// <summary>Restores the ETag's quotes, which a shell removes when it is pasted.</summary>
    private static string? InQuotes(string? etag) =>
        etag is null or "*" || etag.Contains('"', StringComparison.Ordinal) ? etag : $"\"{etag}\"";

    [GeneratedRegex(@"\A(\d+|\+?\[[\w.-]+,\d+\]([,+]\[[\w.-]+,\d+\])*)\z")]
    private static partial Regex Version();
}
