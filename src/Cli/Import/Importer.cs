using System.Threading.Channels;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Reads a source once and writes its records concurrently in bounded memory. All records for a key go to the same writer, so they are
/// applied in source order; different keys are unordered. Each record is retried until a server acknowledges it or its timeout expires.
/// </summary>
internal sealed class Importer : IDisposable
{
    /// <summary>The queue capacity per writer. With 1 MiB values and 32 writers, an import holds at most 160 MiB.</summary>
    private const int QueueLength = 4;

    /// <summary>The number of collections that are sorted and written at a time. Each takes up to about 100 MiB.</summary>
    private const int SortLimit = 4;

    private readonly RecordWriter _writer;
    private readonly ImportPosition _start;
    private readonly ImportProgress _progress;
    private readonly Channel<Entry>[] _queues;
    private readonly CancellationTokenSource _abort = new();
    private readonly SemaphoreSlim _sorts = new(SortLimit);
    private CliException? _outage;
    private bool _hasUniqueKeys;

    /// <summary>The last part that was read, while more must follow. Only the reader uses it.</summary>
    private Entry? _openPart;

    /// <summary>Unlike <see cref="Acknowledged"/>, this counts each part of a collection.</summary>
    private long _writes;
    private long _acknowledged;
    private long _expired;
    private long _skipped;
    private long _linesRead;

    /// <param name="client">Sends the writes.</param>
    /// <param name="writers">The number of records to write at a time.</param>
    /// <param name="timeout">How long to retry each record.</param>
    /// <param name="start">The position at which to resume.</param>
    /// <param name="time">The clock that determines which values have expired.</param>
    public Importer(KvClient client, int writers, TimeSpan timeout, ImportPosition start, TimeProvider time)
    {
        _writer = new RecordWriter(client, timeout, time);
        _start = start;
        _progress = new ImportProgress(start);
        _linesRead = start.Lines;
        _queues = [.. Enumerable.Range(0, writers).Select(_ => Channel.CreateBounded<Entry>(
            new BoundedChannelOptions(QueueLength) { SingleReader = true, SingleWriter = true }))];
    }

    /// <summary>Called before a key is replaced with the first of several parts.</summary>
    public Action? OnPartialWrite { get; init; }

    /// <summary>True to write a record although data is lost. Otherwise, it fails.</summary>
    public bool AllowsLoss { get; init; }

    /// <summary>The number of stored records. All parts of a collection count as one.</summary>
    public long Acknowledged => Interlocked.Read(ref _acknowledged);

    /// <summary>The number of records that were not written because all their values have expired.</summary>
    public long Expired => Interlocked.Read(ref _expired);

    /// <summary>The number of skipped records: held locks and <see cref="ReservedKeys"/>.</summary>
    public long Skipped => Interlocked.Read(ref _skipped);

    public long LinesRead => Interlocked.Read(ref _linesRead);

    public ElementProgress Elements { get; } = new();

    public DuplicateKeys Duplicates { get; } = new();

    /// <summary>The source's keys of Akka.Persistence journals, including those that an earlier run has written.</summary>
    public LoadedKeys JournalKeys { get; } = new(hasOtherKeys: true);

    public LineRemarks Failures { get; } = new();

    /// <summary>Remarks about records that were written, but perhaps not as the user expects.</summary>
    public LineRemarks Remarks { get; } = new();

    public ImportPosition Position => _progress.Position;

