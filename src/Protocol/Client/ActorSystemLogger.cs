using Akka.Event;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace AkkaKv.Protocol;

/// <summary>Writes a client's warnings and errors to the log of its actor system.</summary>
internal sealed class ActorSystemLogger(ILoggingAdapter log) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel == LogLevel.Warning) log.Warning("{0}", formatter(state, exception));
        else if (logLevel > LogLevel.Warning) log.Error("{0}", formatter(state, exception));
    }
}
