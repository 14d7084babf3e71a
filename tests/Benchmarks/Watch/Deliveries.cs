using System.Buffers.Text;
using System.Diagnostics;
using HdrHistogram;

namespace AkkaKv.Benchmarks;

/// <summary>Records what the watchers observe. Each value begins with the timestamp at which its write started. Thread-safe.</summary>
internal sealed class Deliveries
{
    private const int ValueBytes = 100;

    private long _measuredSince = long.MaxValue;
    private long _count;
    private int _established;

    public HistogramBase Latency { get; } = LatencyHistogram.Create();

    /// <summary>The events for writes that started during the measurement.</summary>
    public long Count => Interlocked.Read(ref _count);

    public int Established => Volatile.Read(ref _established);

    public static byte[] NewValue()
    {
        var value = new byte[ValueBytes];
        Array.Fill(value, (byte)'.');
        Utf8Formatter.TryFormat(Stopwatch.GetTimestamp(), value, out _);
        return value;
    }

    public void BeginMeasurement() => Volatile.Write(ref _measuredSince, Stopwatch.GetTimestamp());

    public void AddEstablished() => Interlocked.Increment(ref _established);

    public void Add(ReadOnlySpan<byte> value)
    {
        if (!Utf8Parser.TryParse(value, out long startedAt, out _)) throw new InvalidDataException("A watcher received a value that was not written.");
        if (startedAt < Volatile.Read(ref _measuredSince)) return;
        Latency.RecordLatency(Stopwatch.GetElapsedTime(startedAt));
        Interlocked.Increment(ref _count);
    }
}
