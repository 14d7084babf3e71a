using System.Runtime.CompilerServices;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>A row that has an entry.</summary>
/// <param name="Number">The row's number.</param>
/// <param name="State">Its versions.</param>
/// <param name="Origin">Where its value came from.</param>
/// <param name="WrittenAt">When it was last written, in Unix milliseconds; 0 if the node does not tell.</param>
internal sealed record ScannedRow(long Number, RowState State, KeyOrigin Origin, long WrittenAt)
{
    public Entry Entry => State.Accepted!.Entry!;
}

/// <summary>Reads all rows of a listed log, including those behind a gap. Each instance runs once.</summary>
/// <remarks>A listing can miss the rows that are written meanwhile, so a row counts as missing only after it was read again.</remarks>
/// <param name="log">The log.</param>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
/// <param name="scope">Tells the origin of the keys.</param>
/// <param name="isReplaced">True to ignore the keys that were not loaded, and to report them as <see cref="Surplus"/>.</param>
internal sealed class LogScan(ListedLog log, PersistenceRequests requests, PersistenceSettings settings, RepairScope scope, bool isReplaced)
{
    private const int BatchRows = 256;

    public LogRows Rows { get; } = new(log.Kind, requests, settings);

    /// <summary>The head row as it is stored.</summary>
    public JournalHead StoredHead { get; private set; }

    /// <summary>The head row; all zeros if it is missing or surplus.</summary>
    public JournalHead Head { get; private set; }

    /// <summary>Null if the head row is missing or surplus.</summary>
    public KeyOrigin? HeadOrigin { get; private set; }

    /// <summary>The rows that have a claim but no entry.</summary>
    public HashSet<long> Claimed { get; } = [];

    /// <summary>The rows of a replaced log that were not loaded.</summary>
    public HashSet<long> Surplus { get; } = [];

    /// <summary>Must precede <see cref="ReadRowsAsync"/>, so that the head is not ahead of the rows while the log grows.</summary>
    public async Task ReadHeadAsync(CancellationToken cancellationToken)
    {
        var key = Rows.HeadKeyOf(log.Id);
        if (!log.Exists || await requests.GetAsync(key, requests.Begin(cancellationToken)).ConfigureAwait(false) is not Found found) return;
        StoredHead = LogRows.HeadOf(found);
        var origin = scope.OriginOf(key, found);
        if (isReplaced && origin == KeyOrigin.Live) return;
        Head = StoredHead;
        HeadOrigin = origin;
    }

    /// <summary>The rows with entries, in ascending order.</summary>
    /// <exception cref="InvalidDataException">A key holds something other than a row.</exception>
    public async IAsyncEnumerable<ScannedRow> ReadRowsAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (!log.Exists) yield break;
        var expected = Head.PurgedTo + 1;
        foreach (var numbers in log.Numbers.Chunk(BatchRows))
        {
            foreach (var listed in await ReadAsync(numbers, cancellationToken).ConfigureAwait(false))
            {
                while (expected < listed.Number && await ReadAsync([expected], cancellationToken).ConfigureAwait(false) is [var added])
                {
                    yield return added;
                    expected = added.Entry.Last + 1;
                }

                yield return listed;
                expected = Math.Max(expected, listed.Entry.Last + 1);
            }
        }

        while (await ReadAsync([expected], cancellationToken).ConfigureAwait(false) is [var added])
        {
            yield return added;
            expected = added.Entry.Last + 1;
        }
    }

    /// <summary>Removes rows, whatever they hold.</summary>
    public async Task RemoveAsync(IEnumerable<long> numbers, CancellationToken cancellationToken)
    {
        foreach (var batch in numbers.Chunk(settings.ReadAhead))
        {
            var operation = requests.Begin(cancellationToken);
            await Task.WhenAll(batch.Select(number => requests.RemoveAsync(Rows.KeyOf(log.Id, number), operation))).ConfigureAwait(false);
        }
    }

    /// <summary>Replaces the head row, unless it has this value already.</summary>
    public async Task WriteHeadAsync(JournalHead head, CancellationToken cancellationToken)
    {
        if (head == StoredHead) return;
        var operation = requests.Begin(cancellationToken);
        if (head == default) await requests.RemoveAsync(Rows.HeadKeyOf(log.Id), operation).ConfigureAwait(false);
        else await requests.ReplaceAsync(Rows.HeadKeyOf(log.Id), head.Encode(), operation).ConfigureAwait(false);
    }

    private async Task<List<ScannedRow>> ReadAsync(long[] numbers, CancellationToken cancellationToken)
    {
        var keys = numbers.Select(number => Rows.KeyOf(log.Id, number)).ToList();
        var replies = await requests.GetAsync(keys, requests.Begin(cancellationToken)).ConfigureAwait(false);
        var rows = new List<ScannedRow>(numbers.Length);
        for (var index = 0; index < numbers.Length; index++)
        {
            if (replies[index] is not Found found) continue;
            var number = numbers[index];
            var state = RowState.Of(found);
            var origin = scope.OriginOf(keys[index], found);
            if (state.Accepted is null)
            {
                Claimed.Add(number);
            }
            else if (state.Accepted.Entry!.Last < number)
            {
                throw new InvalidDataException($"Row {number} of '{log.Id}' ends before it begins.");
            }
            else if (isReplaced && origin == KeyOrigin.Live)
            {
                Surplus.Add(number);
            }
            else
            {
                Claimed.Remove(number);
                rows.Add(new ScannedRow(number, state, origin, found.Versions.Max(version => version.WrittenAt.UnixMilliseconds)));
            }
        }

        return rows;
    }
}
