using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Sends requests to the first available server. A request is retried on one server after another, with backoff, until it gets a final
/// response or times out. Every write has a write ID, marked with <c>;retry</c> after an attempt with an unknown outcome, so the write
/// takes effect only once.
/// </summary>
internal sealed class KvClient : IDisposable
{
    /// <summary>How many lost attempts of a long-running request do not count toward its timeout.</summary>
    private const int ExtensionLimit = 2;

    /// <summary>Added to the timeout that the server enforces, so that its response has time to arrive.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>How long a connection and its TLS handshake may take before the other servers get their turn.</summary>
    private static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(2);

    /// <summary>A retry with less time left may time out, which would turn a certain rejection into an unknown outcome.</summary>
    private static readonly TimeSpan ShortestWriteRetry = TimeSpan.FromMilliseconds(500);

    private readonly ServerSet _servers;
    private readonly RetryPolicy _policy;
    private readonly TimeProvider _time;
    private readonly HttpClient _http;

    /// <summary>For the servers in <see cref="_slowServers"/>. Only the attempt's own timeout limits its connections.</summary>
    private readonly Lazy<HttpClient> _slowHttp;

    /// <summary>The servers that have exceeded <see cref="ConnectLimit"/>.</summary>
    private readonly ConcurrentDictionary<Uri, bool> _slowServers = new();

    private readonly Access _access;
    private readonly ClusterPin _cluster;
    private Action<string>? _notice;

    /// <param name="servers">The servers to try.</param>
    /// <param name="policy">The backoff between attempts.</param>
    /// <param name="time">The clock.</param>
    /// <param name="access">The credentials and trusted CAs.</param>
    /// <param name="notice">Called at most once, with a message for the user, if a request is slow.</param>
    public KvClient(ServerSet servers, RetryPolicy policy, TimeProvider time, Access? access = null, Action<string>? notice = null)
    {
        _notice = notice;
        _access = access ?? Access.None;
        _servers = servers;
        _cluster = new ClusterPin(servers.Servers, _access.ClusterId);
        _policy = policy;
        _time = time;
        _http = CreateHttp(ConnectLimit);
        _slowHttp = new(() => CreateHttp(Timeout.InfiniteTimeSpan));
    }

    private static string NoConnection =>
        string.Create(CultureInfo.InvariantCulture, $"no connection within {ConnectLimit.TotalSeconds} s");

    /// <summary>
    /// Tries each server once, in order, until one succeeds. If none does, returns the first response. Use this for requests whose response
    /// differs between nodes. A server that is slow to connect gets the rest of its time after the others.
    /// </summary>
    public async Task<KvResponse> TryEachServerAsync(KvRequest request, TimeSpan limit, CancellationToken cancellationToken)
    {
        var tried = request.IsSlow ? new TriedServers(notify: null, limit * _servers.Count, _time) : Begin(limit * _servers.Count);
        KvResponse? firstError = null;
        var mayHaveChanged = false;
        var turns = TurnsOf(limit);
        while (turns.TryDequeue(out var turn))
        {
            var sent = TryAsync(request, turn.Server, turn.Limit, isRetry: false, cancellationToken);
            var attempt = await tried.AwaitAsync(turn.Server, sent);
            if (attempt.Response is { IsSuccess: true } response)
                return response;
            firstError ??= attempt.Response;
            mayHaveChanged |= request.IsAdminChange && attempt.Outcome == AttemptOutcome.Unknown;
            tried.Failed(turn.Server, attempt.Reason, fault: attempt.Fault);
            if (attempt.IsSlowToConnect && limit > ConnectLimit)
                turns.Enqueue((turn.Server, limit - ConnectLimit));
        }

        return firstError ?? throw Unavailable(tried, lastError: null, mayHaveChanged: mayHaveChanged);
    }

