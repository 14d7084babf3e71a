using Akka.Actor;
using Akka.Event;
using Akka.Hosting.Logging;

namespace AkkaKv.Node;

/// <summary>
/// Forwards Akka's log to the host, and reduces a peer restart or a failed TLS handshake to one line. Akka.Remote reports each closed
/// connection twice, both times with a stack trace.
/// </summary>
internal sealed class QuietLogger : LoggerFactoryLogger
{
    private const string TraceOfRemoting = "\n   at Akka.Remote.";
    private const string HandshakeFailed = "TLS handshake failed on channel";

    /// <summary>The exception thrown when a peer closes the connection. Its type is internal to Akka.Remote.</summary>
    private const string Closed = "EndpointDisassociatedException";

    /// <inheritdoc/>
    protected override void Log(LogEvent log, ActorPath path)
    {
        // The endpoint writer's failure duplicates the connection warning that was just logged.
        if (log.Cause?.GetType().Name == Closed) return;
        if (TlsFailureGuard.IsFalseExit(log, Context.System)) return;
        if (log is Error { Cause: { } cause } && log.Message.ToString() is { } message
            && message.StartsWith(HandshakeFailed, StringComparison.Ordinal))
        {
            // The remaining lines advise changes to Akka's own TLS settings, which the node does not use.
            log = new Warning(log.LogSource, log.LogClass, $"{message.Split('\n')[0].TrimEnd()}: {cause.GetBaseException().Message}");
        }
        else if (log is Warning && log.Message.ToString() is { } text
            && text.IndexOf(TraceOfRemoting, StringComparison.Ordinal) is > 0 and var end)
        {
            log = new Warning(log.LogSource, log.LogClass, text[..end].TrimEnd() + "]");
        }

        base.Log(log, path);
    }
}
