using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Ends an export with the <see cref="LateDeletions"/> of its Akka.Persistence journals.</summary>
/// <param name="journals">The cluster.</param>
/// <param name="prefix">The prefix to which the export is limited.</param>
internal sealed class JournalTail(JournalConnection journals, string prefix)
{
    private readonly ExportedJournals _exported = new(prefix);

    /// <summary>True to warn instead of failing if the cluster cannot be asked for the deletions.</summary>
    public bool AllowsLoss { get; init; }

    /// <summary>Null unless the cluster could not be asked for the deletions.</summary>
    public string? Warning { get; private set; }

    public void Note(KvRow row)
    {
        foreach (var version in row.Versions) _exported.Add(row.Key, version.Value);
    }

    /// <summary>Must follow the last call of <see cref="Note"/>.</summary>
    /// <exception cref="CliException">The cluster failed.</exception>
    public async Task AppendAsync(Action<KvRow> write, CancellationToken cancellation)
    {
        try
        {
            await journals.CompleteExportAsync(_exported, Append, cancellation);
        }
        catch (CliException e) when (JournalConnection.IsUnsupported(e))
        {
            Warning = $"If persistent actors deleted events during the export, it may lack some of their other events. {e.Message}";
            if (!AllowsLoss)
                throw new CliException(ExitCode.Failed, Warning, $"Stop the actors, and use {AllowLossOption.Name}.", "NotExportable");
        }

        void Append(byte[] key, byte[] value) => write(new KvRow(key, [new KvVersion(value, Version: null, ContentType: null)]));
    }
}