    /// <exception cref="CliException">
    /// No final response arrived in time. The exit code is <see cref="ExitCode.Unavailable"/>.
    /// </exception>
    public async Task<KvResponse> SendAsync(KvRequest request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var started = _time.GetTimestamp();
        // The notice would announce a timeout at which the command does not end.
        var tried = request.IsLongRunning || request.IsOptional ? new TriedServers(notify: null, timeout, _time) : Begin(timeout);
        var extensions = 0;
        var tokenRejections = 0;
        KvResponse? lastError = null;
        var isUncertain = false;
        var mayHaveChanged = false;
        for (var attempts = 1; ; attempts++)
        {
            var server = _servers.Choose();
            var left = timeout - _time.GetElapsedTime(started);
            var limit = left < request.AttemptLimit ? left : request.AttemptLimit;
            var attempt = await tried.AwaitAsync(server, TryAsync(request, server, limit, isUncertain, cancellationToken));
            // A token that a node has written to its data directory works only on that node.
            var rejectsToken = _access.Token.Length > 0 && attempt.Response is { Status: HttpStatusCode.Unauthorized, NeedsToken: true };
            if (rejectsToken) tokenRejections++;
            if (rejectsToken && tokenRejections < _servers.Count)
            {
                _servers.Failed(server);
                continue;
            }

            if (attempt.Response is { IsWorthRetrying: false } response)
            {
                _servers.Succeeded(server);
                return response;
            }

            // The server itself may be the one that is cut off, so each gets a turn.
            if (request.FailsInOutage && attempts >= _servers.Count && attempt.Response is { IsOutage: true } outage)
                return outage;

            if (!isUncertain && attempt.Response?.StampToExceed() is { } stamp)
            {
                request = request.Restamped(stamp);
                if (_time.GetElapsedTime(started) < timeout)
                    continue;
            }

            // The replicas that are down may be those of the writer's receipt. Another writer has its receipt elsewhere.
            if (!isUncertain && request.IsTransaction && attempt.Response?.Error.Error == nameof(NotEnoughReplicas))
                request = request with { WriteId = new WriteIdSource().NextStamp() };

            if (request.IsLongRunning && attempt.Outcome == AttemptOutcome.Unknown && extensions < ExtensionLimit)
            {
                extensions++;
                timeout = _time.GetElapsedTime(started) + left;
            }

            mayHaveChanged |= request.IsAdminChange && attempt.Outcome == AttemptOutcome.Unknown;
            isUncertain |= request.WriteId is not null && attempt.Outcome == AttemptOutcome.Unknown;
            _servers.Failed(server);
            tried.Failed(server, attempt.Reason, attempt.Response?.Error.Message, attempt.Fault);
            lastError = attempt.Response ?? lastError;
            var pause = _policy.PauseAfter(
                attempts, _servers.Count, attempt.WasRefused, attempt.Response?.RetryAfter, Random.Shared.NextDouble());
            var isRejectedWrite = request.WriteId is not null && lastError is not null && !isUncertain;
            var reserve = TimeSpan.FromTicks(isRejectedWrite ? Math.Min(ShortestWriteRetry.Ticks, timeout.Ticks / 2) : 0);
            if (_time.GetElapsedTime(started) + pause + reserve >= timeout)
                throw Unavailable(tried, lastError, isUncertain, mayHaveChanged);
            if (pause > TimeSpan.Zero)
                await tried.AwaitAsync(Task.Delay(pause, _time, cancellationToken));
        }
    }

