using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Selects the latest entries of the slow log, of one user or of all.</summary>
internal sealed record SlowLogQuestion(int Limit, string? User);

/// <summary>Gathers the members' slow logs, and explains this node's entries from the <see cref="DelayLog"/>s of their replicas.</summary>
internal sealed class ClusterSlowLog
{
    private const int AskedMemberLimit = 9;
    private const int DelayLimit = 128;
    private const int SlowDiskMilliseconds = 60_000;

    private readonly NodeContext _node;
    private readonly SlowLog _own;
    private readonly MemberQuery<SlowLogQuestion, SlowLogResponse> _read;
    private readonly MemberQuery<DelayQuestion, Delay[]> _findDelays;

    public ClusterSlowLog(NodeContext node, SlowLog own, MemberQueries members)
    {
        _node = node;
        _own = own;
        _read = members.Define<SlowLogQuestion, SlowLogResponse>("slow-log", TimeSpan.FromSeconds(5), ReadOwnAsync);
        _findDelays = members.Define("delays", TimeSpan.FromSeconds(3), (DelayQuestion question) => Task.FromResult(OwnDelays(question)));
        own.ExplainAsync = ExplainAsync;
    }

    public async Task<SlowLogResponse> ReadAsync(Ring ring, SlowLogQuestion question)
    {
        var (answers, missing) = await MemberQueries.AskAllAsync(ring, _read, question).ConfigureAwait(false);
        return new SlowLogResponse
        {
            ThresholdMilliseconds = _node.Settings.Telemetry.SlowRequest.TotalMilliseconds,
            Requests = [.. answers.SelectMany(answer => answer.Requests).OrderByDescending(request => request.At).Take(question.Limit)],
            SlowDisks = [.. answers.SelectMany(answer => answer.SlowDisks).OrderByDescending(disk => disk.Operations)],
            MissingNodes = missing,
        };
    }

    private async Task<SlowLogResponse> ReadOwnAsync(SlowLogQuestion question)
    {
        var requests = await _own.ReadAsync().ConfigureAwait(false);
        return new SlowLogResponse
        {
            Requests = [.. requests.Where(request => question.User is null || request.User == question.User).Take(question.Limit)],
            SlowDisks = OwnSlowDisk() is { } disk ? [disk] : [],
        };
    }

    private SlowDiskInfo? OwnSlowDisk()
    {
        var since = _node.Time.GetUtcNow().ToUnixTimeMilliseconds() - SlowDiskMilliseconds;
        var durations = _node.Meters.Delays.OfDisk(since, long.MaxValue).Select(delay => delay.Until - delay.From).Order().ToList();
        // A healthy disk has a few outliers too.
        if (durations.Sum() < 2 * _node.Settings.Telemetry.SlowRequest.TotalMilliseconds) return null;
        return new SlowDiskInfo
        {
            Node = _node.Settings.Name,
            Operations = _node.Meters.Delays.CountRecentOfDisk(),
            MedianMilliseconds = durations[durations.Count / 2],
            LongestMilliseconds = durations[^1],
        };
    }

    private async Task<List<SlowCauseInfo>> ExplainAsync(DelayQuestion question)
    {
        List<Delay> delays = [.. OwnDelays(question)];
        if (_node.Ring is { } ring && _node.Meters.Delays.IsLong(question.Until - question.From))
        {
            var owners = question.Tokens.SelectMany(token => ring.OwnerIdsOf(ring.PartitionOf(new Token(token))));
            var peers = delays.Select(delay => new ReplicaId(delay.Replica)).Concat(owners).Except([_node.Self])
                .Select(ring.MemberOf).OfType<RingMember>().Take(AskedMemberLimit);
            var answers = await Task.WhenAll(peers.Select(peer => _findDelays(peer, question))).ConfigureAwait(false);
            delays.AddRange(answers.SelectMany(answer => answer ?? []));
        }

        return SlowCauses.Of(question.From, question.Until, delays, _node.NameOf);
    }

    private Delay[] OwnDelays(DelayQuestion question)
    {
        var tokens = Array.ConvertAll(question.Tokens, token => new Token(token));
        var log = _node.Meters.Delays;
        var ofKeys = log.OfKeys([.. tokens], Array.ConvertAll(tokens, _node.PartitionAround), question.From, question.Until);
        var ofDisk = log.OfDisk(question.From, question.Until).Select(delay => delay with { Replica = _node.Self.Value });
        return [.. Longest(ofKeys), .. Longest(ofDisk)];

        static IEnumerable<Delay> Longest(IEnumerable<Delay> all) => all.OrderBy(delay => delay.From - delay.Until).Take(DelayLimit);
    }
}
