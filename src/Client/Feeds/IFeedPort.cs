namespace AkkaKv.Protocol;

/// <summary>The services of a consumer that use the thread pool or random numbers, and that the simulation therefore replaces.</summary>
internal interface IFeedPort
{
    /// <summary>The source of IDs and jitter.</summary>
    Random Random { get; }

    /// <summary>Replaces the value of a strong key atomically. The function may run several times, and gets null for no value.</summary>
    Task UpdateAsync(string key, Func<byte[]?, byte[]> update, CancellationToken cancellationToken);

    /// <summary>Returns null if another worker holds the lock.</summary>
    Task<IRangeLock?> TryLockAsync(string key, TimeSpan duration, CancellationToken cancellationToken);
}

/// <summary>The lock of a range, which is renewed until it is disposed. Its members are those of <see cref="AkkaKvLease"/>.</summary>
internal interface IRangeLock : IAsyncDisposable
{
    long FencingToken { get; }

    CancellationToken Lost { get; }

    bool IsHeld { get; }
}
