using System.Diagnostics;
using HdrHistogram;

namespace AkkaKv.Benchmarks;

/// <summary>Another client, which alternates SET and GET on its own keys, with one command in flight.</summary>
internal sealed class LatencyProbe(BulkConnection connection)
{
    private const int Keys = 100;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    public HistogramBase Latencies { get; } = LatencyHistogram.Create();

    public string? FirstError { get; private set; }

    /// <summary>Sends commands until the task has completed, and at least one of each kind.</summary>
    public void RunDuring(Task task)
    {
        for (var turn = 0; turn == 0 || !task.IsCompleted; turn++)
        {
            Send("SET", $"probe:{turn % Keys}", $"{turn}");
            Send("GET", $"probe:{turn % Keys}");
        }
    }

    private void Send(params string[] command)
    {
        var started = Stopwatch.GetTimestamp();
        var reply = connection.Exchange(BulkConnection.Encode([command]), 1);
        Latencies.RecordLatency(Stopwatch.GetElapsedTime(started));
        FirstError ??= reply.Error;
        Thread.Sleep(Pause);
    }
}
