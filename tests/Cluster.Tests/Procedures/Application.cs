namespace AkkaKv.Cluster.Tests;

/// <summary>
/// A program that uses one feature through its public API. It has one or more items, such as actors or keys, and each step advances every
/// item by one. The number of steps that an item contains therefore shows whether writes were lost or repeated.
/// </summary>
internal abstract class Application
{
    /// <summary>The prefix of all its keys.</summary>
    public abstract string Prefix { get; }

    /// <summary>The prefix that needs a strong rule; null for none.</summary>
    public virtual string? StrongPrefix => Prefix;

    protected InProcessCluster Cluster { get; private set; } = null!;

    protected IAkkaKvClient Client { get; private set; } = null!;

    /// <summary>Starts with new connections and no cached state, as a new process would.</summary>
    public Task StartAsync(InProcessCluster cluster)
    {
        Cluster = cluster;
        Client = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.Address], Timeout = TimeSpan.FromSeconds(30) });
        return OnStartAsync();
    }

    public async Task StopAsync()
    {
        await using (Client) await OnStopAsync();
    }

    /// <summary>Asserts that the data is consistent, and returns the steps in each item. The next write continues from there.</summary>
    public abstract Task<Dictionary<string, long>> ReadAsync();

    /// <summary>Performs one step.</summary>
    public abstract Task WriteAsync();

    /// <summary>Asserts the guarantees that depend on what the procedure did. Must leave the number of steps unchanged.</summary>
    public virtual Task CheckAsync(ProcedureEffect effect) => Task.CompletedTask;

    /// <summary>Repairs the data after a procedure that does not promise to keep transactions atomic.</summary>
    public virtual Task ReconcileAsync(IAkkaKvClient client) => Task.CompletedTask;

    protected virtual Task OnStartAsync() => Task.CompletedTask;

    protected virtual Task OnStopAsync() => Task.CompletedTask;
}
