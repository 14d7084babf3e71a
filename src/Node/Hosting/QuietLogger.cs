using Akka.Actor;
using Akka.Event;
using Akka.Hosting.Logging;

namespace AkkaKv.Node;

/// <summary>
/// Forwards Akka's log to the host without blocking. It reduces a peer restart or a failed TLS handshake to one line without a stack trace,
/// and limits the repeats (<see cref="RepeatedLines"/>).
/// </summary>
internal sealed class QuietLogger : LoggerFactoryLogger
{
    /// <summary>While a system starts and stops, Akka would write to the console on the logging thread, which can block.</summary>
    public const string Hocon = "akka.stdout-loglevel = OFF";

    private const string TraceOfRemoting = "\n   at Akka.Remote.";
    private const string HandshakeFailed = "TLS handshake failed on channel";

    /// <summary>The exception thrown when a peer closes the connection. Its type is internal to Akka.Remote.</summary>
    private const string Closed = "EndpointDisassociatedException";

    private readonly LogQueue _queue = Context.System.Settings.Setup.Get<NodeSetup>().Value.Node.Context.Meters.Log;
    private readonly RepeatedLines _repeats = new();

    /// <inheritdoc/>
    protected override void Log(LogEvent log, ActorPath path)
    {
        var text = log.Message?.ToString() ?? "";
        if (IsDuplicate(log, text) || TlsFailureGuard.IsFalseExit(log, Context.System)) return;
        if (Shorten(log, text) is { } shorter)
        {
            text = shorter;
            log = new Warning(log.LogSource, log.LogClass, text);
        }

        if (_repeats.Admit(text, Environment.TickCount64) is not { } suppressed) return;
        if (suppressed > 0) log = WithText(log, $"{text.TrimEnd()} ({suppressed} similar lines were suppressed)");
        _queue.Post(() => base.Log(log, path));
    }

    /// <summary>True if a line only accompanies the warning about a closed connection or a failed handshake.</summary>
    private static bool IsDuplicate(LogEvent log, string text) =>
        log.Cause?.GetType().Name == Closed
        || (log.Cause?.GetType().Name == "NotSslRecordException" && text.StartsWith("Error caught channel", StringComparison.Ordinal))
        || text.StartsWith("Removing receive buffers for", StringComparison.Ordinal)
        || (text.StartsWith("Rejected incoming connection", StringComparison.Ordinal)
            && text.Contains("TLS handshake failure", StringComparison.Ordinal));

    /// <summary>The text of a warning that replaces a longer line; null to keep the line.</summary>
    private static string? Shorten(LogEvent log, string text)
    {
        // The remaining lines advise changes to Akka's own TLS settings, which the node does not use.
        if (log is Error { Cause: { } cause } && text.StartsWith(HandshakeFailed, StringComparison.Ordinal))
            return $"{text.Split('\n')[0].TrimEnd()}: {cause.GetBaseException().Message}";
        var end = log is Warning ? text.IndexOf(TraceOfRemoting, StringComparison.Ordinal) : -1;
        return end > 0 ? text[..end].TrimEnd() + "]" : null;
    }

    private static LogEvent WithText(LogEvent log, string text) => log switch
    {
        Error => new Error(log.Cause, log.LogSource, log.LogClass, text),
        Warning => new Warning(log.Cause, log.LogSource, log.LogClass, text),
        _ => new Info(log.Cause, log.LogSource, log.LogClass, text),
    };
}
