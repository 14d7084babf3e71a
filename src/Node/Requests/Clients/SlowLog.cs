using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What the slow log records about a request, apart from its sender. It has no place for a value.</summary>
/// <param name="Name">The operation or command.</param>
/// <param name="Keys">Its stored keys.</param>
/// <param name="Error">An error code; null after a success.</param>
internal sealed record SlowOperation(string Name, IEnumerable<ReadOnlyMemory<byte>> Keys, string? Error)
{
    /// <summary>The prefix of a listing.</summary>
    public ReadOnlyMemory<byte>? Prefix { get; init; }

    public string? TraceId { get; init; }
}

/// <summary>The period in which a request ran, in Unix milliseconds, and the tokens of its keys.</summary>
internal sealed record DelayQuestion(ulong[] Tokens, long From, long Until);

/// <summary>A node's latest slow requests. Thread-safe.</summary>
/// <remarks>Under overload, every request is slow. Each tenant has its own rate limit, so that a flood cannot hide its victims.</remarks>
internal sealed class SlowLog(string node, TimeProvider time)
{
    public const int Capacity = 512;

    /// <summary>The causes are sought among the waits for this many of a request's keys.</summary>
    private const int ExplainedKeys = 16;

    private static readonly TokenBucket PerTenant = new(Burst: 16, IntervalMilliseconds: 1_000);
    private static readonly TokenBucket PerNode = new(Burst: 64, IntervalMilliseconds: 100);

    private readonly Lock _gate = new();
    private readonly Queue<Task<SlowRequestInfo>> _entries = new();
    private double _fullAt;
    private long _lastId;

    /// <summary>Finds where the time of a request went. It must complete promptly, and must not throw.</summary>
    public Func<DelayQuestion, Task<List<SlowCauseInfo>>> ExplainAsync { get; set; } = _ => Task.FromResult<List<SlowCauseInfo>>([]);

    /// <summary>True if the rate limits allow another entry.</summary>
    public bool Admits(Tenant tenant)
    {
        var now = Monotonic.Milliseconds(time);
        lock (_gate) return PerTenant.TryTake(ref tenant.SlowLogFullAt, now) && PerNode.TryTake(ref _fullAt, now);
    }

    /// <summary>Records a request that has just ended, at a timestamp of the node's clock.</summary>
    public void Add(in RequestTicket ticket, long endedAt, SlowOperation operation)
    {
        var now = time.GetUtcNow();
        var duration = time.GetElapsedTime(ticket.ArrivedAt, endedAt);
        var throttled = time.GetElapsedTime(ticket.ArrivedAt, ticket.StartedAt);
        var keys = operation.Keys.Take(ExplainedKeys).DefaultIfEmpty().ToList();
        var shown = (operation.Prefix ?? keys[0]).Span;
        shown = shown[..Math.Min(shown.Length, KeyLimits.MaximumBytes)];
        var connection = ticket.Source.Connection;
        var entry = new SlowRequestInfo
        {
            Node = node,
            At = now - duration,
            Milliseconds = Math.Round(duration.TotalMilliseconds, 1),
            User = ticket.Source.Tenant.Id.User,
            Address = connection.Protocol == "redis" ? connection.Address : ticket.Source.Host,
            ClientName = connection.Name.Length > 0 ? connection.Name : null,
            Protocol = connection.Protocol,
            Operation = operation.Name,
            Key = shown.IsEmpty ? null : ApiJson.TextOf(shown),
            Key64 = ApiJson.Base64Of(shown),
            Error = operation.Error,
            TraceId = operation.TraceId,
        };
        ulong[] tokens = [.. keys.Select(key => Token.Of(key.Span).Value)];
        var question = new DelayQuestion(tokens, (entry.At + throttled).ToUnixTimeMilliseconds(), now.ToUnixTimeMilliseconds());
        lock (_gate)
        {
            entry.Id = ++_lastId;
            if (_entries.Count == Capacity) _entries.Dequeue();
            _entries.Enqueue(Task.Run(() => AddCausesAsync(entry, question, Math.Round(throttled.TotalMilliseconds))));
        }
    }

    /// <summary>Returns the entries, newest first, once their causes are known.</summary>
    public Task<SlowRequestInfo[]> ReadAsync()
    {
        lock (_gate) return Task.WhenAll(_entries.Reverse());
    }

    public void Clear()
    {
        lock (_gate) _entries.Clear();
    }

    private async Task<SlowRequestInfo> AddCausesAsync(SlowRequestInfo entry, DelayQuestion question, double throttledMilliseconds)
    {
        var causes = await ExplainAsync(question).ConfigureAwait(false);
        if (throttledMilliseconds > 0) causes.Add(new SlowCauseInfo { Kind = "throttled", Milliseconds = throttledMilliseconds });
        return entry with { Causes = [.. causes.OrderByDescending(cause => cause.Milliseconds)] };
    }
}
