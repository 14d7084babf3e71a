using System.Diagnostics;
using System.Runtime.InteropServices;

namespace AkkaKv.Protocol;

/// <summary>
/// The client's I/O thread, which owns all sockets and does not use Akka. Any thread can submit requests. Requests from one event loop
/// iteration are sent together, and they complete on the thread pool, or on the thread of their <see cref="SynchronousCall"/>.
/// </summary>
/// <remarks>
/// <code>
/// SendAsync          any thread    encoded request -> SubmissionQueue
/// end of iteration   loop          queued requests -> one frame per node, one send per socket
/// responses          loop          frames -> completed requests -> CompletionBatch, on the thread pool
/// </code>
/// Bounded by <see cref="ClientSettings.RequestsInFlight"/> and <see cref="ClientSettings.RequestsWaiting"/>. The loop's thread owns all
/// state except the request counts and the submissions.
/// </remarks>
internal sealed class ClientLoop : IClientPort, IAsyncDisposable
{
    private const int TickMilliseconds = 20;
    private const int SlowCheckMilliseconds = 5;

    /// <summary>A continuation that blocks delays the rest of its <see cref="CompletionBatch"/> by one or two of these periods.</summary>
    private const int SpreadMilliseconds = 2;

    private static readonly TimeSpan DialLimit = TimeSpan.FromSeconds(2);
    private static readonly Action<object> _tick = static client => ((ClientLoop)client).Tick();
    private static readonly Action<object> _checkSlowNodes = static client => ((ClientLoop)client).CheckSlowNodes();
    private static readonly Action<object> _pump = static client => ((ClientLoop)client).Pump();
    private static readonly Action<object> _completeFinished = static client => ((ClientLoop)client).CompleteFinished();
    private static readonly Action<object> _takeSubmitted = static client => ((ClientLoop)client).TakeSubmitted();
    private static readonly Action<object> _spreadWatched = static client => ((ClientLoop)client).SpreadWatched();

    private readonly EventLoop _loop = new("akkakv-client");
    private readonly SubmissionQueue _submitted;
    private readonly Action<PendingRequest> _cancel;
    private readonly INodeDialer _dialer;
    private readonly HttpTransport? _http;
    private readonly ClientSettings _settings;
    private readonly ClientDispatcher _dispatcher;

    /// <summary>Connections that are waiting for a response to their hello.</summary>
    private readonly HashSet<LaneConnection> _awaitingWelcome = [];
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<FinishedRequest> _finished = [];
    private readonly CancellationTokenSource _closing = new();
    private readonly PoolMonitor _pool = new();
    private readonly StandbyCompleter _standby = new();

    /// <summary>The HTTP requests that may still be waiting for the pool. The links limit their number.</summary>
    private readonly List<HttpExchange> _exchanges = [];

    /// <summary>The batches that the running timer will spread, and those that wait for the next timer.</summary>
    private List<CompletionBatch> _watched = [];
    private List<CompletionBatch> _unwatched = [];
    private int _requests;
    private int _blockingRequests;
    private bool _isPumpDue;
    private bool _isSlowCheckDue;
    private volatile bool _isClosed;
    private volatile bool _hasOpenLane;

    /// <summary>Starts a client, which begins to connect to its nodes.</summary>
    /// <param name="contacts">Addresses for <paramref name="dialer"/> or <paramref name="http"/>.</param>
    /// <param name="settings">Timeouts and limits.</param>
    /// <param name="dialer">Connects to nodes.</param>
    /// <param name="http">Required if a contact is an HTTP address.</param>
    public ClientLoop(IReadOnlyList<string> contacts, ClientSettings settings, INodeDialer dialer, HttpTransport? http = null)
    {
        (_dialer, _settings, _http) = (dialer, settings, http);
        _submitted = new SubmissionQueue(() => _loop.Post(_takeSubmitted, this));
        _cancel = request => Dispatch(() => _dispatcher!.Cancel(request));
        _dispatcher = new ClientDispatcher(contacts, settings, this, Random.Shared);
        _loop.Post(_tick, this);
    }

    /// <summary>Canceled when the client closes.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>Whether a lane was open at the last tick.</summary>
    public bool HasOpenLane => _hasOpenLane;

    /// <inheritdoc cref="IAkkaKvClient.DataCenter"/>
    public AkkaKvDataCenter? DataCenter => _dispatcher.Links.DataCenters.Selection;

    private bool NeedsBlockingHttp => Volatile.Read(ref _blockingRequests) > 0 && _pool.IsStarved;

