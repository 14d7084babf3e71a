using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Benchmarks;

/// <summary>Collects the times at which a client logs that it has hedged a write.</summary>
internal sealed class HedgeLog : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<long> _times = new();

    public IReadOnlyList<long> Times => [.. _times];

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (eventId.Name == "WriteHedged") _times.Enqueue(MonotonicClock.Now);
    }

    public void Dispose()
    {
    }
}
