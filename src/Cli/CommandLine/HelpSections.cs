using System.CommandLine;

namespace AkkaKv.Cli;

/// <summary>The commands for one task.</summary>
/// <param name="Title">The task; empty if the group is too small for headings.</param>
/// <param name="Common">The commands that the overview describes.</param>
/// <param name="Others">The commands that the overview only names, so that it fits on a screen.</param>
internal sealed record HelpSection(string Title, IReadOnlyList<Command> Common, IReadOnlyList<Command> Others)
{
    public IEnumerable<Command> All => Common.Concat(Others);
}

/// <summary>Groups commands by task, for the help pages and the command-line reference.</summary>
internal static class HelpSections
{
    /// <summary>Indexed by the path of a command group. Commands are separated by spaces.</summary>
    private static readonly Dictionary<string, (string Title, string Common, string Others)[]> Tasks = new(StringComparer.Ordinal)
    {
        ["akkakv"] =
        [
            ("Get started", "dev tour", "completion"),
            ("Read and write keys", "put get delete list watch update add txn lock", ""),
            ("Run a cluster", "node config cluster user cert", "whoami repair compact"),
            ("Monitor and troubleshoot", "status top events", "ready ring slowlog du explain hints bench verify inspect"),
            ("Back up and move data", "backup import export", "journal"),
        ],
        ["akkakv cluster"] =
        [
            ("Stage a change of members", "join leave replace remove weight replicas", "move partitions regroup"),
            ("Stage a rule, feed or index", "rule feed index", "rules"),
            ("Apply the staged changes", "plan commit clear moves", "pause resume cancel"),
            ("Upgrade, scale and recover", "finalize autoscale recover",
                "affected-keys salvage disconnect suspend-replacement resume-replacement"),
            ("Inspect Akka.Cluster, as pbm does", "show", "status leader tail down down-unreachable"),
        ],
    };

    /// <summary>Returns every visible command of a group once. Those without a task come last.</summary>
    public static IReadOnlyList<HelpSection> Of(Command group)
    {
        var commands = group.Subcommands.Where(command => !command.Hidden).ToList();
        if (!Tasks.TryGetValue(UsageError.PathOf(group), out var tasks)) return [new HelpSection("", commands, [])];
        var sections = tasks.Select(task => new HelpSection(task.Title, Named(task.Common), Named(task.Others))).ToList();
        var remaining = commands.Except(sections.SelectMany(section => section.All)).ToList();
        return remaining.Count == 0 ? sections : [.. sections, new HelpSection("Other commands", remaining, [])];

        List<Command> Named(string names) =>
            [.. names.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(name => commands.Single(command => command.Name == name))];
    }
}
