using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Protocol;

/// <summary>Timeouts and limits of a <see cref="ClientLoop"/>.</summary>
internal sealed record ClientSettings
{
    /// <summary>How long a request may take, retries included, unless it has a timeout of its own.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>The maximum number of requests in flight. Further requests are queued.</summary>
    public required int RequestsInFlight { get; init; }

    /// <summary>The maximum number of queued requests. Further requests fail.</summary>
    public required int RequestsWaiting { get; init; }

    /// <summary>How long to wait for a node's response before retrying on the next node. Doubles with each attempt.</summary>
    public required TimeSpan AnswerLimit { get; init; }

    /// <summary>How long a node may be silent before its lane is closed.</summary>
    public required TimeSpan SilenceLimit { get; init; }

    /// <summary>How long a node may be silent, while others respond, before its requests are hedged.</summary>
    public TimeSpan FailoverAfter => SilenceLimit / 10;

    /// <summary>The floor of <see cref="HedgePolicy"/>.</summary>
    public TimeSpan HedgeFloor => FailoverAfter / 40;

    /// <summary>How long the home data center must be available before the client returns to it.</summary>
    public TimeSpan FailbackAfter => SilenceLimit * 5;

    /// <inheritdoc cref="AkkaKvOptions.ClusterId"/>
    public Guid? ClusterId { get; init; }

    /// <inheritdoc cref="AkkaKvOptions.DataCenter"/>
    public string? DataCenter { get; init => field = string.IsNullOrEmpty(value) ? null : value; }

    public bool AllowsDataCenterFailover { get; init; } = true;

    /// <summary>The bounds of each lane.</summary>
    public required LaneSettings Lane { get; init; }

    /// <summary>The clock.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>False to send all requests to the HTTP endpoints.</summary>
    public bool AllowsDirectConnections { get; init; } = true;

    /// <summary>Null for an anonymous client.</summary>
    public ClientCredentials? Credentials { get; init; }

    public ILogger Log { get; init; } = NullLogger.Instance;

    /// <summary>The settings of a client with these options.</summary>
    public static ClientSettings Of(AkkaKvOptions options) => new()
    {
        Timeout = options.Timeout,
        RequestsInFlight = options.RequestsInFlight,
        RequestsWaiting = options.RequestsWaiting,
        AnswerLimit = TimeSpan.FromSeconds(2),
        SilenceLimit = TimeSpan.FromSeconds(2),
        Lane = new LaneSettings(),
        Time = options.TimeProvider,
        AllowsDirectConnections = !options.DisableDirectConnections,
        ClusterId = options.ClusterId,
        DataCenter = options.DataCenter,
        AllowsDataCenterFailover = !options.DisableDataCenterFailover,
        Credentials = ClientCredentials.Of(options.User, options.Password),
        Log = options.LoggerFactory?.CreateLogger("AkkaKv.Client") ?? NullLogger.Instance,
    };
}
