using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Routes that show, start, pause and resume the repair jobs (docs/http-admin.md).</summary>
internal static class RepairEndpoints
{
    private const int DefaultLimit = 256;
    private const int AskedAtOnce = 32;

    private static readonly TimeSpan AskLimit = TimeSpan.FromSeconds(3);

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/cluster/repair", http => HandleAsync(http, RepairVerb.Show));
        routes.MapPost("/cluster/repair:start", http => HandleAsync(http, RepairVerb.Start));
        routes.MapPost("/cluster/repair:pause", http => HandleAsync(http, RepairVerb.Pause));
        routes.MapPost("/cluster/repair:resume", http => HandleAsync(http, RepairVerb.Resume));
    }

    private static Task HandleAsync(HttpContext http, RepairVerb verb) => HttpDoor.GuardAsync(http, async () =>
    {
        var node = http.RequestServices.GetRequiredService<NodeParts>();
        if (!node.Context.Settings.RepairJobs.IsEnabled) throw new BadHttpInput("There are no repair jobs: akkakv.repair-jobs.enabled is off.");
        if (node.Context.Ring is not { } ring || node.Administration.RepairJobs is not { } region)
        {
            await HttpDoor.FailAsync(http, new NotReady($"it waits for {node.Life.WaitingFor}")).ConfigureAwait(false);
            return;
        }

        var (first, count) = Range(http.Request.Query, ring.Document.Partitions.Length, ofAll: verb != RepairVerb.Show);
        var answers = new RepairShown?[count];
        using var slots = new SemaphoreSlim(AskedAtOnce);
        await Task.WhenAll(Enumerable.Range(0, count).Select(async place =>
        {
            await slots.WaitAsync().ConfigureAwait(false);
            try
            {
                answers[place] = await region.Ask<RepairShown>(new RepairOrder(first + place, verb), AskLimit).ConfigureAwait(false);
            }
            catch (AskTimeoutException)
            {
                // The answer stays null, and the job is shown as unreachable beside the others.
            }
            finally
            {
                slots.Release();
            }
        })).ConfigureAwait(false);
        var status = answers.Any(answer => answer is null) ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status200OK;
        await HttpDoor.JsonAsync(http, status, KvJson.Object(json => Write(json, ring, first, answers))).ConfigureAwait(false);
    });

    /// <summary>
    /// The partitions that a request is about: the one that it names, or a page of them. Without a limit, a command is about all partitions.
    /// </summary>
    private static (int First, int Count) Range(IQueryCollection query, int partitions, bool ofAll)
    {
        if (Number(query, "partition", 0, partitions - 1) is { } one) return (one, 1);
        var first = Number(query, "from", 0, partitions - 1) ?? 0;
        var limit = Number(query, "limit", 1, 65_536) ?? (ofAll ? partitions : DefaultLimit);
        return (first, Math.Min(limit, partitions - first));
    }

    private static int? Number(IQueryCollection query, string name, int least, int most)
    {
        if (!query.TryGetValue(name, out var text)) return null;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most
            ? number
            : throw new BadHttpInput(string.Create(CultureInfo.InvariantCulture, $"'{name}' is '{text}'; it must be a number from {least} to {most}."));
    }

    private static void Write(Utf8JsonWriter json, Ring ring, int first, RepairShown?[] answers)
    {
        json.WriteNumber("partitions", ring.Document.Partitions.Length);
        json.WriteNumber("running", answers.Count(answer => answer?.Job is { IsPaused: false } job && (job.Current is not null || job.Purge is not null)));
        json.WriteNumber("paused", answers.Count(answer => answer?.Job.IsPaused == true));
        json.WriteNumber("unreachable", answers.Count(answer => answer is null));
        json.WriteStartArray("jobs");
        for (var place = 0; place < answers.Length; place++)
        {
            json.WriteStartObject();
            json.WriteNumber("partition", first + place);
            if (answers[place] is { } shown) Write(json, ring, shown);
            else json.WriteString("state", "unreachable");
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, Ring ring, RepairShown shown)
    {
        var job = shown.Job;
        json.WriteString("state", job.IsPaused ? "paused" : job.Purge is not null ? "purging" : job.Current is null ? "idle" : "comparing");
        if (shown.WaitingFor.Length > 0) json.WriteString("waitingFor", shown.WaitingFor);
        if (job.IsRequested) json.WriteBoolean("requested", true);
        if (job.Current is { } current)
        {
            json.WritePropertyName("round");
            Write(json, current);
            json.WriteNumber("pass", job.Pass);
            Write(json, ring, "left", job.Left);
        }

        Write(json, ring, "hintedRanges", job.HintedRanges);
        if (job.LastFullRoundAt > 0) json.WriteString("lastFullRoundAt", KvJson.TimeOf(job.LastFullRoundAt));
        if (job.LastEqualRoundAt > 0) json.WriteString("lastEqualRoundAt", KvJson.TimeOf(job.LastEqualRoundAt));
        if (job.Purge is { } purge) Write(json, "purge", purge);
        if (job.LastPurge is { } lastPurge) Write(json, "lastPurge", lastPurge);
        json.WriteStartArray("history");
        foreach (var round in job.History) Write(json, round);
        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, RepairRound round)
    {
        json.WriteStartObject();
        json.WriteNumber("number", round.Number);
        json.WriteString("kind", round.Kind == RepairRoundKind.Full ? "full" : "hinted-range");
        json.WriteString("startedAt", KvJson.TimeOf(round.StartedAt));
        if (round.EndedAt > 0)
        {
            json.WriteString("endedAt", KvJson.TimeOf(round.EndedAt));
            json.WriteString("outcome", round.Outcome switch
            {
                ExchangeOutcome.Equal => "equal",
                ExchangeOutcome.Mended => "mended",
                _ => "failed",
            });
        }

        json.WriteNumber("exchanges", round.Exchanges);
        json.WriteNumber("differences", round.Differences);
        json.WriteNumber("bytes", round.Bytes);
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, string name, PurgeRun run)
    {
        json.WriteStartObject(name);
        json.WriteNumber("number", run.Number);
        if (run.Phase != PurgePhase.Ended) json.WriteString("step", run.Phase.ToString().ToLowerInvariant());
        json.WriteString("startedAt", KvJson.TimeOf(run.StartedAt));
        if (run.EndedAt > 0) json.WriteString("endedAt", KvJson.TimeOf(run.EndedAt));
        json.WriteNumber("removed", run.Removed);
        if (run.BlockedBy.Length > 0) json.WriteString("blockedBy", run.BlockedBy);
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, Ring ring, string name, IEnumerable<RepairPair> pairs)
    {
        json.WriteStartArray(name);
        foreach (var pair in pairs) json.WriteStringValue($"{ring.NameOf(pair.Source)} - {ring.NameOf(pair.Target)}");
        json.WriteEndArray();
    }
}
