namespace AkkaKv.Node;

/// <summary>Estimates the live memory of one run of a script, and charges it to the node's account.</summary>
/// <remarks>
/// <para>The estimate grows with every byte that the thread allocates. When it has doubled or has passed the limit, it is corrected by
/// measuring the values that the script can still reach. The cost of measuring is therefore proportional to the allocations.</para>
/// <para>A measurement cannot see the temporary values of a library function, such as a partly decoded document. Everything that the
/// current function and its callbacks have allocated therefore counts as live.</para>
/// </remarks>
/// <param name="limitBytes">The limit for live memory. Between measurements, the script can exceed it by an eighth.</param>
/// <param name="account">Never stops a script, but makes large requests wait for it.</param>
internal sealed class ScriptMemory(long limitBytes, MemoryAccount? account)
{
    private const int FirstMeasurementBytes = 16 << 20;
    private const int ChargeStepBytes = 1 << 20;

    private long _limitBytes = limitBytes;
    private long _measureAtBytes = Math.Min(limitBytes, FirstMeasurementBytes);
    private long _allocationBase = GC.GetAllocatedBytesForCurrentThread();
    private long _garbageBytes;
    private long _permanentBytes;
    private long _chargedBytes;

    /// <summary>The value of <see cref="AllocatedBytes"/> at the first check within the current library function.</summary>
    private long? _functionStart;

    /// <summary>Measures the reachable values. If it is null, garbage counts as live.</summary>
    public Func<long>? MeasureReachable { get; set; }

    /// <summary>The number of library functions that hold temporary values while they call Lua code.</summary>
    public int CallbackDepth { get; set; }

    /// <summary>The total, including garbage.</summary>
    public long AllocatedBytes => GC.GetAllocatedBytesForCurrentThread() - _allocationBase;

    /// <summary>Marks the start of a library function, at which the temporary values of the previous one are garbage.</summary>
    public void BeginFunction()
    {
        if (CallbackDepth == 0) _functionStart = null;
    }

    public void RaiseLimit(long bytes) => _limitBytes += bytes;

    /// <summary>Takes the bytes allocated since an earlier reading of <see cref="AllocatedBytes"/> out of the count.</summary>
    public void RefundSince(long reading) => _allocationBase += AllocatedBytes - reading;

    /// <summary>Counts the bytes allocated since an earlier reading as live until the run ends.</summary>
    public void KeepSince(long reading) => _permanentBytes += AllocatedBytes - reading;

    /// <summary>Returns false unless the script may allocate this many more bytes.</summary>
    public bool TryReserve(long bytes)
    {
        var allocated = AllocatedBytes;
        _functionStart ??= allocated;
        var needed = allocated - _garbageBytes + bytes;
        if (needed > _measureAtBytes)
        {
            FindGarbage(allocated, temporaryBytes: allocated - _functionStart.Value);
            needed = allocated - _garbageBytes + bytes;
            if (needed > _limitBytes) return false;
            _measureAtBytes = NextMeasurementAfter(needed);
        }

        if (Math.Abs(needed - _chargedBytes) >= ChargeStepBytes) Charge(needed);
        return true;
    }

    /// <summary>Returns the memory of a run that has ended to the node's account.</summary>
    public void Release() => Charge(0);

    private void FindGarbage(long allocated, long temporaryBytes)
    {
        if (MeasureReachable is null) return;
        var live = MeasureReachable() + temporaryBytes + _permanentBytes;
        _garbageBytes = Math.Max(_garbageBytes, allocated - live);
        RefundSince(allocated);
    }

    private long NextMeasurementAfter(long liveBytes)
    {
        var doubled = Math.Max(2 * liveBytes, FirstMeasurementBytes);
        var atLimit = Math.Max(_limitBytes, liveBytes + (_limitBytes / 8));
        return Math.Min(doubled, atLimit);
    }

    private void Charge(long totalBytes)
    {
        account?.Take(totalBytes - _chargedBytes);
        _chargedBytes = totalBytes;
    }
}
