namespace AkkaKv.Testing;

public enum IoOperation
{
    Create,
    Reuse,
    OpenRead,
    FileExists,
    HasOneName,
    ListFiles,
    CreateDirectory,
    Rename,
    Delete,
    Link,
    SyncDirectory,
    Lock,
    Append,
    Allocate,
    Truncate,
    Sync,
    Read,
}

/// <summary>One call to a <see cref="FaultInjectionFileSystem"/>, counted from 1.</summary>
public readonly record struct IoCall(int Number, IoOperation Operation, string Path);

public enum IoFault
{
    None,

    /// <summary>The call throws. An append may have written a prefix, and an fsync may have permanently lost its data.</summary>
    Fail,

    /// <summary>The call throws and has no effect, as on Windows when another program keeps the file open.</summary>
    InUse,

    /// <summary>The call claims success and has no effect: a canary that must be caught.</summary>
    Lie,

    /// <summary>Power is lost: the call may or may not take effect, and no later call does.</summary>
    Crash,
}

/// <summary>Thrown by every call to a file system that has crashed.</summary>
public sealed class SimulatedCrashException() : IOException("The simulated machine has lost its power.");
