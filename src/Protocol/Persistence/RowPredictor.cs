namespace AkkaKv.Protocol;

/// <summary>Chooses the rows that a replay requests together. A wrong choice costs a read, but cannot change the result.</summary>
/// <remarks>
/// <para>A row's number is known only once the row before it has been read. If recent rows had the same size, the next ones probably have
/// it too, and if they were very small, it is cheap to read every number. Otherwise, the numbers come from a listing of the log's keys.
/// Without one, rows are read one at a time.</para>
/// <para>Both the guesses and the listings are limited to a multiple of the rows already read, which bounds the cost of any log.</para>
/// </remarks>
/// <param name="readAhead">The maximum number of rows in a request.</param>
internal sealed class RowPredictor(int readAhead)
{
    private const int GuessesPerRow = 3;
    private const int SteadyRows = 8;
    private const double SmallRowEntries = 3;

    /// <summary>A listing involves every node, so a short replay is faster without one.</summary>
    private const int RowsBeforeListing = 16;

    /// <summary>Keys sort as text, so in the first tenth of a log, ten or more later rows lie between two consecutive ones.</summary>
    private const int ListedKeysPerRow = 16;

    private readonly Queue<long> _listed = new();
    private long _rows;
    private long _rowsSinceListing;
    private long _rowsOfLastSize;
    private long _lastSize = 1;
    private double _averageSize;

    /// <summary>How many keys to list before the next request; 0 for no listing.</summary>
    public int KeysToList => _listed.Count > 0 || IsSteady || HasSmallRows || _rowsSinceListing < RowsBeforeListing
        ? 0
        : (int)Math.Min(ListKeys.MaximumLimit, _rowsSinceListing * ListedKeysPerRow);

    private bool IsSteady => _rowsOfLastSize >= Math.Min(_rows, SteadyRows);

    private bool HasSmallRows => _averageSize <= SmallRowEntries;

    /// <summary>Takes the numbers of the rows after the next one, in ascending order.</summary>
    public void OnListed(IEnumerable<long> rows)
    {
        _rowsSinceListing = 0;
        foreach (var row in rows) _listed.Enqueue(row);
    }

    /// <summary>The rows to request, starting with the next one.</summary>
    public List<long> WindowFrom(long row)
    {
        if (_listed.Count > 0) return [row, .. _listed.Take(readAhead - 1)];
        if (IsSteady) return Guess(row, _lastSize, _rowsOfLastSize);
        return HasSmallRows ? Guess(row, stride: 1, _rows) : [row];
    }

    /// <summary>Records a row that has been read, and the number of its successor.</summary>
    public void OnRead(long row, long next)
    {
        var size = Math.Max(1, next - row);
        _rows++;
        _rowsSinceListing++;
        _rowsOfLastSize = size == _lastSize ? _rowsOfLastSize + 1 : 1;
        _lastSize = size;
        _averageSize += (size - _averageSize) / Math.Min(_rows, SteadyRows);
        while (_listed.TryPeek(out var listed) && listed <= next) _listed.Dequeue();
    }

    private List<long> Guess(long row, long stride, long supportingRows)
    {
        var width = (int)Math.Min(readAhead, 1 + GuessesPerRow * supportingRows);
        return [.. Enumerable.Range(0, width).Select(index => row + index * stride)];
    }
}
