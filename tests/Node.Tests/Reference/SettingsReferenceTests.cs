using System.Text.RegularExpressions;

namespace AkkaKv.Node.Tests;

/// <summary>Generates the tables of settings from <c>hocon/akkakv.conf</c>, with the first sentence of each comment.</summary>
public sealed partial class SettingsReferenceTests
{
    private const string Root = "akkakv.";

    /// <summary>Akka.NET's own syntax, which operators do not change.</summary>
    private const string Dispatchers = "akkakv.dispatchers.";

    /// <summary>The settings, or prefixes of settings, that exist for tests and experiments.</summary>
    private static readonly string[] Internal =
    [
        "autoscale.interval", "autoscale.local.", "cluster.founding-delay", "disks.look-interval", "hints.after", "hints.interval",
        "hints.stand-in-after", "hints.window-bytes", "lanes.heartbeat-interval", "lanes.queue-bytes", "lanes.silence-limit",
        "lanes.window-bytes", "liveness.full-mesh-limit", "liveness.interval", "liveness.trust-after", "rejoin.", "repair.leaf-bytes",
        "repair.leaves", "repair-jobs.exchange-limit", "repair-jobs.step-interval", "storage.block-bytes", "trials.",
    ];

    /// <summary>Adjacent settings that share a comment.</summary>
    private sealed record Entry(string Section, string Comment)
    {
        public List<(string Name, string Default)> Settings { get; } = [];
    }

    [Fact]
    public void Page_should_list_every_setting_of_a_node()
    {
        var entries = ReadEntries().Where(entry => IsListed(entry.Section)).ToList();

        var known = NodeSettings.FromHocon("akkakv.node.name = n1").Effective().Select(setting => setting.Key).Where(IsListed);
        Assert.Equal(known.Order(), entries.SelectMany(entry => entry.Settings.Select(setting => entry.Section + setting.Name)).Order());
        Assert.All(entries, entry => Assert.True(entry.Comment.Length > 0, $"{entry.Section}{entry.Settings[0].Name} has no comment."));
        Assert.All(Internal, prefix => Assert.Contains(entries, entry => StartsWith(entry, prefix)));
        var byIsInternal = entries.ToLookup(entry => Internal.Any(prefix => StartsWith(entry, prefix)));
        ReferencePage.AssertCurrent(
            "settings.md", words => ReferencePage.Table(["Setting", "Default", "Meaning"], byIsInternal[words is ["internal"]].Select(Row)));
    }

    private static bool StartsWith(Entry entry, string prefix) =>
        $"{entry.Section}{entry.Settings[0].Name}".StartsWith(Root + prefix, StringComparison.Ordinal);

    private static bool IsListed(string key) =>
        key.StartsWith(Root, StringComparison.Ordinal) && !key.StartsWith(Dispatchers, StringComparison.Ordinal);

    private static string[] Row(Entry entry) =>
    [
        string.Join(", ", entry.Settings.Select(setting => $"`{entry.Section[Root.Length..]}{setting.Name}`")),
        string.Join(", ", entry.Settings.Select(setting => $"`{setting.Default}`")),
        SentenceEnd().Split(entry.Comment)[0],
    ];

    /// <summary>Akka's parser discards comments. This reads only the file's own layout: one setting, brace or comment per line.</summary>
    private static List<Entry> ReadEntries()
    {
        var entries = new List<Entry>();
        var sections = new Stack<Entry>([new Entry("", "")]);
        var comment = "";
        foreach (var line in File.ReadLines(ConfigFile.RepositoryFile("hocon/akkakv.conf")).Select(line => line.Trim()))
        {
            if (line.StartsWith('#'))
            {
                comment = $"{comment} {line[1..].Trim()}".TrimStart();
                continue;
            }

            var section = sections.Peek();
            if (line.EndsWith(" {", StringComparison.Ordinal)) sections.Push(new Entry($"{section.Section}{line[..^2]}.", comment));
            else if (line == "}") sections.Pop();
            else if (line.Split(" = ", 2) is [var name, var value]) EntryFor(section).Settings.Add((name, value));
            comment = "";
        }

        return entries;

        // A setting without a comment shares that of the previous setting, or else that of its section.
        Entry EntryFor(Entry section)
        {
            if (comment.Length > 0) entries.Add(new Entry(section.Section, comment));
            else if (entries.LastOrDefault()?.Section != section.Section) entries.Add(new Entry(section.Section, section.Comment));
            return entries[^1];
        }
    }

    [GeneratedRegex(@"(?<=[^.]\.) ")]
    private static partial Regex SentenceEnd();
}
