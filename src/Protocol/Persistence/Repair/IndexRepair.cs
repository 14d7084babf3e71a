using AkkaKv.Protocol.PersistenceWire;
using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Makes one index agree with the actors' logs. Each instance runs once.</summary>
/// <remarks>
/// <para>Journal rows carry their offsets, so the gaps of an index are rebuilt from them, and every event keeps its offset.</para>
/// <para>Consumers may have stored offsets that were assigned after the backup, in the cluster or elsewhere. An index that has lost its end
/// therefore continues at the current time in microseconds, which exceeds all of them, even if the same backup is restored twice.</para>
/// </remarks>
internal sealed class IndexRepair
{
    /// <summary>How far the offsets advance at least, in case the clock is behind that of an earlier restore.</summary>
    private const long MinimumJump = 1L << 32;

    private readonly ListedLog _log;
    private readonly PersistenceRequests _requests;
    private readonly RepairScope _scope;
    private readonly Func<Guid> _newWriter;
    private readonly RowRegister _register;
    private readonly LogScan _scan;
    private readonly List<long> _unreachable = [];

    public IndexRepair(ListedLog log, PersistenceRequests requests, PersistenceSettings settings, RepairScope scope, Func<Guid> newWriter)
    {
        _log = log;
        _requests = requests;
        _scope = scope;
        _newWriter = newWriter;
        _register = new RowRegister(requests, newWriter);
        IsIncluded = log.Exists && scope.Includes(log);
        _scan = new LogScan(log, requests, settings, scope, IsIncluded && scope.Replaces(log));
    }

    public bool IsIncluded { get; }

    public IndexMap Map { get; } = new();

    /// <summary>True if rows are missing, so that only the logs of all actors can tell what belongs there.</summary>
    public bool LacksRows => Map.Gaps.Count > 0 || _scan.Head.Highest > Map.End || _scan.Surplus.Count > 0;

    /// <summary>Fills the <see cref="Map"/>.</summary>
    /// <exception cref="InvalidDataException">A key holds something other than a row.</exception>
    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        await _scan.ReadHeadAsync(cancellationToken).ConfigureAwait(false);
        await foreach (var row in _scan.ReadRowsAsync(cancellationToken).ConfigureAwait(false))
        {
            if (!Map.TryAdd(row)) _unreachable.Add(row.Number);
        }

        _log.Numbers.Clear();
        _log.Numbers.TrimExcess();
    }

    /// <summary>Stores the recovered references, and advances the offsets if necessary. Returns true if the index needed that.</summary>
    /// <exception cref="JournalInUseException">An application has written to the index where it lacked rows.</exception>
    public async Task<bool> RebuildAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        var next = await _register.ReadAsync(KeyOf(Map.End + 1), _requests.Begin(cancellationToken)).ConfigureAwait(false);
        var hasGrown = next.Accepted is not null && !_scan.Surplus.Contains(Map.End + 1);
        if (hasGrown && Map.HasLoadedAfterEnd()) throw new JournalInUseException(_log.KeyPrefix);

        var recovered = Map.Recovered();
        var hasLostEnd = _scan.Head.Highest > Map.End || _scan.Surplus.Count > 0 || recovered.Any(place => place.First > Map.End);
        var isAdvanced = !hasGrown && (hasLostEnd || (Map.End > 0 && Map.LoadedEnd == Map.End));
        var isNeeded = isAdvanced || Map.Gaps.Count > 0;
        if (_scope.IsDryRun) return isNeeded;

        var claims = _scan.Claimed.Where(number => number != Map.End + 1);
        await _scan.RemoveAsync([.. _unreachable, .. claims, .. _scan.Surplus], cancellationToken).ConfigureAwait(false);
        foreach (var gap in Map.Gaps) await FillAsync(gap, recovered, cancellationToken).ConfigureAwait(false);
        if (!isAdvanced) return isNeeded;

        var highest = recovered.Select(place => place.End).Append(Map.End).Append(_scan.StoredHead.Highest).Max();
        var end = Math.Max(highest + MinimumJump, now.ToUnixTimeMilliseconds() * 1000);
        // The head comes first, so that a repeated repair finds it ahead of the rows if this one is interrupted.
        await _scan.WriteHeadAsync(new JournalHead(end, 0, 0, Map.Generation + 1), cancellationToken).ConfigureAwait(false);
        await FillAsync(new IndexGap(Map.End + 1, end), recovered, cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>Voids references, so that no reader waits for their rows or abandons them.</summary>
    /// <remarks>Must follow <see cref="RebuildAsync"/>.</remarks>
    /// <param name="isDangling">Tells from a reference, and whether it was loaded, that its events will never be written.</param>
    /// <param name="cancellationToken">Cancels the repair.</param>
    public async Task VoidAsync(Func<Reference, bool, bool> isDangling, CancellationToken cancellationToken)
    {
        await foreach (var (number, state) in _scan.Rows.FromAsync(_log.Id, 1).ConfigureAwait(false))
        {
            cancellationToken.ThrowIfCancellationRequested();
            // Later rows were written after the actors' logs were read.
            if (number > Map.End) return;
            var row = state.Accepted!;
            var dangling = row.Entry!.References.Where(reference => reference.Row > 0 && isDangling(reference, number <= Map.LoadedEnd))
                .ToList();
            if (dangling.Count == 0) continue;
            foreach (var reference in dangling)
            {
                reference.Row = 0;
                reference.BackfillRow = 0;
            }

            var voided = row with { Promised = state.Promised };
            await RowRewrite.PutAsync(_requests, KeyOf(number), voided, state.Context, _requests.Begin(cancellationToken))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Covers a gap with rows. Takes the references in it from the front of the queue.</summary>
    private async Task FillAsync(IndexGap gap, Queue<PlacedReference> recovered, CancellationToken cancellationToken)
    {
        for (var row = gap.First; row <= gap.Last;)
        {
            var entry = NextEntry(row, gap, recovered);
            var operation = _requests.Begin(cancellationToken);
            var seen = await _register.ReadAsync(KeyOf(row), operation).ConfigureAwait(false);
            var decided = await _register.SettleAsync(KeyOf(row), Map.Generation, seen, _log.Id, row, operation, entry)
                .ConfigureAwait(false);
            if (decided.Entry?.Batch != entry.Batch) throw new JournalInUseException(_log.KeyPrefix);
            row = entry.Last + 1;
        }
    }

    /// <summary>A row with the next references that have consecutive offsets, or one that covers the rest of the gap.</summary>
    private Entry NextEntry(long row, IndexGap gap, Queue<PlacedReference> recovered)
    {
        var entry = new Entry { Last = gap.Last, Batch = ByteString.CopyFrom(_newWriter().ToByteArray()), AllowsTrim = true };
        while (recovered.TryPeek(out var place) && place.End <= gap.Last)
        {
            if (entry.References.Count > 0 && (place.First != entry.Last + 1 || place.End - row >= TagIndex.RowOffsets)) break;
            entry.References.Add(recovered.Dequeue().Reference);
            entry.Last = place.End;
        }

        return entry;
    }

    private byte[] KeyOf(long row) => _scan.Rows.KeyOf(_log.Id, row);
}