    /// <summary>Sends a request. Failures are returned as replies.</summary>
    /// <param name="kind">The kind of the body.</param>
    /// <param name="body">The encoded request.</param>
    /// <param name="token">The token of the request's key.</param>
    /// <param name="timeout">How long the request may take; null for <see cref="ClientSettings.Timeout"/>.</param>
    /// <param name="cancellationToken">Stops the wait, not the request.</param>
    /// <param name="span">Tagged with the responding node; null if tracing is off.</param>
    /// <param name="writer">See <see cref="PendingRequest.Writer"/>.</param>
    /// <param name="failsFast">See <see cref="PendingRequest.FailsFast"/>.</param>
    /// <param name="ageMilliseconds">See <see cref="PendingRequest.AgeWhenTaken"/>.</param>
    public Task<ClientReply> SendAsync(
        MessageKind kind, byte[] body, Token token, TimeSpan? timeout, CancellationToken cancellationToken,
        Activity? span = null, (WriterPool Pool, WriteId Id)? writer = null, bool failsFast = false, int ageMilliseconds = 0)
    {
        var deadline = _dispatcher.Now + (long)(timeout ?? _settings.Timeout).TotalMilliseconds;
        var request = new PendingRequest(kind, body, token, deadline)
        {
            Span = span,
            FailsFast = failsFast,
            Writer = writer,
            AgeWhenTaken = ageMilliseconds,
        };
        Start(request, cancellationToken);
        return request.Task;
    }

    /// <summary>Sends a valid transaction. Failures are returned as replies.</summary>
    public Task<ClientReply> SendAsync(Transact transaction, Token token, Activity? span, CancellationToken cancellationToken)
    {
        var timeout = transaction.Timeout ?? _settings.Timeout;
        var isLarge = TransactionLimits.IsLarge(transaction);
        // The transport carries a much longer deadline for a large transaction, so the node needs its timeout separately.
        var nodeTimeout = Math.Clamp(timeout.TotalMilliseconds, 1, RequestLimits.MaximumTimeout.TotalMilliseconds);
        var body = ProtocolCodec.Encode(isLarge ? transaction with { Timeout = TimeSpan.FromMilliseconds(nodeTimeout) } : transaction);
        var deadline = _dispatcher.Now + (long)timeout.TotalMilliseconds;
        var request = new PendingRequest(MessageKind.Transact, body, token, deadline)
        {
            Span = span,
            IsLargeTransaction = isLarge,
        };
        Start(request, cancellationToken);
        return request.Task;
    }

    /// <inheritdoc cref="IAkkaKvClient.WatchAsync"/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, AkkaKvOptions options, CancellationToken cancellationToken) =>
        ResumingWatch.ReadAsync(new WatchSender(this, _http).AttemptAsync, request, options, cancellationToken);

    public void StartWatch(PendingWatch watch) => Dispatch(() => _dispatcher.Watches.Start(watch, _dispatcher.Now));

    public void ContinueWatch(PendingWatch watch) => Dispatch(() => _dispatcher.Watches.Continue(watch, _dispatcher.Now));

    public void CancelWatch(PendingWatch watch) => Dispatch(() => _dispatcher.Watches.Cancel(watch));

    /// <inheritdoc cref="ClusterLinks.ReachedOtherCluster"/>
    public void ReachedOtherCluster(HttpLink link) => Dispatch(() => _dispatcher.Links.ReachedOtherCluster(link));

    /// <summary>Starts closing the client. Pending requests fail with <see cref="NotReady"/>.</summary>
    public void Close()
    {
        if (!_isClosed) _loop.Post(static client => ((ClientLoop)client).End(), this);
    }

    /// <summary>Closes the client and waits until it has ended.</summary>
    public async ValueTask DisposeAsync()
    {
        Close();
        await _closed.Task.ConfigureAwait(false);
    }

    string? IClientPort.AddressOf(ClientRingMember member) => _dialer.AddressOf(member);

    void IClientPort.Hello(string address, LaneHello hello) => _ = DialAsync(address, hello);

    void IClientPort.Send(LaneLink link, IProtocolMessage message) => link.Connection?.Send(message);

    void IClientPort.Probe(HttpLink link) => StartExchange(new HttpExchange(blocks => ProbeAsync(link, blocks), isRepeatable: true));

    void IClientPort.Post(HttpLink link, IReadOnlyList<LaneItem> batch)
    {
        var clusterId = _dispatcher.Links.ClusterId;
        StartExchange(new HttpExchange(blocks => PostAsync(link, clusterId, batch, blocks), isRepeatable: false));
    }

    void IClientPort.Complete(PendingRequest request, ClientReply reply)
    {
        if (request.Caller is { } caller && TryWake(caller, request, reply)) return;
        if (_finished.Count == 0) _loop.Post(LoopStage.Send, _completeFinished, this);
        _finished.Add(new FinishedRequest(request, reply));
    }

