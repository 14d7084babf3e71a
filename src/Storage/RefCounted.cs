namespace AkkaKv.Storage;

/// <summary>
/// An object that readers use without a lock, even after its owner has replaced it. The creator holds the first reference. The last release
/// frees unmanaged resources: native memory and open files.
/// </summary>
/// <remarks>
/// <see cref="TryAcquire"/> fails once the count has reached zero, so a reader can safely race with the last release. The garbage collector
/// keeps the object itself alive, and the reader retries with the replacement.
/// </remarks>
internal abstract class RefCounted
{
    private int _references = 1;

    public bool TryAcquire()
    {
        var seen = Volatile.Read(ref _references);
        while (seen > 0)
        {
            var before = Interlocked.CompareExchange(ref _references, seen + 1, seen);
            if (before == seen)
                return true;
            seen = before;
        }

        return false;
    }

    /// <summary>Throws if the count is zero, so use it only while another reference is known to be held.</summary>
    public void Acquire() => ObjectDisposedException.ThrowIf(!TryAcquire(), this);

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0)
            OnUnused();
    }

    /// <summary>Called once, on the thread that releases last, possibly the finalizer thread. Must not throw.</summary>
    protected abstract void OnUnused();
}
