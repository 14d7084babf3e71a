using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds pages in the node's cache and in a transaction, and collects the requests for all others. Not thread-safe.</summary>
/// <param name="engine">The node's transactions.</param>
/// <param name="view">The running transaction, if any.</param>
internal sealed class PageFinder(TransactionEngine engine, TransactionView? view = null) : IPageSource
{
    private const int LoadPagesLimit = 64;
    private const int LoadBytesLimit = 4 * 1024 * 1024;
    private const int LoadMilliseconds = 100;

    private HashSet<ReadOnlyMemory<byte>>? _requested;
    private Dictionary<ReadOnlyMemory<byte>, StoredValue?>? _loaded;
    private int _loadedBytes;

    /// <summary>The work of the current call.</summary>
    private long _work;

    /// <summary>True if the current call has done too much work for an event loop.</summary>
    private bool _isOutgrown;

    /// <inheritdoc cref="TreePolicy.DefersFlush"/>
    public bool DefersFlush { get; init; }

    /// <summary>Without a transaction, the key whose calls are running; empty for none.</summary>
    public ReadOnlyMemory<byte> OnlyKey { get; init; }

    public TreePolicy Policy => new(engine.Environment.Collections.PageBytes)
    {
        Partitions = engine.Environment.Cluster.Ring?.Document.Partitions.Length ?? 0,
        DefersFlush = DefersFlush,
    };

    /// <summary>True if an operation lacked a page, or needs a large transaction. Its result is then invalid.</summary>
    public bool HasRequests => _requested is not null || _isOutgrown;

    public Guid NewId() => engine.Environment.NewId();

    public TreePage? Find(byte[] key, ulong checksum) => Verified(view?.FindPage(key), checksum)
        ?? Verified(_loaded?.GetValueOrDefault(key), checksum)
        ?? (engine.Pages.Find(key) is { } cached && cached.Checksum == checksum ? cached : null);

    public void Request(byte[] key) => (_requested ??= new(KeyComparer.Instance)).Add(key);

    public bool TryWaitForRequests()
    {
        if (view is not { IsLarge: true, Failure: null }) return false;
        SubmitRequests();
        view.WaitForRequestedPages();
        return view.Failure is null;
    }

    public bool TryCharge(long work)
    {
        if (view is { IsLarge: true }) return view.Failure is null;
        _work += work;
        if (_work <= engine.Environment.Sizes.OrdinaryWork || !MayGrow()) return true;
        _isOutgrown = true;
        view?.Outgrow();
        return false;
    }

    public ReadOnlyMemory<byte> Spill(ReadOnlyMemory<byte> page) => view?.Spill(page) ?? page;

    /// <summary>Gives the next call of a batch the whole limit on work.</summary>
    public void ResetWork() => _work = 0;

    /// <summary>Opens the collection that a stored value heads; null for any other value. Only a writer must pass its key.</summary>
    public StoredCollection? Open(StoredValue? value, ReadOnlySpan<byte> key = default) =>
        CollectionTypes.Of(value?.ContentType, CollectionForm.Head) is { } type
            ? Open(type, CollectionHead.Decode(value!.Bytes), key)
            : null;

    public StoredCollection Open(CollectionType type, CollectionHead head, ReadOnlySpan<byte> key) =>
        new(type, head, this, key) { ElementBytesLimit = engine.Environment.Cluster.ValueBytesLimit };

    /// <summary>Makes the transaction load the requested pages and run again. Returns false if there are none.</summary>
    public bool SubmitRequests()
    {
        if (_requested is null) return false;
        foreach (var key in _requested) view!.RequestPage(key);
        _requested = null;
        return true;
    }

    /// <summary>Briefly blocks a script's thread to load the requested pages, which saves running its whole batch again.</summary>
    public bool TryLoadRequests()
    {
        if (_isOutgrown || _requested is not { Count: <= LoadPagesLimit } keys || _loadedBytes > LoadBytesLimit) return false;
        // A page that does not match after it was loaded means that the head has changed.
        if (keys.Overlaps((_loaded ??= new(KeyComparer.Instance)).Keys)) return false;
        var (wanted, loading) = (keys.ToArray(), new TaskCompletionSource<KeyRead?[]>());
        engine.Environment.Cluster.Loop.Post(_ => engine.Environment.Detach(LoadAsync(wanted, loading)), this);
        if (!loading.Task.Wait(LoadMilliseconds) || loading.Task.Result.Contains(null)) return false;
        foreach (var (key, read) in wanted.Zip(loading.Task.Result))
        {
            engine.Pages.Update(key, _loaded[key] = read!.Value);
            _loadedBytes += read.Value?.Bytes.Length ?? 0;
        }

        _requested = null;
        return true;
    }

    private static TreePage? Verified(StoredValue? value, ulong checksum) =>
        value is not null && new TreePage(value.Bytes) is var page && page.Checksum == checksum ? page : null;

    private bool MayGrow() =>
        view is not null || (!OnlyKey.IsEmpty && engine.Environment.Cluster.Ring?.Conflicts.AllowsTransactions(OnlyKey.Span) == true);

    private async Task LoadAsync(ReadOnlyMemory<byte>[] keys, TaskCompletionSource<KeyRead?[]> result)
    {
        var deadline = engine.Environment.Now + LoadMilliseconds;
        result.SetResult(await Task.WhenAll(keys.Select(key => engine.Steps.ReadAsync(key, deadline).AsTask())).ConfigureAwait(false));
    }
}
