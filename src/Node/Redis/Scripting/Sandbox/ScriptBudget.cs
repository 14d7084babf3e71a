namespace AkkaKv.Node;

/// <summary>
/// The time and memory that one run of a script may use. Memory is measured as the bytes that the thread allocates, including garbage, so
/// it needs no help from the interpreter. A script that exceeds its budget is stopped: it gets an error that <c>pcall</c> cannot catch.
/// </summary>
/// <remarks>
/// The VM calls <see cref="Check"/> every few instructions. A library function must call <see cref="Reserve"/> before an allocation whose
/// size the script chooses, and <see cref="Step"/> in every loop whose length the script chooses.
/// </remarks>
internal sealed class ScriptBudget(ScriptSettings settings, TimeProvider time, MemoryAccount? memory = null)
{
    private const int StepsPerCheck = 4096;
    private const int ChargeStepBytes = 1 << 20;
    private const int HugeStringLength = 2 << 20;

    private readonly long _startedAt = time.GetTimestamp();
    private long _allocationBase = GC.GetAllocatedBytesForCurrentThread();
    private long _steps;
    private long _chargedBytes;
    private volatile bool _isKilled;

    /// <summary>Raised before the script creates its first huge string.</summary>
    public event Action? CreatingHugeString;

    public ScriptSettings Settings => settings;

    /// <summary>True if a single instruction can be slow, because the VM converts strings to numbers without a check.</summary>
    public bool HasHugeString { get; private set; }

    /// <summary>The error for the client; null unless the script has been stopped.</summary>
    public string? StopReason { get; private set; }

    public TimeSpan Elapsed => time.GetElapsedTime(_startedAt);

    public long AllocatedBytes => GC.GetAllocatedBytesForCurrentThread() - _allocationBase;

    /// <summary>Stops the script at its next check. Thread-safe.</summary>
    public void Kill() => _isKilled = true;

    /// <summary>Counts units of work, each of about one character or table item.</summary>
    public void Step(long units = 1)
    {
        if ((_steps += units) >= StepsPerCheck) Check();
    }

    /// <summary>Stops the script unless it may allocate this many more bytes.</summary>
    public void Reserve(long bytes)
    {
        if (bytes < StepsPerCheck) Step(bytes + 1);
        else Check(bytes);
    }

    public void ReserveString(long length)
    {
        Reserve(length * sizeof(char));
        if (length < HugeStringLength || HasHugeString) return;
        HasHugeString = true;
        CreatingHugeString?.Invoke();
    }

    /// <summary>Takes the bytes allocated since an earlier reading of <see cref="AllocatedBytes"/> out of the count.</summary>
    public void RefundSince(long reading) => _allocationBase += AllocatedBytes - reading;

    public void Check(long moreBytes = 0)
    {
        _steps = 0;
        if (_isKilled) throw Stop("ERR Script killed by user with SCRIPT KILL...");
        if (Elapsed > settings.TimeLimit)
        {
            throw Stop($"ERR Script exceeded the time limit of {settings.TimeLimit.TotalMilliseconds} ms "
                + "(akkakv.redis.scripts.time-limit) and changed nothing.");
        }
        if (AllocatedBytes + moreBytes > settings.MemoryLimitBytes)
        {
            throw Stop($"ERR Script exceeded the memory limit of {settings.MemoryLimitBytes} bytes "
                + "(akkakv.redis.scripts.memory-limit) and changed nothing.");
        }

        // The node's account never stops a script, but makes large requests wait for it.
        var uncharged = AllocatedBytes + moreBytes - _chargedBytes;
        if (uncharged < ChargeStepBytes) return;
        memory?.Take(uncharged);
        _chargedBytes += uncharged;
    }

    /// <summary>Returns the memory of a run that has ended to the node's account.</summary>
    public void Release()
    {
        memory?.Return(_chargedBytes);
        _chargedBytes = 0;
    }

    /// <summary>Marks the script as stopped, and returns the error that the caller must throw.</summary>
    public LuaError Stop(string reason) => new(StopReason ??= reason, line: 0);
}
