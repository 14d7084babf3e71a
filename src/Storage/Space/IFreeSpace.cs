namespace AkkaKv.Storage;

/// <summary>Tells a store how much of its disk it may use. Called on several threads, and must not throw.</summary>
public interface IFreeSpace
{
    /// <summary>True while the application is short of space. The store then reclaims even a little garbage. Must not block.</summary>
    bool IsLow { get; }

    /// <summary>
    /// Returns the bytes that a compaction may write without taking the space that flushes need. Called after each flush, and before and
    /// during each compaction.
    /// </summary>
    long Measure();
}
