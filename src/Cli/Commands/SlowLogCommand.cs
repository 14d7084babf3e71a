using System.CommandLine;
using System.Text;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary><c>akkakv slowlog</c>: shows the slow requests of all members.</summary>
internal static class SlowLogCommand
{
    private const int SummarizedCauses = 4;

    public static Command Create(Terminal terminal)
    {
        var limit = IntegerOption.Create("--limit", "The number of requests", 1, 512, 20);
        var user = new Option<string?>("--of-user") { Description = "Show only the requests of this user", HelpName = "NAME" };
        var command = new Command("slowlog", "Show slow requests and their causes. Covers all nodes, oldest first.") { limit, user };
        return AdminQuery.Of<SlowLogResponse>(command, terminal, Request, (_, log, _) => Print(log, terminal));

        KvRequest Request(ParseResult parsed)
        {
            var filter = parsed.GetValue(user) is { } name ? $"&user={KvRequest.PercentEncode(Encoding.UTF8.GetBytes(name))}" : "";
            return KvRequest.Admin($"slowlog?limit={parsed.GetValue(limit)}{filter}");
        }
    }

    private static void Print(SlowLogResponse log, Terminal terminal)
    {
        foreach (var request in log.Requests.Reverse())
        {
            var key = FieldText.Of(ApiJson.BytesOf(request.Key, request.Key64));
            var outcome = request.Error is { } error ? $"; failed: {error}" : "";
            var trace = request.TraceId is { } id ? $"; trace {id}" : "";
            Line($"{Units.Moment(request.At)} {request.Milliseconds,6:N0} ms  {request.Operation} {key}");
            Line($"    {request.User ?? "anonymous"} from {request.Address} to {request.Node} over {request.Protocol}{outcome}{trace}");
            Line($"    {string.Join(", ", request.Causes)}");
        }

        if (log.Requests.Count == 0) Line($"No matching entries. Requests are logged from {log.ThresholdMilliseconds:N0} ms.");
        else Line($"Time of these requests: {Summary(log)}");
        foreach (var disk in log.SlowDisks)
        {
            var times = FormattableString.Invariant($"median {disk.MedianMilliseconds:N0} ms, longest {disk.LongestMilliseconds:N0} ms");
            Line($"Slow disk operations on {disk.Node} in the last minute: {disk.Operations:N0} ({times})");
        }

        if (log.MissingNodes.Count > 0) terminal.Error.WriteLine($"Warning: No slow log from {string.Join(", ", log.MissingNodes)}.");

        void Line(FormattableString text) => terminal.WriteLine(FormattableString.Invariant(text).TrimEnd());
    }

    private static string Summary(SlowLogResponse log)
    {
        var causes = log.Requests.SelectMany(request => request.Causes).ToList();
        var total = causes.Sum(cause => cause.Milliseconds);
        return string.Join(", ", causes
            .GroupBy(cause => $"{cause.Kind} {cause.Node}".TrimEnd())
            .Select(same => (Name: same.Key, Share: same.Sum(cause => cause.Milliseconds) / total))
            .OrderByDescending(cause => cause.Share)
            .Take(SummarizedCauses)
            .Select(cause => FormattableString.Invariant($"{cause.Name} {cause.Share:0%}")));
    }
}
