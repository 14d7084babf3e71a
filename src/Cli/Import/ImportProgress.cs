namespace AkkaKv.Cli;

/// <summary>
/// Tracks the position before which all items have been imported. Items complete in any order. A failed item permanently stops the position
/// from advancing, so a resumed import starts with that item. Thread-safe.
/// </summary>
/// <remarks>
/// Only the items that completed after a gap are kept in memory. Their number stays small, because the reader blocks as soon as the queue
/// of the delayed item's writer is full.
/// </remarks>
internal sealed class ImportProgress
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, ImportPosition> _doneAfterGap = [];
    private ImportPosition _position;
    private long _done;
    private long _firstFailed = long.MaxValue;

    public ImportProgress(ImportPosition start) => _position = start;

    public ImportPosition Position
    {
        get
        {
            lock (_lock)
                return _position;
        }
    }

    /// <param name="number">The item's one-based number in this run.</param>
    /// <param name="end">The position after the item.</param>
    public void Done(long number, ImportPosition end)
    {
        lock (_lock)
        {
            if (number > _firstFailed)
                return;
            _doneAfterGap[number] = end;
            while (_doneAfterGap.Remove(_done + 1, out var next))
            {
                _done++;
                _position = next;
            }
        }
    }

    public void Failed(long number)
    {
        lock (_lock)
            _firstFailed = Math.Min(_firstFailed, number);
    }
}
