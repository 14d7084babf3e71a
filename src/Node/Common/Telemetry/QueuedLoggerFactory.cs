namespace AkkaKv.Node;

/// <summary>Creates loggers that never block, because they reach the host's logging providers through a <see cref="LogQueue"/>.</summary>
internal sealed class QueuedLoggerFactory : ILoggerFactory
{
    private readonly ILoggerFactory _host;
    private readonly LogQueue _queue;

    /// <param name="host">The host's factory, which the host disposes of.</param>
    /// <param name="queue">The queue, which from now on reports dropped lines to the host's log.</param>
    public QueuedLoggerFactory(ILoggerFactory host, LogQueue queue)
    {
        _host = host;
        _queue = queue;
        var log = host.CreateLogger<LogQueue>();
        queue.ReportDropped = count =>
            log.LogWarning("Dropped {Count} log lines because the log was not read fast enough. Check the log collector.", count);
    }

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => new QueuedLogger(_host.CreateLogger(categoryName), _queue);

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider) => _host.AddProvider(provider);

    /// <inheritdoc/>
    public void Dispose() => _queue.Flush();

    private sealed class QueuedLogger(ILogger host, LogQueue queue) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => host.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => host.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            // The caller may reuse its state after this call.
            var copy = new FormattedState(formatter(state, exception), state as IEnumerable<KeyValuePair<string, object?>> ?? []);
            queue.Post(() => host.Log(logLevel, eventId, copy, exception, static (formatted, _) => formatted.ToString()));
        }
    }

    private sealed class FormattedState(string message, IEnumerable<KeyValuePair<string, object?>> properties)
        : List<KeyValuePair<string, object?>>(properties)
    {
        public override string ToString() => message;
    }
}