    /// <summary>Lets a synchronous caller complete its own request. Returns false if it has stopped waiting.</summary>
    private bool TryWake(SynchronousCall caller, PendingRequest request, ClientReply reply)
    {
        Interlocked.Decrement(ref _blockingRequests);
        return caller.TryPost(() =>
        {
            Interlocked.Decrement(ref _requests);
            request.Complete(reply);
        });
    }

    private void Start(PendingRequest request, CancellationToken cancellationToken)
    {
        request.CancelWith(_cancel, cancellationToken);
        // The caller does not have the task yet, so completing it here runs no continuation.
        if ((request.IsCanceled ? new RequestTimeout(0, 0) : Admit(request)) is { } failure) request.Complete(failure);
        else Submit(request);
    }

    /// <summary>Counts a request as pending, or returns why it is rejected.</summary>
    private RequestFailure? Admit(PendingRequest request)
    {
        if (_isClosed) return NotReady.ClientDisposed;
        var limit = request.IsLargeTransaction ? TransactionLimits.MaximumRequestBytes : LaneInbox.MaximumMessageBytes;
        if (request.Body.Length > limit) return new RequestTooLarge(request.Body.Length, limit);
        if (Interlocked.Increment(ref _requests) <= _settings.RequestsInFlight + _settings.RequestsWaiting) return null;
        Interlocked.Decrement(ref _requests);
        return new Overloaded(TimeSpan.FromMilliseconds(100))
        {
            ClientMessage = "This client has too many unfinished requests. Wait for some of them before you send more.",
        };
    }

    private void Submit(PendingRequest request)
    {
        if (request.Caller is not null) Interlocked.Increment(ref _blockingRequests);
        _submitted.Add(request);
        // The loop may have ended before it took this request.
        if (_isClosed) FailSubmitted();
    }

    private void TakeSubmitted()
    {
        if (_isClosed) return;
        _submitted.TakeAll((Dispatcher: _dispatcher, _dispatcher.Now), static (request, to) => to.Dispatcher.Accept(request, to.Now));
        PumpSoon();
    }

    private void FailSubmitted() => _submitted.TakeAll(
        _submitted, static (request, queue) => new CompletionBatch([new FinishedRequest(request, NotReady.ClientDisposed)], queue).Start());

    private void Tick()
    {
        if (_isClosed) return;
        _dispatcher.Tick();
        _hasOpenLane = _dispatcher.Links.HasOpenLane;
        CheckPool();
        PumpSoon();
        _loop.PostAfter(TickMilliseconds, _tick, this);
    }

    /// <summary>Moves the work that waits for a starved thread pool to other threads.</summary>
    private void CheckPool()
    {
        _exchanges.RemoveAll(static exchange => !exchange.CanMove);
        if (_standby.HasWork || Volatile.Read(ref _blockingRequests) > 0) _pool.Probe();
        _standby.SetActive(_pool.IsStarved);
        if (!NeedsBlockingHttp) return;
        foreach (var exchange in _exchanges) exchange.StartOnOwnThread();
    }

    /// <summary>Pumps once at the end of the iteration, so that its requests are sent together.</summary>
    private void PumpSoon()
    {
        if (_isPumpDue) return;
        _isPumpDue = true;
        _loop.Post(LoopStage.Send, _pump, this);
    }

    private void Pump()
    {
        _isPumpDue = false;
        if (_isClosed) return;
        _dispatcher.Pump();
        if (_isSlowCheckDue || !_dispatcher.HasRequestsInFlight) return;
        _isSlowCheckDue = true;
        _loop.PostAfter(SlowCheckMilliseconds, _checkSlowNodes, this);
    }

    private void CheckSlowNodes()
    {
        _isSlowCheckDue = false;
        if (_isClosed) return;
        _dispatcher.CheckSlowNodes();
        PumpSoon();
    }

    /// <summary>Passes the iteration's finished requests to the thread pool.</summary>
    private void CompleteFinished()
    {
        Interlocked.Add(ref _requests, -_finished.Count);
        for (var start = 0; start < _finished.Count; start += CompletionBatch.Limit)
        {
            var count = Math.Min(CompletionBatch.Limit, _finished.Count - start);
            var batch = new CompletionBatch(CollectionsMarshal.AsSpan(_finished).Slice(start, count).ToArray(), _submitted);
            batch.Start();
            _standby.Add(batch);
            if (count > 1) _unwatched.Add(batch);
        }

        _finished.Clear();
        if (_isClosed) SpreadAll();
        else WatchBatches();
    }

