using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Xunit;

namespace AkkaKv.Testing;

/// <summary>
/// HTTP clients that write and read back. Each key has one writer, so a read that misses the latest acknowledged value indicates a lost
/// write.
/// </summary>
public sealed class CheckedLoad : IAsyncDisposable
{
    private const int KeysPerBatch = 100;

    private readonly HttpClient _http;
    private readonly LoadOptions _options;
    private readonly PeriodicTimer[] _paces;
    private readonly ConcurrentDictionary<string, string> _acknowledged = new();

    /// <summary>The values that were sent more than once. Without a write ID, the attempts are separate writes and may be siblings.</summary>
    private readonly ConcurrentBag<string?> _repeatedValues = [];
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<(double Milliseconds, string? FirstError)> _recent = new();
    private volatile bool _isStopped;
    private int _count;

    /// <summary>Starts the clients, which run until cancellation or disposal.</summary>
    public CheckedLoad(HttpClient http, LoadOptions options, CancellationToken stop = default)
    {
        (_http, _options) = (http, options);
        _paces = [.. Enumerable.Range(0, options.Clients).Select(_ => new PeriodicTimer(Timeout.InfiniteTimeSpan))];
        if (options.PerSecond is { } rate) SetRate(rate);
        Completion = Task.WhenAll(_paces.Select((_, client) => Task.Run(() => RunAsync(client, stop), CancellationToken.None)));
    }

    /// <summary>Completes when all clients have stopped.</summary>
    public Task Completion { get; }

    /// <summary>The latest acknowledged value of each key.</summary>
    public IReadOnlyDictionary<string, string> Acknowledged => _acknowledged;

    /// <summary>The number of completed requests.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Changes the rate of a workload that has <see cref="LoadOptions.PerSecond"/>.</summary>
    public void SetRate(int perSecond)
    {
        var requestsPerTick = _options.ReadAfter is null ? 1.0 : 2.0;
        foreach (var pace in _paces) pace.Period = TimeSpan.FromSeconds(requestsPerTick * _paces.Length / perSecond);
    }

    /// <summary>Waits until this many more requests have succeeded.</summary>
    public async Task WaitForRequestsAsync(int requests)
    {
        var target = Count + requests;
        await Eventually.HoldsAsync(TimeSpan.FromMinutes(5), () => Count >= target || !_failures.IsEmpty, $"{requests} requests complete");
        AssertNoFailures();
    }

    /// <summary>Asserts that no request has failed or missed a write, and returns the statistics since the previous call.</summary>
    public string Check()
    {
        AssertNoFailures();
        var requests = new List<(double Milliseconds, string? FirstError)>();
        while (_recent.TryDequeue(out var request)) requests.Add(request);
        var errors = requests.Select(request => request.FirstError).OfType<string>().ToList();
        var latencies = requests.Select(request => request.Milliseconds).DefaultIfEmpty().Order().ToList();
        var p99 = latencies[(int)(latencies.Count * 0.99)];
        return $"{requests.Count} requests, p99 {p99:F1} ms, maximum {latencies[^1]:F1} ms, {errors.Count} retried"
            + string.Concat(errors.CountBy(error => error).Take(5).Select(error => $"\n    {error.Value} x {error.Key}"));
    }

    /// <summary>Stops the clients, and asserts that they wrote something and that no request failed.</summary>
    public async Task StopAsync()
    {
        await DisposeAsync();
        AssertNoFailures();
        Assert.NotEmpty(_acknowledged);
    }

