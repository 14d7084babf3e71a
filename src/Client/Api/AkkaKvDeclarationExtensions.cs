using AkkaKv.Protocol;
using Microsoft.Extensions.Logging;

namespace AkkaKv;

/// <summary>Declares or checks rules, feeds and indexes.</summary>
public static partial class AkkaKvDeclarationExtensions
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Adds the missing rules, feeds and indexes if the client has admin rights, and otherwise checks them. It never removes or replaces
    /// anything, and any number of instances may call it at once.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="declarations">What the application requires.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="cancellationToken">Stops the wait.</param>
    /// <exception cref="AkkaKvDeclarationException">Something is missing, is different, or is not ready in time.</exception>
    /// <exception cref="AkkaKvRequestException">The cluster is unreachable, or has rejected the login.</exception>
    public static async Task DeclareAsync(
        this IAkkaKvClient client, AkkaKvDeclarations declarations, AkkaKvDeclarationOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(declarations);
        options ??= new AkkaKvDeclarationOptions();
        var request = new Declare(declarations.All, options.CheckOnly);
        var time = client.Options.TimeProvider;
        var logger = client.Options.LoggerFactory?.CreateLogger("AkkaKv.Declarations");
        var started = time.GetTimestamp();
        var loggedAt = started;
        while (true)
        {
            var reply = await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (ErrorOf(reply, options) is not { } error) return;
            var isOverdue = options.Timeout != Timeout.InfiniteTimeSpan && time.GetElapsedTime(started) >= options.Timeout;
            if (isOverdue || !IsTransient(reply)) throw error;
            if (logger is not null && time.GetElapsedTime(loggedAt) >= LogInterval)
            {
                loggedAt = time.GetTimestamp();
                LogWaiting(logger, (reply as Declared)?.Unmet[0].Reason ?? error.Message);
            }

            await Task.Delay(PollInterval, time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static Exception? ErrorOf(ClientReply reply, AkkaKvDeclarationOptions options)
    {
        if (reply is RequestFailure failure) return RequestBuilder.ExceptionOf(failure, request: null);
        var unmet = ((Declared)reply).Unmet.RemoveAll(item => item.State == DeclarationState.Pending && !options.WaitUntilReady);
        return unmet.IsEmpty ? null : new AkkaKvDeclarationException(unmet);
    }

    private static bool IsTransient(ClientReply reply) => reply is Declared declared
        ? declared.Unmet.All(item => item.State is DeclarationState.Undecided or DeclarationState.Pending)
        : reply is RequestTimeout or RequestFailure { IsTransient: true };

    [LoggerMessage(LogLevel.Information, "Waiting for the declared rules, feeds and indexes. {Reason}")]
    private static partial void LogWaiting(ILogger logger, string reason);
}