    /// <summary>Gives the new batches one period to finish. They share a timer, because each timer wakes the loop.</summary>
    private void WatchBatches()
    {
        if (_watched.Count > 0 || _unwatched.Count == 0) return;
        (_watched, _unwatched) = (_unwatched, _watched);
        _loop.PostAfter(SpreadMilliseconds, _spreadWatched, this);
    }

    private void SpreadWatched()
    {
        foreach (var batch in _watched) batch.Spread();
        _watched.Clear();
        WatchBatches();
    }

    /// <summary>The loop is ending, so its timers will not fire.</summary>
    private void SpreadAll()
    {
        foreach (var batch in _watched.Concat(_unwatched)) batch.Spread();
    }

    /// <summary>HttpClient does part of its work synchronously, which must not hold up the loop.</summary>
    private void StartExchange(HttpExchange exchange)
    {
        if (NeedsBlockingHttp) exchange.StartOnOwnThread();
        else exchange.StartOnPool();
        _exchanges.Add(exchange);
    }

    private async Task PostAsync(HttpLink link, Guid? clusterId, IReadOnlyList<LaneItem> batch, bool blocks)
    {
        var result = await _http!
            .PostAsync(link.Address, clusterId, batch, item => Dispatch(() => _dispatcher.Received(link, item)), blocks)
            .ConfigureAwait(false);
        Dispatch(() => _dispatcher.BatchEnded(link, batch, result));
    }

    private async Task ProbeAsync(HttpLink link, bool blocks)
    {
        try
        {
            var info = await _http!.ProbeAsync(link.Address, blocks).ConfigureAwait(false);
            Dispatch(() => _dispatcher.Links.Probed(link, info, _dispatcher.Now));
        }
        catch (IOException e)
        {
            Dispatch(() => _dispatcher.Links.ProbeFailed(link, e.Message, _dispatcher.Now));
        }
    }

    private async Task DialAsync(string address, LaneHello hello)
    {
        using var limit = new CancellationTokenSource(DialLimit);
        try
        {
            var (connection, welcome) = await _dialer.DialAsync(address, hello, _loop, limit.Token).ConfigureAwait(false);
            Do(() => Connected(connection, welcome));
            // The loop may have ended before it took this connection.
            if (_isClosed) connection.Dispose();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The dispatcher sends the next hello after a while.
            if (e is IOException) Dispatch(() => _dispatcher.Links.Refused(new LaneRefused(hello.Session, e.Message), _dispatcher.Now));
        }
    }

    private void Connected(LaneConnection connection, LaneWelcome? welcome)
    {
        if (_isClosed) return;
        connection.Listen(
            message =>
            {
                if (_loop.IsHere) Received(connection, message);
                else Do(() => Received(connection, message));
            },
            _ => Do(() => Ended(connection)));
        _awaitingWelcome.Add(connection);
        if (welcome is not null) Received(connection, welcome);
        else _loop.PostAfter((int)DialLimit.TotalMilliseconds, _ => GiveUp(connection), this);
    }

    private void Received(LaneConnection connection, IProtocolMessage message)
    {
        if (_isClosed) return;
        switch (message)
        {
            case LaneFrame frame:
                _dispatcher.Received(frame);
                break;
            case LaneAck ack:
                _dispatcher.Acknowledged(ack);
                break;
            case LaneWelcome welcome when _awaitingWelcome.Remove(connection):
                _dispatcher.Links.Welcomed(welcome, connection, _dispatcher.Now);
                break;
            case LaneRefused refused:
                _dispatcher.Links.Refused(refused, _dispatcher.Now);
                GiveUp(connection);
                break;
        }

        PumpSoon();
    }

    private void Ended(LaneConnection connection)
    {
        _awaitingWelcome.Remove(connection);
        _dispatcher.Links.Disconnected(connection, _dispatcher.Now);
        PumpSoon();
    }

    private void GiveUp(LaneConnection connection)
    {
        if (_awaitingWelcome.Remove(connection)) connection.Dispose();
    }

    private void End()
    {
        if (_isClosed) return;
        _isClosed = true;
        FailSubmitted();
        SpreadAll();
        _standby.SetActive(false);
        _ = _closing.CancelAsync();
        _dispatcher.Close();
        foreach (var connection in _awaitingWelcome) connection.Dispose();
        _loop.Dispose();
        _closed.SetResult();
    }

    /// <summary>Passes the result of I/O to the dispatcher, from any thread.</summary>
    private void Dispatch(Action step) => Do(() =>
    {
        if (_isClosed) return;
        step();
        PumpSoon();
    });

    private void Do(Action step) => _loop.Post(static step => ((Action)step)(), step);
}
