namespace AkkaKv.Protocol;

/// <summary>A first-in, first-out semaphore. Thread-safe. The caller bounds the number of waiters.</summary>
/// <remarks>Unlike <see cref="SemaphoreSlim"/>, it resumes a waiter on the releasing thread, so it needs no free pool thread.</remarks>
internal sealed class SlotQueue(int slots)
{
    private readonly Queue<TaskCompletionSource> _waiters = new();
    private int _free = slots;

    public Task EnterAsync()
    {
        lock (_waiters)
        {
            if (_free > 0)
            {
                _free--;
                return Task.CompletedTask;
            }

            var waiter = new TaskCompletionSource();
            _waiters.Enqueue(waiter);
            return waiter.Task;
        }
    }

    public void Leave()
    {
        TaskCompletionSource? next;
        lock (_waiters)
        {
            if (!_waiters.TryDequeue(out next)) _free++;
        }

        next?.SetResult();
    }
}
