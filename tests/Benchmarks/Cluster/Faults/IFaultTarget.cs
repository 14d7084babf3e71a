namespace AkkaKv.Benchmarks;

/// <summary>A cluster in which the fault suite can hang, kill and restart one server.</summary>
internal interface IFaultTarget
{
    /// <summary>Returns the server to fail: the leader, if the system has one.</summary>
    Task<ServerProcess> ChooseVictimAsync(CancellationToken stop);

    /// <summary>Starts a killed server again, with the same data directory and ports.</summary>
    Task RestartAsync(ServerProcess killed);

    /// <summary>Waits until every server has caught up and serves requests.</summary>
    Task WaitUntilHealthyAsync(CancellationToken stop);
}
