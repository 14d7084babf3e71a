using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

/// <summary>Collects formatted log lines, of one level or of all.</summary>
internal sealed class LogLines(LogLevel? only = null) : ILogger
{
    public ConcurrentQueue<string> Lines { get; } = new();

    public ILoggerProvider AsProvider() => new Provider(this);

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => only is null || logLevel == only;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Lines.Enqueue(formatter(state, exception));

    private sealed class Provider(ILogger logger) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void Dispose()
        {
        }
    }
}
