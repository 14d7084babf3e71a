namespace AkkaKv.Node;

internal static class SharedTask
{
    /// <summary>
    /// Awaits a task that others also await. A task resumes only its first awaiter on the thread that completes it, and would move the
    /// others off the event loop.
    /// </summary>
    public static Task<T> JoinAsync<T>(Task<T> task) => task.ContinueWith(
        static done => done.GetAwaiter().GetResult(), default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}