    /// <exception cref="CliException">The source cannot be read, or no record was acknowledged for an entire timeout.</exception>
    public async Task RunAsync(IRecordSource source, CancellationToken cancellationToken)
    {
        _hasUniqueKeys = source.HasUniqueKeys;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _abort.Token);
        var writers = Task.WhenAll(_queues.Select(queue => WriteAllAsync(queue.Reader, either.Token)));
        try
        {
            await ReadAllAsync(source, either.Token);
        }
        catch (CliException)
        {
            FailOpenCollection();
            throw;
        }
        catch (OperationCanceledException) when (_outage is not null)
        {
            throw _outage;
        }
        finally
        {
            foreach (var queue in _queues)
                queue.Writer.Complete();
            await writers.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_outage is not null)
            throw _outage;
        await writers;
    }

    public void Dispose()
    {
        _abort.Dispose();
        _sorts.Dispose();
        Duplicates.Dispose();
    }

    private async Task ReadAllAsync(IRecordSource source, CancellationToken cancellationToken)
    {
        var number = 0;
        var (skipped, previous) = (default(ImportPosition), _start);
        await foreach (var item in source.ReadAsync(cancellationToken))
        {
            if (item.End.IsUpTo(_start))
            {
                skipped = item.End;
                NoteSkipped(item);
                continue;
            }

            CheckSame(skipped);
            Interlocked.Exchange(ref _linesRead, item.End.Lines);
            await TakeAsync(item, ++number, previous, cancellationToken);
            previous = item.End;
        }

        CheckSame(skipped);
        FailOpenCollection();
        Duplicates.FindRemaining();
    }

    private void NoteSkipped(SourceItem item)
    {
        try
        {
            if (item.Parse?.Invoke().Row is not { } row)
                return;
            Note(row);
            IsDuplicate(item.Line, row, ImportedCollection.PartOf(row));
        }
        catch (FormatException)
        {
            // The earlier run has reported the record.
        }
    }

    private void Note(KvRow row)
    {
        foreach (var version in row.Versions)
            JournalKeys.Add(row.Key, version.Value);
    }

    private bool IsDuplicate(long line, KvRow row, CollectionPart? part)
    {
        // A salvaged record is merged, and so overwrites nothing.
        if (_hasUniqueKeys || part is { Offset: > 0 } || row.Salvaged is not null || IsJournalHead(row))
            return false;
        return Duplicates.Observe(line, row, isWhole: part is not { HasMore: true });
    }

    /// <exception cref="FormatException">Losses are not allowed, so the record must fail.</exception>
    private void AcceptLoss(long line, string loss)
    {
        if (!AllowsLoss)
            throw new FormatException($"{loss}; use {AllowLossOption.Name} to import it anyway");
        Remarks.Add(line, loss);
    }

    /// <summary>An export repeats the head row of an actor that has deleted events meanwhile (<see cref="LateDeletions"/>).</summary>
    private static bool IsJournalHead(KvRow row) => LogKey.IsHead(row.Key) && LoadedKeys.LogOf(row.Key) is not null;

    /// <summary>Checks that a record still ends where the earlier import stopped.</summary>
    private void CheckSame(ImportPosition skipped)
    {
        if (skipped == _start)
            return;
        throw new CliException(
            ExitCode.Failed,
            $"The source has changed: the first {_start.Lines:N0} lines or rows differ from the previous import.",
            "Import it from the start, without --resume. A query must return its rows in the same order each time: add ORDER BY.",
            "InputChanged");
    }

    private async Task TakeAsync(SourceItem item, int number, ImportPosition start, CancellationToken cancellationToken)
    {
        if (item.Parse is null)
        {
            _progress.Done(number, _openPart?.End ?? item.End);
            return;
        }

        try
        {
            var record = item.Parse();
            var (row, remark) = record;
            var part = ImportedCollection.PartOf(row);
            var isContinuation = part is { Offset: > 0 } && _openPart?.Row.Key.AsSpan().SequenceEqual(row.Key) == true;
            if (!isContinuation)
                FailOpenCollection();
            if (remark is not null)
                Remarks.Add(item.Line, remark);
            if (!ReservedKeys.IsInternal(row.Key) && row.Versions is not [{ ContentType: Acquire.ListedContentType }])
            {
                if (record.Loss is { } loss)
                    AcceptLoss(item.Line, loss);
                if (IsDuplicate(item.Line, row, part))
                    AcceptLoss(item.Line, $"the record overwrites an earlier one with the key {KvJson.Display(row.Key)}");
                Note(row);
                var entry = new Entry(number, item.Line, item.End, row, item.OnFailure);
                await QueueOf(row.Key).WriteAsync(part is null ? entry : AddPart(entry, part, start), cancellationToken);
                return;
            }

            // Repair state and held locks are valid only in the cluster that they came from.
            Interlocked.Increment(ref _skipped);
            _progress.Done(number, item.End);
        }
        catch (FormatException exception)
        {
            // A source that reports failures by key has failed to read the rest of the open collection.
            if (item.OnFailure is not null && _openPart is { } open)
            {
                _openPart = null;
                Fail(open, exception.Message);
                return;
            }

            Fail(number, item.Line, exception.Message, item.OnFailure);
        }
    }

    private Entry AddPart(Entry entry, CollectionPart part, ImportPosition start)
    {
        if (part is { Offset: 0, HasMore: true })
            OnPartialWrite?.Invoke();
        var collection = _openPart?.Collection ?? new ImportedCollection(entry.Row.Key, start);
        entry = entry with { Collection = collection, Part = part, End = part.HasMore ? collection.Start : entry.End };
        _openPart = part.HasMore ? entry : null;
        if (!collection.TryAdd(part))
            Fail(entry, collection.MissingParts);
        return entry;
    }

    private void FailOpenCollection()
    {
        if (_openPart is { } open)
            Fail(open, open.Collection!.MissingParts);
        _openPart = null;
    }

    private ChannelWriter<Entry> QueueOf(byte[] key)
    {
        var hash = default(HashCode);
        hash.AddBytes(key);
        return _queues[(uint)hash.ToHashCode() % _queues.Length].Writer;
    }

    private async Task WriteAllAsync(ChannelReader<Entry> queue, CancellationToken cancellationToken)
    {
        using var collections = new CollectionWriter(_sorts, Elements);
        await foreach (var entry in queue.ReadAllAsync(cancellationToken))
            await WriteAsync(entry, collections, cancellationToken);
    }

    private async Task WriteAsync(Entry entry, CollectionWriter collections, CancellationToken cancellationToken)
    {
        if (entry.Collection is { HasFailed: true })
            return;
        var writesBefore = Interlocked.Read(ref _writes);
        try
        {
            var response = entry.Part is { } part
                ? await collections.WriteAsync(entry.Row, part, SendAsync, cancellationToken)
                : await SendAsync(entry.Row);
            if (response is { IsSuccess: false })
            {
                Fail(entry, response.ToException().Message);
                return;
            }

            if (entry.Part is not { HasMore: true })
                Interlocked.Increment(ref response is null ? ref _expired : ref _acknowledged);
            _progress.Done(entry.Number, entry.End);
        }
        catch (Exception exception) when (exception is FormatException or IOException)
        {
            Fail(entry, exception.Message);
        }
        catch (CliException exception)
        {
            Fail(entry, exception.Message);

            // No writer received an acknowledgment during this record's timeout, so the whole cluster is down, not just the key's replicas.
            if (writesBefore == Interlocked.Read(ref _writes))
            {
                Interlocked.CompareExchange(ref _outage, exception, null);
                await _abort.CancelAsync();
            }
        }

        async Task<KvResponse?> SendAsync(KvRow row)
        {
            writesBefore = Interlocked.Read(ref _writes);
            var response = await _writer.WriteAsync(row, loss => AcceptLoss(entry.Line, loss), cancellationToken);
            if (response is { IsSuccess: true })
                Interlocked.Increment(ref _writes);
            return response;
        }
    }

    private void Fail(Entry entry, string reason)
    {
        if (entry.Collection?.TryFail() != false)
            Fail(entry.Number, entry.Line, reason, entry.OnFailure);
    }

    private void Fail(long number, long line, string reason, Action<string>? onFailure)
    {
        _progress.Failed(number);
        Failures.Add(line, reason);
        onFailure?.Invoke(reason);
    }

    private readonly record struct Entry(long Number, long Line, ImportPosition End, KvRow Row, Action<string>? OnFailure)
    {
        /// <summary>Null unless the row is a part.</summary>
        public ImportedCollection? Collection { get; init; }

        public CollectionPart? Part { get; init; }
    }
}
