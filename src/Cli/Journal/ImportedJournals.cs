using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Repairs the Akka.Persistence journals of an import, whose keys an export has read at different moments.</summary>
internal static class ImportedJournals
{
    /// <summary>For an import that lacks records. A repair would take those for the end of their logs.</summary>
    public static void WarnOfSkippedRepair(LoadedKeys keys, Terminal terminal)
    {
        if (keys.FindJournals() is []) return;
        terminal.Warn(
            "The imported Akka.Persistence journal was not checked for gaps, because some records failed.",
            "Correct them and import the file again before you start the actors.");
    }

    /// <summary>Prints the result to standard error. Returns false if an actor cannot run or may lack events.</summary>
    public static async Task<bool> RepairAsync(
        LoadedKeys keys, JournalConnection journals, Terminal terminal, CancellationToken cancellation)
    {
        if (keys.FindJournals() is not [_, ..] prefixes) return true;
        try
        {
            var results = await journals.RepairAsync(prefixes, new RepairScope(RepairMode.Added) { Loaded = keys }, cancellation);
            foreach (var line in results.Lines()) await terminal.Error.WriteLineAsync(line, CancellationToken.None);
            foreach (var problem in results.Problems()) terminal.Warn(problem);
            return results.IsWhole;
        }
        catch (CliException e) when (JournalConnection.IsUnsupported(e))
        {
            // An export of a journal that nobody was writing needs no repair.
            terminal.Warn(
                $"The imported Akka.Persistence journal was not checked for gaps. {e.Message}",
                "If actors were running during the export, run `akkakv journal repair` before you start them.");
            return true;
        }
    }
}
