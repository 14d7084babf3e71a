using System.Globalization;
using Akka.Actor;

namespace AkkaKv.Node;

/// <summary>Routes that show, start, pause and resume repair jobs.</summary>
internal static class RepairEndpoints
{
    private const int DefaultLimit = 256;
    private const int MaximumConcurrency = 32;

    private static readonly TimeSpan JobTimeout = TimeSpan.FromSeconds(3);

    public static HttpRoute[] Routes =>
    [
        Jobs("GET /cluster/repair", RouteRule.Viewer, RepairVerb.Show, "repairJobs", "List repair jobs"),
        Jobs("POST /cluster/repair:start", RouteRule.Admin, RepairVerb.Start, "startRepair", "Start a repair round"),
        Jobs("POST /cluster/repair:pause", RouteRule.Admin, RepairVerb.Pause, "pauseRepair", "Pause repair jobs"),
        Jobs("POST /cluster/repair:resume", RouteRule.Admin, RepairVerb.Resume, "resumeRepair", "Resume repair jobs"),
    ];

    private static HttpRoute Jobs(string route, RouteRule rule, RepairVerb verb, string id, string summary) =>
        new(route, rule, (http, node) => HandleAsync(http, node, verb), () => new(
            id, summary,
            [
                new("partition", "Select one partition.", ApiType.Integer),
                new("from", "The first partition of a page.", ApiType.Integer),
                new("limit", "The page size. The default is 256 for GET and all partitions for POST.", ApiType.Integer),
            ],
            ApiResult.Ok<RepairResponse>("The state of the jobs."),
            ApiResult.Error(400, "Repair jobs are disabled, or a parameter is invalid."),
            new(503, "Some jobs did not respond, or no ring exists.",
                ApiContent.Json<RepairResponse>(), ApiContent.Json<ErrorResponse>())));

    private static async Task HandleAsync(HttpContext http, NodeParts node, RepairVerb verb)
    {
        if (!node.Context.Settings.RepairJobs.IsEnabled)
        {
            throw new BadHttpInput(
                "Repair jobs are disabled. Set akkakv.repair-jobs.enabled = on on every node to enable them. "
                + "Pairwise anti-entropy runs either way.");
        }

        var (ring, region) = (node.RequireRing(), node.RepairJobs.Orders ?? throw node.NotReadyError());
        var (first, count) = Range(http.Request.Query, ring.Document.Partitions.Length, defaultsToAll: verb != RepairVerb.Show);
        var responses = new RepairShown?[count];
        using var slots = new SemaphoreSlim(MaximumConcurrency);
        await Task.WhenAll(Enumerable.Range(0, count).Select(async index =>
        {
            await slots.WaitAsync().ConfigureAwait(false);
            try
            {
                var command = new RepairOrder(first + index, verb);
                responses[index] = await region.Ask<RepairShown>(command, JobTimeout).ConfigureAwait(false);
            }
            catch (AskTimeoutException)
            {
                // The entry stays null, so the job is reported as unreachable.
            }
            finally
            {
                slots.Release();
            }
        })).ConfigureAwait(false);
        var status = responses.Any(response => response is null) ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status200OK;
        await HttpDoor.JsonAsync(http, status, ApiJson.Serialize(Describe(ring, first, responses))).ConfigureAwait(false);
    }

    /// <summary>Selects one partition or a page of partitions. Without a limit, a command applies to all partitions.</summary>
    private static (int First, int Count) Range(IQueryCollection query, int partitions, bool defaultsToAll)
    {
        if (Number(query, "partition", 0, partitions - 1) is { } one) return (one, 1);
        var first = Number(query, "from", 0, partitions - 1) ?? 0;
        var limit = Number(query, "limit", 1, 65_536) ?? (defaultsToAll ? partitions : DefaultLimit);
        return (first, Math.Min(limit, partitions - first));
    }

    private static int? Number(IQueryCollection query, string name, int minimum, int maximum)
    {
        if (!query.TryGetValue(name, out var text)) return null;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= minimum && number <= maximum
            ? number
            : throw new BadHttpInput(
                string.Create(CultureInfo.InvariantCulture, $"'{name}' is '{text}'; it must be an integer from {minimum} to {maximum}."));
    }

    private static RepairResponse Describe(Ring ring, int first, RepairShown?[] responses) => new()
    {
        Partitions = ring.Document.Partitions.Length,
        Running = responses.Count(response => response?.Job is { IsPaused: false } and ({ Current: not null } or { Purge: not null })),
        Paused = responses.Count(response => response?.Job.IsPaused == true),
        Unreachable = responses.Count(response => response is null),
        Jobs = [.. responses.Select((response, index) => DescribeJob(ring, first + index, response))],
    };

    private static RepairJobInfo DescribeJob(Ring ring, int partition, RepairShown? response)
    {
        if (response is null) return new RepairJobInfo { Partition = partition, State = "unreachable" };
        var job = response.Job;
        return new RepairJobInfo
        {
            Partition = partition,
            State = job.IsPaused ? "paused" : job.Purge is not null ? "purging" : job.Current is null ? "idle" : "comparing",
            WaitingFor = response.WaitingFor.Length > 0 ? response.WaitingFor : null,
            Requested = job.IsRequested ? true : null,
            Round = job.Current is { } current ? DescribeRound(current) : null,
            Pass = job.Current is null ? null : job.Pass,
            Left = job.Current is null ? null : NamesOf(ring, job.Left),
            HintedRanges = NamesOf(ring, job.HintedRanges),
            LastFullRoundAt = OptionalTime(job.LastFullRoundAt),
            LastEqualRoundAt = OptionalTime(job.LastEqualRoundAt),
            Purge = job.Purge is { } purge ? DescribePurge(purge) : null,
            LastPurge = job.LastPurge is { } lastPurge ? DescribePurge(lastPurge) : null,
            History = [.. job.History.Select(DescribeRound)],
        };
    }

    private static RepairRoundInfo DescribeRound(RepairRound round) => new()
    {
        Number = round.Number,
        Kind = round.Kind == RepairRoundKind.Full ? "full" : "hinted-range",
        StartedAt = ApiJson.TimeOf(round.StartedAt),
        EndedAt = OptionalTime(round.EndedAt),
        Outcome = round.EndedAt <= 0 ? null : round.Outcome switch
        {
            ExchangeOutcome.Equal => "equal",
            ExchangeOutcome.Mended => "mended",
            _ => "failed",
        },
        Exchanges = round.Exchanges,
        Differences = round.Differences,
        Bytes = round.Bytes,
    };

    private static PurgeInfo DescribePurge(PurgeRun run) => new()
    {
        Number = run.Number,
        Step = run.Phase == PurgePhase.Ended ? null : run.Phase.ToString().ToLowerInvariant(),
        StartedAt = ApiJson.TimeOf(run.StartedAt),
        EndedAt = OptionalTime(run.EndedAt),
        Removed = run.Removed,
        BlockedBy = run.BlockedBy.Length > 0 ? run.BlockedBy : null,
    };

    private static DateTimeOffset? OptionalTime(long unixMilliseconds) => unixMilliseconds > 0 ? ApiJson.TimeOf(unixMilliseconds) : null;

    private static string[] NamesOf(Ring ring, IEnumerable<RepairPair> pairs) =>
        [.. pairs.Select(pair => $"{ring.NameOf(pair.Source)} - {ring.NameOf(pair.Target)}")];
}
