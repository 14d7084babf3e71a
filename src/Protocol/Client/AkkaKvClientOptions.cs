namespace AkkaKv.Protocol;

/// <summary>Timeouts, limits, credentials and TLS settings for an <see cref="AkkaKvClient"/>.</summary>
internal sealed record AkkaKvClientOptions
{
    /// <summary>The timeout, including retries, for requests that do not specify their own. The default is 5 seconds.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum number of requests in flight (at least 1). Additional requests are queued, and queue time counts toward their timeout.
    /// The default is 10,000.
    /// </summary>
    public int RequestsInFlight { get; init; } = 10_000;

    /// <summary>
    /// The maximum number of queued requests. Additional requests fail immediately with <see cref="Overloaded"/>. The default is 50,000.
    /// </summary>
    public int RequestsWaiting { get; init; } = 50_000;

    /// <summary>
    /// How long to wait for a node's response before retrying on the next node. Retried writes are deduplicated. The wait doubles with each
    /// attempt. The default is 2 seconds.
    /// </summary>
    public TimeSpan AnswerLimit { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a node may be silent before the client closes the connection. If other nodes are responding, requests move to them after a
    /// tenth of this time. The default is 2 seconds.
    /// </summary>
    public TimeSpan SilenceLimit { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The only cluster that the client may use, as <c>akkakv status</c> shows it. If it is null, the client keeps the cluster that it
    /// finds first, unless all contacts come to belong to one other cluster.
    /// </summary>
    public Guid? ClusterId { get; init; }

    /// <inheritdoc cref="AkkaKvOptions.DataCenter"/>
    public string? DataCenter { get; init; }

    /// <inheritdoc cref="AkkaKvOptions.DisableDataCenterFailover"/>
    public bool DisableDataCenterFailover { get; init; }

    /// <summary>Flow control limits for each lane (the multiplexed channel between the client and one node).</summary>
    public LaneSettings Lane { get; init; } = new();

    /// <summary>The mutual TLS configuration, or null for plaintext. Applies only to clients that create their own actor system.</summary>
    public PeerTls? Tls { get; init; }

    /// <summary>The user that the client logs in as; null for an anonymous client.</summary>
    public string? User { get; init; }

    /// <summary>The password of <see cref="User"/>. It is encrypted in transit only if the cluster uses TLS.</summary>
    public string? Password { get; init; }

    /// <summary>The clock.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Describes the timeouts, limits and user name, without the password.</summary>
    public override string ToString() => FormattableString.Invariant(
        $"{nameof(AkkaKvClientOptions)} {{ Timeout = {Timeout}, RequestsInFlight = {RequestsInFlight}, ") + FormattableString.Invariant(
        $"RequestsWaiting = {RequestsWaiting}, AnswerLimit = {AnswerLimit}, SilenceLimit = {SilenceLimit}, User = {User} }}");

    /// <summary>Converts these options to the form that <see cref="IAkkaKvClient"/> exposes.</summary>
    public AkkaKvOptions ToOptions(IReadOnlyList<string> contacts) => new AkkaKvOptions
    {
        Endpoints = [.. contacts],
        ClusterId = ClusterId,
        User = User,
        Timeout = Timeout,
        RequestsInFlight = RequestsInFlight,
        RequestsWaiting = RequestsWaiting,
        DataCenter = DataCenter,
        DisableDataCenterFailover = DisableDataCenterFailover,
        TimeProvider = Time,
    }.Connected();

    public ClientSettings ToSettings() => new()
    {
        Timeout = Timeout,
        RequestsInFlight = RequestsInFlight,
        RequestsWaiting = RequestsWaiting,
        AnswerLimit = AnswerLimit,
        SilenceLimit = SilenceLimit,
        ClusterId = ClusterId,
        DataCenter = DataCenter,
        AllowsDataCenterFailover = !DisableDataCenterFailover,
        Lane = Lane,
        Time = Time,
        Credentials = ClientCredentials.Of(User, Password),
    };
}
