namespace AkkaKv.Benchmarks;

/// <summary>A cluster in which the fault suite can hang, kill and restart one server.</summary>
internal interface IFaultTarget
{
    /// <summary>The servers that are running now.</summary>
    IEnumerable<ServerProcess> Running { get; }

    /// <summary>Returns the server to fail: the leader, if the system has one.</summary>
    Task<ServerProcess> ChooseVictimAsync(CancellationToken stop);

    /// <summary>Stops a server if it still runs, and starts it again with the same data directory and ports.</summary>
    Task RestartAsync(ServerProcess server);

    /// <summary>Waits until every server has caught up and serves requests.</summary>
    Task WaitUntilHealthyAsync(CancellationToken stop);
}
