using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>Until it is disposed, keeps the calling thread from preempting others when it wakes: <c>SCHED_BATCH</c> on Linux.</summary>
/// <remarks>
/// The thread keeps its share of the CPU. With a higher nice value, it could starve while a lock or the garbage collector waits for it,
/// and only a privileged process could lower the value again.
/// </remarks>
internal readonly partial struct BatchScheduling : IDisposable
{
    private const int NormalPolicy = 0;
    private const int BatchPolicy = 3;

    private readonly bool _hasChanged;

    private BatchScheduling(bool hasChanged) => _hasChanged = hasChanged;

    /// <summary>Leaves a policy that the operator has chosen unchanged.</summary>
    public static BatchScheduling BeginIf(bool isWanted) => new(
        isWanted
        && OperatingSystem.IsLinux()
        && GetPolicy(CurrentThread(), out var policy, out _) == 0
        && policy == NormalPolicy
        && TrySetPolicy(BatchPolicy));

    public void Dispose()
    {
        if (_hasChanged)
            TrySetPolicy(NormalPolicy);
    }

    private static bool TrySetPolicy(int policy) => SetPolicy(CurrentThread(), policy, priority: 0) == 0;

    [LibraryImport("libc", EntryPoint = "pthread_self")]
    private static partial nint CurrentThread();

    [LibraryImport("libc", EntryPoint = "pthread_getschedparam")]
    private static partial int GetPolicy(nint thread, out int policy, out int priority);

    [LibraryImport("libc", EntryPoint = "pthread_setschedparam")]
    private static partial int SetPolicy(nint thread, int policy, in int priority);
}
