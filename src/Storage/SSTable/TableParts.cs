using System.Runtime.CompilerServices;

namespace AkkaKv.Storage;

/// <summary>Loads a table's file handle, index and filter on demand, and reloads them after the cache has evicted them.</summary>
/// <remarks>
/// <para>The <c>TryUse</c> methods are lock-free and perform no I/O. The <c>Use</c> methods load the part if necessary, and throw
/// <see cref="CorruptionException"/> if the table is unreadable. In both cases, the caller disposes the result. Thread-safe, as long as the
/// caller holds a reference to the table.</para>
/// <para>A lookup without the filter merely reads a block that it might have skipped. A filter that does not fit in the cache is therefore
/// loaded only once such reads have cost as much as loading it. This keeps a small cache from reloading filters on every lookup.</para>
/// <para>The digests only save reads. They are loaded once, when the table is checked, and only into free space.</para>
/// </remarks>
internal sealed class TableParts(IFileSystem files, string path, TableInfo info, TableCache cache)
{
    /// <summary>Reading a data block costs about as much as loading this many bytes of a filter.</summary>
    private const int FilterBytesPerRead = 1 << 10;

    /// <summary>Held during loads, so that concurrent readers load each part once. Guards all writes to the volatile fields.</summary>
    private readonly Lock _loading = new();

    private volatile OpenFile? _file;
    private volatile TableIndex? _index;
    private volatile TableFilter? _filter;
    private volatile TableDigests? _digests;
    private volatile StrongBox<TableFooter>? _footer;
    private volatile StrongBox<TableProperties>? _properties;
    private volatile CorruptionException? _damage;

    /// <summary>A reference that keeps the file open even if it is evicted.</summary>
    private volatile OpenFile? _keptFile;

    private bool _isChecked;

    /// <summary>The block reads that found no row since the filter was evicted. Approximate, because it is not synchronized.</summary>
    private int _fruitlessReads;

    public string Path => path;

    /// <summary>The error that makes the whole table unreadable, once a load has encountered it.</summary>
    public CorruptionException? Damage => _damage;

    /// <summary>Null until the table has been checked, or its properties have been read.</summary>
    public TableProperties? LoadedProperties => _properties?.Value;

    /// <summary>False until the footer has been read.</summary>
    public bool IsFilterWorthLoading =>
        !HasFilter
        && _footer?.Value.Filter.Length is > 0 and var bytes
        && ((long)_fruitlessReads * FilterBytesPerRead >= bytes || cache.Shared.Metadata.HasRoomFor(bytes));

    private bool HasFilter => _filter is { IsEvicted: false };

    public OpenFile? TryUseFile() =>
        _file is { } file && file.TryUse() ? file
        : _keptFile is { } kept && kept.TryAcquire() ? kept
        : null;

    public TableIndex? TryUseIndex() => _index is { } index && index.TryUse() ? index : null;

    public TableFilter? TryUseFilter() => _filter is { } filter && filter.TryUse() ? filter : null;

    public TableDigests? TryUseDigests() => _digests is { } digests && digests.TryUse() ? digests : null;

    public OpenFile UseFile() => TryUseFile() ?? Load(static parts => parts.LoadFile(mayEvict: true));

    public TableIndex UseIndex() =>
        (_damage is null ? TryUseIndex() : null) ?? Load(static parts =>
        {
            if (parts.TryUseIndex() is { } loaded)
                return loaded;
            using var file = parts.LoadFile(mayEvict: true);
            return parts.LoadIndex(file.File, mayEvict: true);
        });

    /// <summary>Returns null if the table has no filter.</summary>
    public TableFilter? UseFilter() => TryUseFilter() ?? Load(static parts =>
    {
        if (parts.TryUseFilter() is { } loaded)
            return loaded;
        using var file = parts.LoadFile(mayEvict: true);
        return parts.ReadFilter(file.File, mayEvict: false);
    });

    public void NoteFruitlessRead()
    {
        if (!HasFilter && _fruitlessReads < int.MaxValue)
            _fruitlessReads++;
    }

    public void LoadFilterIfWorthwhile()
    {
        if (!IsFilterWorthLoading)
            return;

        Load(static parts =>
        {
            using var file = parts.LoadFile(mayEvict: true);
            return parts.LoadFilter(file.File, mayEvict: true);
        });
    }

    /// <summary>Returns the default value if the properties are unreadable. After an I/O error, the next call tries again.</summary>
    public TableProperties ReadProperties()
    {
        try
        {
            return _properties?.Value ?? (_damage is not null ? default : Load(static parts =>
            {
                using var file = parts.LoadFile(mayEvict: false);
                return parts.LoadProperties(file.File);
            }));
        }
        catch (Exception error) when (error is IOException or StorageException)
        {
            // Properties only guide compaction. A read of the table's rows reports the error.
            return default;
        }
    }

