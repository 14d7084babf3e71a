namespace AkkaKv.Cli;

/// <summary>
/// Tracks the servers that one request was sent to and the last result from each. If the request is still pending after one second, tells
/// the user how much longer it may take.
/// </summary>
/// <param name="notify">Receives the message for the user. Null disables the message.</param>
/// <param name="limit">How long the request may take.</param>
/// <param name="time">The clock.</param>
internal sealed class TriedServers(Action<string>? notify, TimeSpan limit, TimeProvider time)
{
    private static readonly TimeSpan NoticeDelay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<Uri, string> _results = [];
    private string? _lastMessage;
    private Task? _due = notify is null || limit <= NoticeDelay ? null : Task.Delay(NoticeDelay, time);

    /// <summary>The most specific reason why a server has not responded.</summary>
    public ConnectionFault Fault { get; private set; }

    /// <summary>Waits for an attempt on a server.</summary>
    public async Task<T> AwaitAsync<T>(Uri server, Task<T> attempt)
    {
        _results.TryAdd(server, "no response yet");
        await AwaitAsync(attempt);
        return await attempt;
    }

    /// <summary>Waits for an attempt or for the backoff after it.</summary>
    public async Task AwaitAsync(Task part)
    {
        if (_due is not null && await Task.WhenAny(part, _due) != part)
        {
            _due = null;
            var timeLeft = Units.Seconds((limit - NoticeDelay).TotalSeconds);
            notify!($"Still waiting for {this}; the timeout is in {timeLeft}. {_lastMessage}".TrimEnd());
        }

        await part;
    }

    /// <param name="server">The server.</param>
    /// <param name="reason">An error code, or why there was no response.</param>
    /// <param name="message">The server's explanation of the error, if it responded.</param>
    /// <param name="fault">Why there was no response.</param>
    public void Failed(Uri server, string reason, string? message = null, ConnectionFault fault = ConnectionFault.Other)
    {
        if (fault > Fault)
            Fault = fault;
        _results[server] = reason;
        _lastMessage = message ?? _lastMessage;
    }

    public override string ToString() =>
        string.Join(", ", _results.Select(result => $"{result.Key.Host}:{result.Key.Port} ({result.Value})"));
}
