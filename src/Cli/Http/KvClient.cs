using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Sockets;

namespace AkkaKv.Cli;

/// <summary>
/// Sends requests to the first available server. A request is tried at one server after the other, with pauses, until a server gives a final answer
/// or the time is up. Every write has a write id, marked with <c>;retry</c> after an attempt with an unknown outcome, so that it
/// takes effect once.
/// </summary>
internal sealed class KvClient : IDisposable
{
    /// <summary>Added to the time limit that a server enforces itself, so that its answer can still arrive.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private readonly ServerSet _servers;
    private readonly RetryPolicy _policy;
    private readonly TimeProvider _time;
    private readonly HttpClient _http;
    private readonly Access _access;
    private Action<string>? _notice;

    /// <param name="servers">The servers to ask.</param>
    /// <param name="policy">The pauses between attempts.</param>
    /// <param name="time">The clock.</param>
    /// <param name="access">The admin token and the trusted authorities.</param>
    /// <param name="notice">Is called once, with a sentence for the user, if a request gets no answer for a while.</param>
    public KvClient(ServerSet servers, RetryPolicy policy, TimeProvider time, Access? access = null, Action<string>? notice = null)
    {
        _notice = notice;
        _access = access ?? Access.None;
        _servers = servers;
        _policy = policy;
        _time = time;

        // No redirects, because 300 is an answer of its own here. No proxy, because the servers are usually in the same network.
        _http = new HttpClient(new NodeAffinityHandler(new SocketsHttpHandler
        {
            SslOptions = _access.ToTls(),
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
            ConnectTimeout = TimeSpan.FromSeconds(2),
        }))
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    /// <summary>
    /// For requests whose answer differs from node to node: asks each server once, in order, until one succeeds. If none does, returns the first
    /// answer that arrived.
    /// </summary>
    public async Task<KvResponse> AskEachOnceAsync(KvRequest request, TimeSpan limit, CancellationToken cancellationToken)
    {
        var tried = Begin(limit * _servers.Count);
        KvResponse? refusal = null;
        foreach (var server in _servers.Servers)
        {
            var attempt = await tried.AwaitAsync(server, TryAsync(request, server, limit, isRetry: false, cancellationToken));
            if (attempt.Answer is { IsSuccess: true } answer)
                return answer;
            refusal ??= attempt.Answer;
            tried.Failed(server, attempt.Reason, hasAnswered: attempt.Answer is not null);
        }

        return refusal ?? throw Unavailable(tried, heard: null);
    }

    /// <exception cref="CliException">
    /// The time was up without a final answer: <see cref="ExitCode.Unavailable"/>, with the last failure of each server.
    /// </exception>
    public async Task<KvResponse> SendAsync(KvRequest request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var started = _time.GetTimestamp();
        var tried = Begin(timeout);
        KvResponse? heard = null;
        var isUncertain = false;
        for (var attempts = 1; ; attempts++)
        {
            var server = _servers.Choose();
            var left = timeout - _time.GetElapsedTime(started);
            var limit = left < request.AttemptLimit ? left : request.AttemptLimit;
            var attempt = await tried.AwaitAsync(server, TryAsync(request, server, limit, isUncertain, cancellationToken));
            if (attempt.Answer is { IsWorthRetrying: false } answer)
            {
                _servers.Answered(server);
                return answer;
            }

            if (!isUncertain && attempt.Answer?.StampToExceed() is { } stamp)
            {
                request = request.Restamped(stamp);
                if (_time.GetElapsedTime(started) < timeout)
                    continue;
            }

            isUncertain |= !attempt.WasRefused && attempt.Answer is not { IsCertainRefusal: true };
            _servers.Failed(server);
            tried.Failed(server, attempt.Reason, hasAnswered: attempt.Answer is not null);
            heard = attempt.Answer ?? heard;
            var pause = _policy.PauseAfter(
                attempts, _servers.Count, attempt.WasRefused, attempt.Answer?.RetryAfter, Random.Shared.NextDouble());
            if (_time.GetElapsedTime(started) + pause >= timeout)
                throw Unavailable(tried, heard);
            if (pause > TimeSpan.Zero)
                await tried.AwaitAsync(Task.Delay(pause, _time, cancellationToken));
        }
    }

    /// <summary>Passes on the lines of a response from the first server that answers, until the response ends or the caller cancels.</summary>
    public async Task TailAsync(KvRequest request, TimeSpan limit, Action<string> onLine, CancellationToken cancellationToken)
    {
        var tried = Begin(limit * _servers.Count);
        foreach (var server in _servers.Servers)
        {
            try
            {
                using var message = CreateMessage(request, server, limit, isRetry: false);
                var sent = _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
                using var response = await tried.AwaitAsync(server, sent.WaitAsync(limit, _time, cancellationToken));
                if (!response.IsSuccessStatusCode)
                    throw AdminQuery.Refusal(ReadResponse(response, server, await response.Content.ReadAsByteArrayAsync(cancellationToken), isRetry: false));
                using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
                while (await lines.ReadLineAsync(cancellationToken) is { } line)
                    onLine(line);
                return;
            }
            catch (Exception fault) when (fault is HttpRequestException or IOException or TimeoutException)
            {
                tried.Failed(server, fault.GetBaseException().Message);
            }
        }

        throw Unavailable(tried, heard: null);
    }

    public void Dispose() => _http.Dispose();

    private TriedServers Begin(TimeSpan limit) =>
        new(_notice is null ? null : text => Interlocked.Exchange(ref _notice, null)?.Invoke(text), limit, _time);

    private async Task<Attempt> TryAsync(KvRequest request, Uri server, TimeSpan limit, bool isRetry, CancellationToken cancellationToken)
    {
        using var timer = new CancellationTokenSource(limit + Grace, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            using var message = CreateMessage(request, server, limit, isRetry);
            using var response = await _http.SendAsync(message, HttpCompletionOption.ResponseContentRead, either.Token);
            var body = await response.Content.ReadAsByteArrayAsync(either.Token);
            return new Attempt(ReadResponse(response, server, body, isRetry));
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new Attempt(null, string.Create(CultureInfo.InvariantCulture, $"no answer within {limit.TotalSeconds:0.#} s"));
        }
        catch (Exception fault) when (fault is HttpRequestException or IOException && !cancellationToken.IsCancellationRequested)
        {
            var refused = fault.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            return new Attempt(null, refused ? "connection refused" : fault.GetBaseException().Message, WasRefused: refused);
        }
    }

    private HttpRequestMessage CreateMessage(KvRequest request, Uri server, TimeSpan limit, bool isRetry)
    {
        var milliseconds = Math.Max(1, (long)limit.TotalMilliseconds);
        var timeout = request.TakesTimeout ? string.Create(CultureInfo.InvariantCulture, $"&timeout={milliseconds}") : "";
        var message = new HttpRequestMessage(request.Method, new Uri(server, $".{request.Target}{timeout}"));
        if (request.Body is { } body)
        {
            message.Content = new ReadOnlyMemoryContent(body);
            if (request.ContentType is not null)
                message.Content.Headers.TryAddWithoutValidation("Content-Type", request.ContentType);
        }

        message.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue("application/json"));
        if (request.WriteId is { } id)
            message.Headers.Add(HeaderNames.WriteId, (isRetry ? id.AsRetry() : id).ToString());
        _access.Authorize(message.Headers, server, request.Target);
        foreach (var (name, value) in request.Headers)
            message.Headers.TryAddWithoutValidation(name, value);
        return message;
    }