    /// <summary>Stops the clients, and asserts that reads with this query string return each key's latest value.</summary>
    public async Task StopAndVerifyAsync(string query = "r=all")
    {
        await StopAsync();
        foreach (var (number, keys) in _acknowledged.Keys.Chunk(KeysPerBatch).Index())
        {
            JsonArray replies = [];
            await Eventually.HoldsAsync(_options.RetryLimit, async () =>
            {
                var (status, body, _) = await SendAsync(HttpMethod.Post, number, $"/kv:get?{query}", new { keys });
                Assert.True(status == HttpStatusCode.OK, body);
                replies = JsonNode.Parse(body)!["replies"]!.AsArray();
                return replies.All(reply => (int)reply!["status"]! != 503);
            }, "all keys are available", () => Task.FromResult(replies.ToJsonString()));
            Assert.Equal(keys.Select(key => (key, _acknowledged[key])), keys.Zip(replies, (key, reply) => (key, ValueIn(reply!))));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _isStopped = true;
        foreach (var pace in _paces) pace.Dispose();
        await Completion;
    }

    private void AssertNoFailures() =>
        Assert.True(_failures.IsEmpty, $"{_failures.Count} requests failed, including:\n{string.Join('\n', _failures.Take(10))}");

    private async Task RunAsync(int client, CancellationToken stop)
    {
        for (var number = 0; !_isStopped && !stop.IsCancellationRequested; number++)
        {
            var (key, value) = (_options.KeyOf(client, number), $"{_options.ValuePrefix}{client}-{number}");
            var (status, body, wasRetried) = await SendAsync(HttpMethod.Put, client + number, $"/kv/{key}?value={value}&{_options.Query}");
            if (wasRetried) _repeatedValues.Add(value);
            if (status == HttpStatusCode.NoContent) _acknowledged[key] = value;
            else _failures.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} PUT {key}: {status} {body}");
            if (_options.ReadAfter is { } select) await ReadAsync(client + number + 1, _options.KeyOf(client, select(number)));
            if (_options.PerSecond is not null) await _paces[client].WaitForNextTickAsync(CancellationToken.None);
        }
    }

    private async Task ReadAsync(int number, string key)
    {
        if (!_acknowledged.TryGetValue(key, out var expected)) return;
        var (status, body, _) = await SendAsync(HttpMethod.Get, number, $"/kv/{key}?{_options.Query}");
        if (status is not (HttpStatusCode.OK or HttpStatusCode.MultipleChoices) || ValueIn(JsonNode.Parse(body)!) != expected)
            _failures.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} GET {key}: expected '{expected}', but got {status} {body}");
    }

    private async Task<(HttpStatusCode? Status, string Body, bool WasRetried)> SendAsync(HttpMethod method, int number, string path, object? json = null)
    {
        var watch = Stopwatch.StartNew();
        using var retries = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        string? firstError = null;
        while (true)
        {
            var (status, body) = await SendOnceAsync(method, number, path, json);
            var canRetry = status is null ? _options.RetriesUncertainRequests : status == HttpStatusCode.ServiceUnavailable;
            if (!canRetry || watch.Elapsed >= _options.RetryLimit)
            {
                _recent.Enqueue((watch.Elapsed.TotalMilliseconds, firstError));
                Interlocked.Increment(ref _count);
                return (status, body, firstError is not null);
            }

            firstError ??= body.Trim();
            await retries.WaitForNextTickAsync();
        }
    }

    /// <summary>The status is null if there was no response.</summary>
    private async Task<(HttpStatusCode? Status, string Body)> SendOnceAsync(HttpMethod method, int number, string path, object? json)
    {
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(_options.NodeOf(number), path));
            request.Content = json is null ? null : JsonContent.Create(json);
            using var response = await _http.SendAsync(request);
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException or System.Net.Sockets.SocketException)
        {
            return (null, e.Message);
        }
    }

    /// <summary>The single value that a read returned, or else the whole reply.</summary>
    private string ValueIn(JsonNode reply)
    {
        var values = (reply["siblings"]?.AsArray().ToArray() ?? [reply]).Select(version => (string?)version!["value"]).ToList();
        if (values.Count > 1 && _repeatedValues.Contains(values[0])) values = [.. values.Distinct()];
        return values is [{ } value] ? value : reply.ToJsonString();
    }
}
