using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace AkkaKv.Deployment.Tests;

/// <summary>
/// Clients of the <c>akkakv</c> service. Each writes a new key and then reads an earlier one, so no later write can hide a lost one. One
/// client uses strong keys. A request that gets 503 or no response is retried, as applications do.
/// </summary>
/// <remarks>Requests are <c>strict</c>, because with a sloppy quorum a read may legitimately miss a write.</remarks>
internal sealed class ServiceLoad : IAsyncDisposable
{
    private const int Clients = 6;
    private const int KeysPerBatch = 500;

    private static readonly TimeSpan RetryLimit = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    private readonly Installation _installation;
    private readonly ConcurrentQueue<string> _acknowledged = new();
    private readonly ConcurrentQueue<string> _violations = new();
    private readonly ConcurrentQueue<(TimeSpan Duration, string? FirstError)> _requests = new();
    private readonly PeriodicTimer[] _paces = [.. Enumerable.Range(0, Clients).Select(_ => new PeriodicTimer(Timeout.InfiniteTimeSpan))];
    private readonly Task[] _clients;

    public ServiceLoad(Installation installation, int requestsPerSecond)
    {
        _installation = installation;
        SetRate(requestsPerSecond);
        _clients = [.. Enumerable.Range(0, Clients).Select(client => Task.Run(() => RunAsync(client)))];
    }

    /// <summary>The number of acknowledged writes.</summary>
    public int Writes => _acknowledged.Count;

    public void SetRate(int requestsPerSecond)
    {
        foreach (var pace in _paces) pace.Period = TimeSpan.FromSeconds(2.0 * Clients / requestsPerSecond);
    }

    /// <summary>Fails if any read so far missed an acknowledged write, or if any request failed for good.</summary>
    /// <returns>A summary of the requests since the last call.</returns>
    public string Check()
    {
        Assert.True(_violations.IsEmpty, $"{_violations.Count} requests went wrong:\n{string.Join('\n', _violations.Take(10))}");
        var requests = new List<(TimeSpan Duration, string? FirstError)>();
        while (_requests.TryDequeue(out var request)) requests.Add(request);
        var errors = requests.Select(request => request.FirstError).OfType<string>().ToList();
        var slowest = requests.Select(request => request.Duration).DefaultIfEmpty().Max();
        return $"{requests.Count} requests, the slowest in {slowest.TotalSeconds:F1} s, {errors.Count} retried"
            + string.Concat(errors.CountBy(error => error).Take(5).Select(error => $"\n    {error.Value} x {error.Key}"));
    }

    /// <summary>Stops the clients, and reads every acknowledged write.</summary>
    public async Task StopAndVerifyAsync()
    {
        await DisposeAsync();
        Check();
        Assert.NotEmpty(_acknowledged);
        foreach (var keys in _acknowledged.Chunk(KeysPerBatch))
        {
            JsonArray? replies = null;
            for (var retrying = Stopwatch.StartNew(); replies?.Any(reply => (int)reply!["status"]! == 503) != false;)
            {
                Assert.True(retrying.Elapsed < RetryLimit, $"Some keys are unavailable: {replies?.ToJsonString()}");
                var (status, body) = await SendAsync(HttpMethod.Post, "/kv:get?strict=true", new { keys });
                Assert.True(status == HttpStatusCode.OK, body);
                replies = JsonNode.Parse(body)!["replies"]!.AsArray();
            }

            Assert.Equal(keys.Select(ValueOf), replies.Select(reply => ValueIn(reply!)));
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var pace in _paces) pace.Dispose();
        await Task.WhenAll(_clients);
    }

    private async Task RunAsync(int client)
    {
        var written = new List<string>();
        for (var number = 0; await _paces[client].WaitForNextTickAsync(); number++)
        {
            var key = $"{(client == 0 ? "strong" : "load")}/{client}-{number}";
            var (status, body) = await SendAsync(HttpMethod.Put, $"/kv/{key}?strict=true&value={ValueOf(key)}");
            if (status != HttpStatusCode.NoContent)
            {
                _violations.Enqueue($"{DateTime.UtcNow:HH:mm:ss.f} PUT {key}: {status} {body}");
                continue;
            }

            written.Add(key);
            _acknowledged.Enqueue(key);
            // Alternate between the newest key and the older ones.
            key = number % 2 == 0 ? key : written[written.Count / 2];
            (status, body) = await SendAsync(HttpMethod.Get, $"/kv/{key}?strict=true");
            if (status is not (HttpStatusCode.OK or HttpStatusCode.MultipleChoices) || ValueIn(JsonNode.Parse(body)!) != ValueOf(key))
                _violations.Enqueue($"{DateTime.UtcNow:HH:mm:ss.f} GET {key}: {status} {body}");
        }
    }

    private async Task<(HttpStatusCode Status, string Body)> SendAsync(HttpMethod method, string path, object? json = null)
    {
        var elapsed = Stopwatch.StartNew();
        using var retries = new PeriodicTimer(RetryInterval);
        string? firstError = null;
        while (true)
        {
            var (status, body) = await SendOnceAsync(method, path, json);
            if (status != HttpStatusCode.ServiceUnavailable || elapsed.Elapsed > RetryLimit)
            {
                _requests.Enqueue((elapsed.Elapsed, firstError));
                return (status, body);
            }

            firstError ??= body.Trim();
            await retries.WaitForNextTickAsync();
        }
    }

    private async Task<(HttpStatusCode Status, string Body)> SendOnceAsync(HttpMethod method, string path, object? json)
    {
        try
        {
            using var request = new HttpRequestMessage(method, _installation.ServiceUrl(path));
            request.Content = json is null ? null : JsonContent.Create(json);
            using var response = await _installation.Http.SendAsync(request);
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return (HttpStatusCode.ServiceUnavailable, e.Message);
        }
    }

    /// <summary>The value that a read returned, or else the whole reply. A write and its retry can be two siblings with one value.</summary>
    private static string ValueIn(JsonNode reply) =>
        (reply["siblings"]?.AsArray().ToArray() ?? [reply]).Select(version => (string?)version!["value"]).Distinct().ToList() is [{ } value]
            ? value
            : reply.ToJsonString();

    private static string ValueOf(string key) => $"value-of-{key.Replace('/', '-')}";
}
