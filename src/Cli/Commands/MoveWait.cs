using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Polls the cluster until its partition moves have finished. Servers that restart meanwhile do not end the wait.</summary>
/// <param name="query">Requests the progress from any server.</param>
/// <param name="time">The clock.</param>
internal sealed class MoveWait(Func<CancellationToken, Task<KvResponse>> query, TimeProvider time)
{
    public const string Finished = "All moves have finished.";

    /// <summary>Longer than a restart takes. Without a limit, a wrong address would block a script forever.</summary>
    public static readonly TimeSpan OutageLimit = TimeSpan.FromMinutes(10);

    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Progress is reported this often, and whenever the servers stop or resume responding.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    /// <summary>The latest progress from a node with the newest known ring; null before the first.</summary>
    private MovesResponse? _moves;
    private long _ringEpoch;
    private long _respondedAt;
    private long? _reportedAt;
    private string? _reportedOutage;

    /// <summary>The limit for the whole wait; null for none. The request in flight can exceed it by its own timeout.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Receives the lines of progress; null to omit them.</summary>
    public Action<string>? Report { get; init; }

    /// <summary>Returns the response that reported the end of the moves.</summary>
    /// <param name="ringEpoch">The epoch of the change. A node with an older ring does not know about its moves.</param>
    /// <param name="cancellationToken">Ends the wait, but not the moves.</param>
    /// <exception cref="CliException">The timeout has passed, the servers stay unreachable, or one rejects the request.</exception>
    public async Task<KvResponse> RunAsync(long ringEpoch, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        _ringEpoch = ringEpoch;
        _respondedAt = started;
        while (true)
        {
            var (response, outage) = await PollAsync(cancellationToken);
            if (response is not null && Accept(response) is { Progress.IsFinished: true }) return response;
            var isLate = time.GetElapsedTime(started) >= Timeout;
            if (outage is not null) ThrowIfUnreachable(outage, isLate);
            if (isLate) throw TimedOut(Describe(outage));
            ReportIfDue(outage);
            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }

    /// <summary>Returns either a successful response, or a failure that may be temporary.</summary>
    private async Task<(KvResponse? Response, CliException? Outage)> PollAsync(CancellationToken cancellationToken)
    {
        KvResponse response;
        try
        {
            response = await query(cancellationToken);
        }
        catch (CliException outage) when (outage.ExitCode == ExitCode.Unavailable)
        {
            return (null, outage);
        }

        if (response.IsSuccess) return (response, null);
        return response.IsWorthRetrying ? (null, response.ToException()) : throw AdminQuery.Refusal(response);
    }

    /// <summary>Records a response and returns its progress, or null if the node's ring is outdated.</summary>
    private MovesResponse? Accept(KvResponse response)
    {
        _respondedAt = time.GetTimestamp();
        var moves = AdminQuery.Read<MovesResponse>(response);
        if (moves.RingEpoch < _ringEpoch) return null;
        _ringEpoch = moves.RingEpoch;
        _moves = moves;
        return moves;
    }

    private void ThrowIfUnreachable(CliException outage, bool isLate)
    {
        if (_moves is { Leaving: true, Pending: 0 })
        {
            throw new CliException(
                ExitCode.Unavailable, $"Cannot confirm the end of the moves: {_moves.Node} has probably left the cluster, as planned.",
                "Run `akkakv cluster moves --wait --server URL` with the address of a remaining node.", outage.Error);
        }

        // A timeout does not show that the moves are slow unless a server has reported them.
        if (time.GetElapsedTime(_respondedAt) >= OutageLimit || (isLate && _moves is null))
        {
            throw new CliException(
                ExitCode.Unavailable, $"Cannot confirm the end of the moves. {outage.Message}",
                "Check the servers, then run `akkakv cluster moves --wait`.", outage.Error);
        }
    }

    private static CliException TimedOut(string progress) => new(
        ExitCode.Failed, $"The moves did not finish within --wait-timeout ({progress}).",
        "They continue in the background. Run `akkakv cluster moves` to see the progress of each node.", "Timeout");

    private void ReportIfDue(CliException? outage)
    {
        var isRecent = _reportedAt is { } reportedAt && time.GetElapsedTime(reportedAt) < ReportInterval;
        if (isRecent && outage?.Message == _reportedOutage) return;
        Report?.Invoke(Describe(outage));
        _reportedAt = time.GetTimestamp();
        _reportedOutage = outage?.Message;
    }

    private string Describe(CliException? outage)
    {
        if (_moves is null) return outage?.Message ?? "waiting for the server to receive the new ring";
        var summary = MoveProgressView.Summary(_moves);
        return (outage?.Message ?? MoveProgressView.Obstacle(_moves)) is { } obstacle ? $"{summary}; {obstacle}" : summary;
    }
}
