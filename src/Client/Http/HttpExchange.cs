namespace AkkaKv.Protocol;

/// <summary>An HTTP request of the client that runs on the thread pool, unless it is moved to a thread of its own.</summary>
/// <param name="send">Sends the request and reports its result. The argument is true for blocking I/O.</param>
/// <param name="isRepeatable">True if the request can be moved even after the pool has started it.</param>
internal sealed class HttpExchange(Func<bool, Task> send, bool isRepeatable)
{
    private int _isTaken;

    public bool CanMove => Volatile.Read(ref _isTaken) == 0;

    public void StartOnPool() => _ = Task.Run(async () =>
    {
        var maySend = isRepeatable ? CanMove : TryTake();
        if (maySend) await send(false).ConfigureAwait(false);
        Volatile.Write(ref _isTaken, 1);
    });

    public void StartOnOwnThread()
    {
        if (TryTake()) new Thread(() => _ = send(true)) { Name = "akkakv-http", IsBackground = true }.UnsafeStart();
    }

    private bool TryTake() => Interlocked.Exchange(ref _isTaken, 1) == 0;
}