    /// <summary>Verifies all parts, once. Corruption is stored in <see cref="Damage"/>; other errors are thrown.</summary>
    /// <param name="mayEvict">Whether to cache the parts even if that evicts others.</param>
    public void Check(bool mayEvict)
    {
        try
        {
            Load(parts =>
            {
                if (parts._isChecked)
                    return true;

                using var file = parts.LoadFile(mayEvict);
                parts.LoadProperties(file.File);
                (parts.TryUseIndex() ?? parts.LoadIndex(file.File, mayEvict)).Dispose();
                parts.LoadFilter(file.File, mayEvict);
                parts.LoadDigests(file.File);
                return parts._isChecked = true;
            });
        }
        catch (CorruptionException)
        {
            // Load has stored it.
        }
    }

    /// <summary>Keeps the file open from now on, so that the table stays readable if the file is deleted.</summary>
    public void KeepOpen()
    {
        try
        {
            Load(static parts => parts._keptFile ??= parts.LoadFile(mayEvict: false));
        }
        catch (Exception error) when (error is IOException or StorageException)
        {
            // A later read retries, and reports the error.
        }
    }

    /// <summary>Frees all parts. Called once, when the table has no references left.</summary>
    public void Evict()
    {
        cache.Shared.Files.Remove(_file);
        cache.Shared.Metadata.Remove(_index);
        cache.Shared.Metadata.Remove(_filter);
        cache.Shared.Metadata.Remove(_digests);
        cache.Shared.Rebalance();
        _keptFile?.Dispose();
    }

    /// <summary>Runs a load under the lock, and remembers any corruption. The other <c>Load</c> methods must run inside it.</summary>
    private T Load<T>(Func<TableParts, T> load)
    {
        lock (_loading)
        {
            try
            {
                if (_damage is null)
                    return load(this);
            }
            catch (FileNotFoundException)
            {
                _damage = WithRange(new CorruptionException(path, 0, "the table is missing"));
            }
            catch (CorruptionException damage)
            {
                _damage = WithRange(damage);
            }

            // Each caller gets its own exception, because throwing modifies it.
            throw WithRange(new CorruptionException(_damage.File, _damage.Offset, _damage.What));
        }

        CorruptionException WithRange(CorruptionException damage) => damage.WithRange(info.SmallestKey, info.EndKey);
    }

    private OpenFile LoadFile(bool mayEvict)
    {
        if (TryUseFile() is { } open)
            return open;

        var file = new OpenFile(files.OpenRead(path), cache);
        if (file.File.Length is var length && length != info.FileBytes)
        {
            file.Dispose();
            throw new CorruptionException(path, 0, $"the file has {length} bytes instead of {info.FileBytes}");
        }

        if (mayEvict || cache.Shared.Files.HasRoomFor(file.Cost))
            cache.Shared.Files.Add(_file = file);
        return file;
    }

    private TableFooter LoadFooter(IReadableFile file) => (_footer ??= new(TableFooter.Read(file, path))).Value;

    private TableProperties LoadProperties(IReadableFile file)
    {
        var buffer = default(BlockBuffer);
        try
        {
            return (_properties ??= new(TableProperties.Parse(buffer.Read(file, path, LoadFooter(file).Properties)))).Value;
        }
        finally
        {
            buffer.Return();
        }
    }

    private void LoadDigests(IReadableFile file)
    {
        if (_properties is { Value.Digests: 0 })
            return;

        var buffer = default(BlockBuffer);
        try
        {
            // The digests are part of the properties block, so one read provides both.
            var block = buffer.Read(file, path, LoadFooter(file).Properties);
            if ((_properties ??= new(TableProperties.Parse(block))).Value.Digests == 0)
                return;

            using var digests = new TableDigests(DigestSet.In(block), cache);
            if (!cache.Shared.Metadata.TryAddOptional(digests))
                return;

            _digests = digests;
            cache.Shared.Rebalance();
        }
        finally
        {
            buffer.Return();
        }
    }

    private TableIndex LoadIndex(IReadableFile file, bool mayEvict)
    {
        var buffer = default(BlockBuffer);
        try
        {
            var index = TableIndex.Parse(buffer.Read(file, path, LoadFooter(file).Index), info.FileBytes, cache);
            if (TryCache(index, mayEvict))
                _index = index;
            return index;
        }
        finally
        {
            buffer.Return();
        }
    }

    /// <summary>Returns false if the table has no filter.</summary>
    private bool LoadFilter(IReadableFile file, bool mayEvict)
    {
        if (HasFilter)
            return true;

        using var filter = ReadFilter(file, mayEvict);
        return filter is not null;
    }

    private TableFilter? ReadFilter(IReadableFile file, bool mayEvict)
    {
        var handle = LoadFooter(file).Filter;
        if (handle.Length == 0)
            return null;

        var buffer = default(BlockBuffer);
        try
        {
            var filter = new TableFilter(BloomFilter.In(buffer.Read(file, path, handle)).Span, cache);
            if (TryCache(filter, mayEvict))
                _filter = filter;
            _fruitlessReads = 0;
            return filter;
        }
        finally
        {
            buffer.Return();
        }
    }

    private bool TryCache(MetadataEntry entry, bool mayEvict)
    {
        if (!mayEvict && !cache.Shared.Metadata.HasRoomFor(entry.Cost))
            return false;

        cache.Shared.Metadata.Add(entry);
        cache.Shared.Rebalance();
        return true;
    }
}
