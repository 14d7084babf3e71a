using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Benchmarks;

/// <summary>One product's server processes and their combined resource usage.</summary>
internal abstract class ServerGroup : IAsyncDisposable
{
    public static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(90);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private volatile ImmutableList<ServerProcess> _processes = [];

    public double CpuSeconds => _processes.Sum(process => process.CpuSeconds);

    public long MemoryBytes => _processes.Sum(process => process.MemoryBytes);

    public long LargestPeakMemoryBytes => _processes.Max(process => process.PeakMemoryBytes);

    public long ReadBytes => _processes.Sum(process => process.ReadBytes);

    public long WrittenBytes => _processes.Sum(process => process.WrittenBytes);

    public bool IsAlive => !_processes.Any(process => process.HasExited);

    /// <exception cref="InvalidOperationException">A process exited unexpectedly. The message includes its last output.</exception>
    public void CheckAlive()
    {
        if (_processes.FirstOrDefault(process => process.HasExited) is { } ended)
            throw new InvalidOperationException($"A server exited unexpectedly. {ended.Tail()}");
    }

    /// <summary>The servers' managed allocations so far, or null if they are not available.</summary>
    public virtual Task<long?> AllocatedBytesAsync(CancellationToken stop) => Task.FromResult<long?>(null);

    /// <summary>The servers' own diagnostics after the workloads, or empty.</summary>
    public virtual Task<string> DescribeAsync(CancellationToken stop) => Task.FromResult("");

    public async ValueTask DisposeAsync() => await Task.WhenAll(_processes.Select(process => process.DisposeAsync().AsTask()));

    protected void Add(ServerProcess process) => _processes = _processes.Add(process);

    protected void Remove(ServerProcess process) => _processes = _processes.Remove(process);

    /// <summary>Stops one process. Do not call this during a measurement.</summary>
    protected ValueTask StopAsync(ServerProcess process)
    {
        Remove(process);
        return process.DisposeAsync();
    }

    /// <summary>Starts the group's processes. If one fails, those already started are stopped.</summary>
    protected static async Task<ServerGroup> StartedAsync(ServerGroup group, Func<Task> startAsync)
    {
        try
        {
            await startAsync();
            return group;
        }
        catch
        {
            await group.DisposeAsync();
            throw;
        }
    }

    /// <summary>Polls until a condition holds.</summary>
    protected async Task WaitAsync(Func<Task<bool>> isReadyAsync, string what, CancellationToken stop)
    {
        var started = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(PollInterval);
        while (!await isReadyAsync())
        {
            CheckAlive();
            if (Stopwatch.GetElapsedTime(started) > StartLimit)
                throw new InvalidOperationException($"Timed out after {StartLimit.TotalSeconds:0} s waiting for {what}. {_processes[0].Tail()}");
            await timer.WaitForNextTickAsync(stop);
        }
    }

    /// <summary>Returns loopback ports that are currently free.</summary>
    protected static int[] FreePorts(int count)
    {
        var listeners = new List<TcpListener>();
        try
        {
            var ports = new List<int>();
            while (ports.Count < count)
            {
                var listener = new TcpListener(IPAddress.Loopback, 0);
                listener.Start();
                listeners.Add(listener);
                ports.Add(((IPEndPoint)listener.LocalEndpoint).Port);
            }

            return [.. ports];
        }
        finally
        {
            foreach (var listener in listeners)
                listener.Dispose();
        }
    }
}
