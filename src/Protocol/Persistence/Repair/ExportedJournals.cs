namespace AkkaKv.Protocol;

/// <summary>Tracks which deletions and snapshots of persistent actors an export contains. Keeps two names per actor in memory.</summary>
/// <param name="exportPrefix">The prefix to which the export is limited.</param>
internal sealed class ExportedJournals(string exportPrefix)
{
    private readonly LoadedKeys _logs = new(hasOtherKeys: false);

    /// <summary>By the key prefix of a log, the highest number of its rows.</summary>
    private readonly Dictionary<string, long> _lastRows = new(StringComparer.Ordinal);

    /// <summary>By the key prefix of a log, the last event that its head row records as deleted.</summary>
    private readonly Dictionary<string, long> _deletedTo = new(StringComparer.Ordinal);

    /// <inheritdoc cref="LoadedKeys.FindJournals"/>
    public IReadOnlyList<string> FindJournals() => _logs.FindJournals();

    /// <summary>True if the export is meant to have all keys with a prefix.</summary>
    public bool Covers(string keyPrefix) => keyPrefix.StartsWith(exportPrefix, StringComparison.Ordinal);

    /// <summary>Notes one version of an exported key.</summary>
    public void Add(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value)
    {
        if (LoadedKeys.LogOf(key) is not { } log) return;
        _logs.Add(key, value);
        if (LogKey.Parse(key)!.Value.Number is { } number) _lastRows[log] = Math.Max(number, LastRowOf(log));
        else if (LogKey.IsHead(key)) _deletedTo[log] = Math.Max(DeletedToIn(value), DeletedToOf(log));
    }

    /// <summary>The highest number of the exported rows of a log; 0 for none.</summary>
    public long LastRowOf(string logPrefix) => _lastRows.GetValueOrDefault(logPrefix);

    /// <summary>The last event that the export shows as deleted; 0 for none.</summary>
    public long DeletedToOf(string logPrefix) => _deletedTo.GetValueOrDefault(logPrefix);

    /// <summary>True if the export has a row or the head of a log.</summary>
    public bool Has(string logPrefix) => _lastRows.ContainsKey(logPrefix) || _deletedTo.ContainsKey(logPrefix);

    /// <summary>The IDs of the exported logs whose key prefixes begin with that of a kind, such as <c>shop/journal/</c>.</summary>
    public IEnumerable<string> IdsUnder(string kindPrefix) => _lastRows.Keys.Union(_deletedTo.Keys)
        .Where(log => log.Length > kindPrefix.Length && log.StartsWith(kindPrefix, StringComparison.Ordinal))
        .Select(log => log[kindPrefix.Length..^1]);

    private static long DeletedToIn(ReadOnlyMemory<byte> head)
    {
        try
        {
            return JournalHead.Decode(head).DeletedTo;
        }
        catch (InvalidDataException)
        {
            // An application's own key can have the name of a head row.
            return 0;
        }
    }
}
