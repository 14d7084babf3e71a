using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The rows of one page of a listing so far, and the limits on its size and on the work that it may cause.</summary>
/// <param name="limit">The maximum number of rows.</param>
/// <param name="omitsValues">True if the rows have no values.</param>
internal sealed class PageDraft(int limit, bool omitsValues)
{
    /// <summary>The size limit of the keys and values. Only a page with a single row can exceed it.</summary>
    public const int LimitBytes = 1024 * 1024;

    /// <summary>The maximum number of candidates that one page may read, including those that turn out to have no value.</summary>
    public const int CandidateLimit = 10_000;

    private const int InitialWindow = 4;
    private const int MaximumWindow = 64;
    private const int WindowBytes = 4 * 1024 * 1024;

    private readonly ImmutableArray<ScanRow>.Builder _rows = ImmutableArray.CreateBuilder<ScanRow>();
    private long _bytes;
    private long _readBytes;
    private int _largestRecordBytes = 1;
    private int _candidates;
    private bool _hasRejectedRow;

    /// <summary>The maximum size of the records that one page may read. Replicas send values even if the page omits them.</summary>
    public long ReadLimitBytes { get; init; } = 32 * 1024 * 1024;

    public int ReadLimitKeys { get; init; } = CandidateLimit;

    public bool OmitsValues => omitsValues;

    public bool IsEmpty => _rows.Count == 0;

    public int RemainingRows => limit - _rows.Count;

    public bool IsFull => RemainingRows == 0 || _hasRejectedRow || _candidates >= ReadLimitKeys || _readBytes >= ReadLimitBytes;

    /// <summary>
    /// How many candidates to read concurrently. The window opens gradually, because the size of a record is unknown until it arrives.
    /// It exceeds the remaining rows only if candidates have turned out to have no value.
    /// </summary>
    public int Window
    {
        get
        {
            var byRows = Math.Max(RemainingRows, _candidates - _rows.Count);
            var byBytes = (int)((omitsValues ? WindowBytes : LimitBytes - _bytes) / _largestRecordBytes);
            return Math.Clamp(Math.Min(Math.Min(byRows, byBytes), InitialWindow + (3 * _candidates)), 1, MaximumWindow);
        }
    }

    /// <summary>Narrows the window as soon as a large record arrives.</summary>
    public void ObserveRecord(int bytes) => _largestRecordBytes = Math.Max(_largestRecordBytes, bytes);

    /// <summary>Adds the next candidate. Returns false if its row belongs on the next page.</summary>
    /// <param name="key">The candidate.</param>
    /// <param name="row">Its row; null if it has no value.</param>
    /// <param name="readBytes">The size of the records that were read for it.</param>
    public bool TryAdd(ReadOnlyMemory<byte> key, Found? row, int readBytes)
    {
        if (row is not null)
        {
            var bytes = key.Length + row.Versions.Sum(version => (long)version.Value.Length);
            _hasRejectedRow = !IsEmpty && _bytes + bytes > LimitBytes;
            if (_hasRejectedRow) return false;
            _bytes += bytes;
            _rows.Add(new ScanRow(key, row));
        }

        _candidates++;
        _readBytes += readBytes;
        return true;
    }

    public ImmutableArray<ScanRow> ToRows() => _rows.ToImmutable();
}