    private static KvResponse ReadResponse(HttpResponseMessage response, Uri server, byte[] body, bool isRetry)
    {
        string? Header(string name) => response.Headers.TryGetValues(name, out var values) ? string.Join(',', values) : null;

        return new KvResponse
        {
            Server = server,
            Status = response.StatusCode,
            Body = body,
            ETag = Header(HeaderNames.ETag),
            Context = Header(HeaderNames.Context),
            Version = Header(HeaderNames.Version),
            Cursor = Header(HeaderNames.Cursor),
            IsSloppy = Header(HeaderNames.Sloppy) == "true",
            UnseenReplaced = int.TryParse(Header(HeaderNames.UnseenReplaced), NumberStyles.None, CultureInfo.InvariantCulture, out var unseen) ? unseen : 0,
            RetryAfter = response.Headers.RetryAfter?.Delta,
            IsRetried = isRetry,
        };
    }

    /// <summary>Reports the last error that a server sent, because it says more than a list of attempts; without one, lists the attempts.</summary>
    private static CliException Unavailable(TriedServers tried, KvResponse? heard)
    {
        if (heard is not null)
        {
            var (error, message) = heard.Error;
            const string NextStep = "No attempt succeeded in time; `akkakv status` shows which nodes are missing.";
            return new CliException(ExitCode.Unavailable, message, NextStep, error);
        }

        return new CliException(ExitCode.Unavailable, $"No server answered: {tried}.", NextStepAfter(tried.ToString()), "NoServer");
    }

    private static string NextStepAfter(string tried) =>
        tried.Contains("certificate", StringComparison.Ordinal) ? $"Pass the authorities that sign the nodes' certificates with --ca or {Access.AuthoritiesVariable}."
        : tried.Contains("ended prematurely", StringComparison.Ordinal) ? "Name the HTTP port of the node, not its Akka port. If it is the right one, the node may speak HTTPS: --server https://..."
        : tried.Contains("frame size", StringComparison.Ordinal) ? "Perhaps the node speaks HTTP: --server http://..."
        : $"Name a running node with --server or {ServerSet.EnvironmentVariable}, or start a local cluster with `akkakv dev`.";

    /// <summary>One attempt at one server: its answer, or the reason why there is none.</summary>
    private readonly record struct Attempt(KvResponse? Answer, string? Failure = null, bool WasRefused = false)
    {
        public string Reason => Failure ?? Answer!.Error.Error;
    }
}
