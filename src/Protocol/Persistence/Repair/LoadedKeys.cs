using System.IO.Hashing;
using System.Text;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>
/// Recognizes the keys of journals among those of a restore or an import, under any key prefix. Keeps the name of each log in memory. All
/// keys must be added, by one thread, before the first lookup.
/// </summary>
/// <param name="hasOtherKeys">True if the cluster may have other keys in the same logs, which takes eight bytes per key to tell.</param>
internal sealed class LoadedKeys(bool hasOtherKeys)
{
    private const string Events = $"{EventLog.Kind}/";
    private const string Snapshots = $"{SnapshotLog.Kind}/";
    private const string Indexes = "tag/";
    private const string AllEvents = "all/events/";
    private const string Backfills = "indexed/";

    private static readonly string[] Kinds = [Events, Snapshots, Indexes, AllEvents, Backfills];
    private static readonly byte[][] EncodedKinds = [.. Kinds.Select(Encoding.UTF8.GetBytes)];

    /// <summary>The kind of each log by its key prefix; null while none of its values has shown it.</summary>
    private readonly Dictionary<string, string?> _logs = new(StringComparer.Ordinal);

    private readonly HashSet<string> _spared = new(StringComparer.Ordinal);
    private readonly List<ulong> _fingerprints = [];
    private readonly Lock _sorting = new();
    private bool _isSorted;

    /// <summary>The number of actors that have events.</summary>
    public int Actors => _logs.Values.Count(kind => kind == Events);

    public bool HasSparedLogs => _spared.Count > 0;

    /// <summary>The key prefix of the log to which a key may belong; null for most other keys.</summary>
    public static string? LogOf(ReadOnlySpan<byte> key)
    {
        if (LogKey.Parse(key) is not { } parsed || ReservedKeys.Contains(key)) return null;
        var log = key[..parsed.PrefixLength];
        foreach (var kind in EncodedKinds)
        {
            if (log.IndexOf(kind) >= 0) return Encoding.UTF8.GetString(log);
        }

        return null;
    }

    /// <summary>Notes one version of a key, unless it cannot be part of a journal.</summary>
    public void Add(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value)
    {
        if (LogOf(key) is not { } log) return;
        string? kind = null;
        if (LogKey.Parse(key)!.Value.Number is { } number)
        {
            var row = TryDecode(JournalRow.Decode, value, firstByte: 0x0A);
            if (row is null && !IsSnapshot(value, number)) return;
            kind = row is null ? Snapshots : KindOf(row, log);
        }

        _logs[log] = kind ?? _logs.GetValueOrDefault(log);
        if (hasOtherKeys) _fingerprints.Add(FingerprintOf(key, kind == Snapshots ? default : value.Span));
    }

    /// <summary>Notes that the keys of a log will not be loaded after all.</summary>
    public void Spare(string logPrefix) => _spared.Add(logPrefix);

    public bool IsSpared(ReadOnlySpan<byte> key) => HasSparedLogs && LogOf(key) is { } log && _spared.Contains(log);

    public bool HasLog(string logPrefix) => _logs.ContainsKey(logPrefix) && !_spared.Contains(logPrefix);

    /// <summary>True if a key has a value that was loaded.</summary>
    public bool Has(ReadOnlySpan<byte> key, Found found, bool isSnapshot)
    {
        if (!hasOtherKeys) return HasLog(Encoding.UTF8.GetString(key[..LogKey.Parse(key)!.Value.PrefixLength]));
        lock (_sorting)
        {
            if (!_isSorted) _fingerprints.Sort();
            _isSorted = true;
        }

        foreach (var version in found.Versions)
        {
            if (_fingerprints.BinarySearch(FingerprintOf(key, isSnapshot ? default : version.Value.Span)) >= 0) return true;
        }

        return false;
    }

    /// <summary>The key prefixes of the journals.</summary>
    /// <remarks>
    /// A key prefix or a persistence ID can itself contain a kind, such as <c>journal/</c>. The prefix of a log is then the candidate under
    /// which the most kinds of logs appear.
    /// </remarks>
    public IReadOnlyList<string> FindJournals()
    {
        var known = _logs.Where(log => log.Value is not null).Select(log => (Log: log.Key, Kind: log.Value!));
        var kindsUnder = known.SelectMany(log => CandidatesOf(log.Log, log.Kind).Select(prefix => (Prefix: prefix, log.Kind)))
            .Distinct()
            .ToLookup(candidate => candidate.Prefix, StringComparer.Ordinal);
        var prefixes = known.Select(log => CandidatesOf(log.Log, log.Kind)
            .OrderByDescending(prefix => kindsUnder[prefix].Count())
            .ThenByDescending(prefix => prefix.EndsWith('/'))
            .FirstOrDefault());
        return [.. prefixes.OfType<string>().Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
    }

    private static IEnumerable<string> CandidatesOf(string log, string kind)
    {
        for (var at = log.IndexOf(kind, StringComparison.Ordinal); at >= 0; at = log.IndexOf(kind, at + 1, StringComparison.Ordinal))
        {
            if (kind == AllEvents || at + kind.Length < log.Length) yield return log[..at];
        }
    }

    private static string? KindOf(JournalRow row, string log) => row.Entry switch
    {
        null => null,
        { Events.Count: > 0 } => Events,
        { AllOffset: > 0 } => Backfills,
        _ => log.EndsWith(AllEvents, StringComparison.Ordinal) ? AllEvents : Indexes,
    };

    private static bool IsSnapshot(ReadOnlyMemory<byte> value, long number)
    {
        // The first field is the sequence number, unless that is 0.
        var snapshot = TryDecode(bytes => SnapshotList.Decode(SnapshotRow.Parser, bytes), value, firstByte: number == 0 ? 0x10 : 0x08);
        return snapshot is { Payload: not null } && snapshot.SequenceNr == number;
    }

    /// <summary>Checks the first byte, because an exception for each of an application's own values would be slow.</summary>
    private static T? TryDecode<T>(Func<ReadOnlyMemory<byte>, T> decode, ReadOnlyMemory<byte> value, int firstByte)
        where T : class
    {
        if (value.IsEmpty || value.Span[0] != firstByte) return null;
        try
        {
            return decode(value);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static ulong FingerprintOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        XxHash3.HashToUInt64(value, seed: (long)XxHash3.HashToUInt64(key));
}
