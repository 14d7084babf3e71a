using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.InteropServices;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Returns unused memory to the OS when the <see cref="CollectionPolicy"/> asks for it. It affects the whole process.</summary>
/// <remarks>The guard has its own thread, because the thread pool is slowest to respond when the node is overloaded.</remarks>
internal sealed partial class ResidentMemoryGuard : IDisposable
{
    /// <summary>A blocking collection of more small objects than this could delay heartbeats. Large arrays add little to a pause.</summary>
    private const long BlockingLimitBytes = 128 << 20;

    /// <summary>The shortest sampling interval of a process that allocates less than <see cref="IdleBytes"/> in a second.</summary>
    private const int IdleMilliseconds = 100;
    private const long IdleBytes = 1 << 20;

    /// <summary>The server collector reports a maximum that it rarely uses.</summary>
    private const long YoungLimitBytes = 64 << 20;

    private readonly CollectionPolicy _policy;
    private readonly StorageCache _cache;
    private readonly Counter<long> _collections;
    private readonly ManualResetEventSlim _stopped = new(initialState: false, spinCount: 0);
    private readonly Thread _thread;
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private bool _canTrim = OperatingSystem.IsLinux();
    private bool _isCacheShrunk;
    private (long AllocatedBytes, TimeSpan At) _activity;

    public ResidentMemoryGuard(long limitBytes, StorageCache cache, Counter<long> collections)
    {
        _policy = new CollectionPolicy(limitBytes, ReadYoungBytes());
        _cache = cache;
        _collections = collections;
        _thread = new Thread(Run) { Name = "akkakv-memory", IsBackground = true };
        _thread.Start();
    }

    private TimeSpan Now => Stopwatch.GetElapsedTime(_startedAt);

    public void Dispose()
    {
        _stopped.Set();
        _thread.Join();
        _stopped.Dispose();
    }

    private static long ReadYoungBytes() =>
        GC.GetConfigurationVariables().GetValueOrDefault("GCGen0MaxBudget") is long bytes and > 0
            ? Math.Min(bytes, YoungLimitBytes)
            : YoungLimitBytes;

    private void Run()
    {
        var interval = 0;
        while (!_stopped.Wait(interval))
        {
            var residentBytes = Environment.WorkingSet;
            if (_policy.IsDue(residentBytes)) residentBytes = Collect();
            else if (_policy.TryRelieve(residentBytes, Now)) Relieve();
            if (_isCacheShrunk && _policy.IsCalm(Now)) RegrowCache();
            interval = _policy.IntervalMilliseconds(residentBytes);
            if (IsIdle()) interval = Math.Max(interval, IdleMilliseconds);
        }
    }

    private bool IsIdle()
    {
        // The samples themselves allocate.
        var allocatedBytes = GC.GetTotalAllocatedBytes() - GC.GetAllocatedBytesForCurrentThread();
        if (allocatedBytes - _activity.AllocatedBytes >= IdleBytes) _activity = (allocatedBytes, Now);
        return Now - _activity.At > TimeSpan.FromSeconds(1);
    }

    /// <summary>Returns the resident memory after the collection.</summary>
    private long Collect()
    {
        var oldest = GC.GetGCMemoryInfo().GenerationInfo[GC.MaxGeneration];
        if (oldest.SizeAfterBytes - oldest.FragmentationAfterBytes <= BlockingLimitBytes)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        else
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

        TrimNativeHeap();
        _collections.Add(1);
        var excessBytes = _policy.Collected(Environment.WorkingSet, Now);
        if (excessBytes > 0) ShrinkCache(excessBytes);
        return Environment.WorkingSet;
    }

    private void Relieve()
    {
        ShrinkCache(CollectionPolicy.ReliefBytes);
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        TrimNativeHeap();
    }

    private void ShrinkCache(long bytes)
    {
        _cache.Shrink(bytes);
        _isCacheShrunk = true;
    }

    private void RegrowCache()
    {
        _cache.Regrow();
        _isCacheShrunk = false;
    }

    /// <summary>glibc keeps freed memory for reuse. Other C libraries lack the function, and return memory themselves.</summary>
    private void TrimNativeHeap()
    {
        try
        {
            if (_canTrim) _ = MallocTrim(0);
        }
        catch (Exception e) when (e is EntryPointNotFoundException or DllNotFoundException)
        {
            _canTrim = false;
        }
    }

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int MallocTrim(nuint padding);
}