    /// <summary>Streams the response lines from the first server that responds, until the response ends or the caller cancels.</summary>
    public async Task TailAsync(KvRequest request, TimeSpan limit, Action<string> onLine, CancellationToken cancellationToken)
    {
        var tried = Begin(limit * _servers.Count);
        var turns = TurnsOf(limit);
        while (turns.TryDequeue(out var turn))
        {
            var server = turn.Server;
            try
            {
                using var message = CreateMessage(request, server, turn.Limit, isRetry: false);
                var sent = HttpFor(server).SendAsync(message, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
                using var response = await tried.AwaitAsync(server, sent.WaitAsync(turn.Limit, _time, cancellationToken));
                if (!response.IsSuccessStatusCode)
                {
                    var body = await response.Content.ReadAsByteArrayAsync(cancellationToken);
                    throw AdminQuery.Refusal(ReadResponse(response, server, body, isRetry: false));
                }

                using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
                while (await lines.ReadLineAsync(cancellationToken) is { } line)
                    onLine(line);
                return;
            }
            catch (OperationCanceledException error) when (IsConnectTimeout(error))
            {
                _slowServers[server] = true;
                tried.Failed(server, NoConnection);
                if (limit > ConnectLimit)
                    turns.Enqueue((server, limit - ConnectLimit));
            }
            catch (Exception error) when (error is HttpRequestException or IOException or TimeoutException)
            {
                tried.Failed(server, error.GetBaseException().Message, fault: ConnectionFaults.Of(error));
            }
        }

        throw Unavailable(tried, lastError: null);
    }

    public void Dispose()
    {
        _http.Dispose();
        if (_slowHttp.IsValueCreated)
            _slowHttp.Value.Dispose();
    }

    /// <summary>Redirects are off because status 300 reports siblings. The proxy is off because servers are usually nearby.</summary>
    private HttpClient CreateHttp(TimeSpan connectLimit) => new(_cluster.Wrap(new NodeAffinityHandler(new SocketsHttpHandler
    {
        SslOptions = _access.ToTls(),
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ConnectCallback = SocketConnector.ConnectHttpAsync,
        ConnectTimeout = connectLimit,
    })))
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    private HttpClient HttpFor(Uri server) => _slowServers.ContainsKey(server) ? _slowHttp.Value : _http;

    private Queue<(Uri Server, TimeSpan Limit)> TurnsOf(TimeSpan limit) => new(_servers.Servers.Select(server => (server, limit)));

    /// <summary>True if <see cref="ConnectLimit"/> has passed, in which case the request was not sent.</summary>
    private static bool IsConnectTimeout(OperationCanceledException error) => error.InnerException is TimeoutException;

    private TriedServers Begin(TimeSpan limit) =>
        new(_notice is null ? null : text => Interlocked.Exchange(ref _notice, null)?.Invoke(text), limit, _time);

    private async Task<Attempt> TryAsync(KvRequest request, Uri server, TimeSpan limit, bool isRetry, CancellationToken cancellationToken)
    {
        using var timer = new CancellationTokenSource(limit + (request.IsLongRunning ? Transact.RetryWindow : Grace), _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            using var message = CreateMessage(request, server, limit, isRetry);
            using var response = await HttpFor(server).SendAsync(message, HttpCompletionOption.ResponseContentRead, either.Token);
            var body = await response.Content.ReadAsByteArrayAsync(either.Token);
            return new Attempt(ReadResponse(response, server, body, isRetry));
        }
        catch (OperationCanceledException error) when (IsConnectTimeout(error) && !either.IsCancellationRequested)
        {
            _slowServers[server] = true;
            return new Attempt(null, NoConnection) { IsSlowToConnect = true, IsUnsent = true };
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new Attempt(null, "timed out") { Fault = ConnectionFault.TimedOut };
        }
        catch (Exception error) when (error is HttpRequestException or IOException && !cancellationToken.IsCancellationRequested)
        {
            var refused = error.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            return new Attempt(null, refused ? "connection refused" : error.GetBaseException().Message, WasRefused: refused)
            {
                Fault = ConnectionFaults.Of(error),
                IsUnsent = (error as HttpRequestException)?.HttpRequestError
                    is HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError,
            };
        }
    }

    private HttpRequestMessage CreateMessage(KvRequest request, Uri server, TimeSpan limit, bool isRetry)
    {
        var milliseconds = Math.Max(1, (long)limit.TotalMilliseconds);
        var separator = request.Target.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        var timeout = request.TakesTimeout ? string.Create(CultureInfo.InvariantCulture, $"{separator}timeout={milliseconds}") : "";
        var message = new HttpRequestMessage(request.Method, new Uri(server, $".{request.Target}{timeout}"));
        // If the connection closes, HttpClient silently resends a request without content, which would hide an attempt of a write.
        if (request.Body is not null || request.WriteId is not null)
        {
            message.Content = new ReadOnlyMemoryContent(request.Body.GetValueOrDefault());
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
            ContentType = response.Content.Headers.ContentType?.MediaType,
            ETag = Header(HeaderNames.ETag),
            Context = Header(HeaderNames.Context),
            Version = Header(HeaderNames.Version),
            Cursor = Header(HeaderNames.Cursor),
            IsIncomplete = Header(HeaderNames.Incomplete) == "true",
            IsSloppy = Header(HeaderNames.Sloppy) == "true",
            IsRemote = Header(HeaderNames.Remote) == "true",
            UnseenReplaced = CountIn(Header(HeaderNames.UnseenReplaced)),
            Siblings = CountIn(Header(HeaderNames.Siblings)),
            RetryAfter = response.Headers.RetryAfter?.Delta,
            IsRetried = isRetry,
        };
    }

    private static int CountIn(string? header) =>
        int.TryParse(header, NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : 0;

    /// <summary>Reports the last error response, which is the most informative. If no server responded, lists the attempts.</summary>
    private static CliException Unavailable(
        TriedServers tried, KvResponse? lastError, bool isUncertain = false, bool mayHaveChanged = false)
    {
        var warning = mayHaveChanged ? "The change may have been applied; check before you repeat it. " : "";
        if (isUncertain && lastError is { Outcome: AttemptOutcome.NotApplied })
            return CliException.UncertainWrite(lastError.Error.Error);
        if (lastError is not null)
        {
            var (error, message) = lastError.Error;
            const string NextStep = "Retries failed until the timeout. Run `akkakv status` to see which nodes are down or read-only.";
            return new CliException(ExitCode.Unavailable, message, warning + NextStep, error) { IsOutcomeUnknown = isUncertain };
        }

        var advice = (isUncertain ? "The write may have been applied. " : warning) + ConnectionFaults.NextStepAfter(tried.Fault);
        return new CliException(ExitCode.Unavailable, $"No server responded: {tried}.", advice, "NoServer")
        {
            IsOutcomeUnknown = isUncertain,
        };
    }

    /// <summary>The result of one attempt: a response, or the reason why there is none.</summary>
    private readonly record struct Attempt(KvResponse? Response, string? Failure = null, bool WasRefused = false)
    {
        public bool IsSlowToConnect { get; init; }

        public bool IsUnsent { get; init; }

        public ConnectionFault Fault { get; init; }

        public AttemptOutcome Outcome => Response?.Outcome ?? (IsUnsent ? AttemptOutcome.NotApplied : AttemptOutcome.Unknown);

        public string Reason => Failure ?? Response!.Error.Error;
    }
}
