using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Clients that write and read back at an adjustable rate. Each key has one writer, so a read that misses the latest acknowledged value
/// indicates a lost write.
/// </summary>
/// <remarks>
/// Requests are <c>strict</c>, because with a sloppy quorum a read may legitimately miss a write. On an overloaded machine too few owners
/// may respond in time; the rejected request is then retried, as real clients do.
/// </remarks>
internal sealed class CheckedLoad : IAsyncDisposable
{
    private const int KeysOfClient = 100;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(30) };
    private readonly Uri[] _doors;
    private readonly int _count;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<string, string> _written = new();
    private readonly ConcurrentQueue<(long At, double Milliseconds)> _times = new();
    private readonly Task[] _clients;
    private volatile int _perSecond = 1;
    private int _askedAgain;

    /// <summary>Starts the clients at a low rate.</summary>
    /// <param name="doors">The HTTP addresses of nodes that remain in the cluster.</param>
    /// <param name="clients">The number of concurrent clients.</param>
    public CheckedLoad(Uri[] doors, int clients = 4)
    {
        _doors = doors;
        _count = clients;
        _clients = [.. Enumerable.Range(0, clients).Select(client => Task.Run(() => RunAsync(client)))];
    }

    /// <summary>The unexpected responses.</summary>
    public ConcurrentQueue<string> Failures { get; } = new();

    /// <summary>The total request rate of all clients.</summary>
    public int PerSecond
    {
        get => _perSecond;
        set => _perSecond = value;
    }

    /// <summary>The number of requests retried after a transient rejection.</summary>
    public int AskedAgain => _askedAgain;

    /// <summary>The number of completed requests.</summary>
    public int Count => _times.Count;

    /// <summary>The requests per second that began between two timestamps.</summary>
    public double Rate(long from, long until) =>
        _times.Count(time => time.At >= from && time.At < until) / Stopwatch.GetElapsedTime(from, until).TotalSeconds;

    /// <summary>The p99 latency of the requests between two timestamps, in milliseconds.</summary>
    public double P99(long from, long until)
    {
        var times = _times.Where(time => time.At >= from && time.At < until).Select(time => time.Milliseconds).Order().ToList();
        return times.Count == 0 ? 0 : times[(int)(times.Count * 0.99)];
    }

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients);
    }

    /// <summary>Verifies that a read of all owners through every node returns each key's latest value.</summary>
    public async Task VerifyAsync()
    {
        foreach (var (key, value) in _written)
        {
            var found = await GetAsync(_doors[value.Length % _doors.Length], $"{key}?r=all");
            Assert.True(found == value, $"{key} is '{found}', and '{value}' was acknowledged");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync(int client)
    {
        for (var number = 0; !_stop.IsCancellationRequested; number++)
        {
            var begun = Stopwatch.GetTimestamp();
            // A write and a read.
            var turn = TimeSpan.FromSeconds(2.0 * _count / _perSecond);
            var key = string.Create(CultureInfo.InvariantCulture, $"/kv/client-{client}-{number % KeysOfClient}");
            var value = number.ToString(CultureInfo.InvariantCulture);
            try
            {
                using var put = await AskAsync(HttpMethod.Put, new Uri(_doors[number % _doors.Length], $"{key}?value={value}&strict=true"));
                if (put.StatusCode == HttpStatusCode.NoContent) _written[key] = value;
                else Failures.Enqueue($"put {key}: {(int)put.StatusCode} {await put.Content.ReadAsStringAsync()}");
                Note(begun);
                var read = Stopwatch.GetTimestamp();
                var found = await GetAsync(_doors[(number + 1) % _doors.Length], $"{key}?strict=true");
                if (found != value) Failures.Enqueue($"get {key} at {DateTime.UtcNow:HH:mm:ss.fff}: '{found}' instead of '{value}'");
                Note(read);
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
            {
                Failures.Enqueue($"{key}: {e.GetBaseException().Message}");
            }

            await PauseAsync(begun, turn);
        }
    }

    private async Task<HttpResponseMessage> AskAsync(HttpMethod method, Uri target)
    {
        var begun = Stopwatch.GetTimestamp();
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (true)
        {
            using var request = new HttpRequestMessage(method, target);
            var answer = await _http.SendAsync(request);
            if (answer.StatusCode != HttpStatusCode.ServiceUnavailable || Stopwatch.GetElapsedTime(begun) > Patience) return answer;
            answer.Dispose();
            Interlocked.Increment(ref _askedAgain);
            await pause.WaitForNextTickAsync();
        }
    }

    private void Note(long begun) => _times.Enqueue((begun, Stopwatch.GetElapsedTime(begun).TotalMilliseconds));

    /// <summary>Waits for the rest of an iteration. Returns early if the rate increases or the workload stops.</summary>
    private async Task PauseAsync(long begun, TimeSpan turn)
    {
        var pace = _perSecond;
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (Stopwatch.GetElapsedTime(begun) < turn && pace == _perSecond && !_stop.IsCancellationRequested)
            await looks.WaitForNextTickAsync(CancellationToken.None);
    }

    private async Task<string> GetAsync(Uri door, string target)
    {
        using var answer = await AskAsync(HttpMethod.Get, new Uri(door, target));
        var text = await answer.Content.ReadAsStringAsync();
        if (answer.StatusCode != HttpStatusCode.OK) return $"{(int)answer.StatusCode} {text}";
        using var body = JsonDocument.Parse(text);
        return body.RootElement.GetProperty("value").GetString()!;
    }
}
