using System.Diagnostics;

namespace AkkaKv.Protocol;

/// <summary>
/// The client's I/O thread, which owns all sockets and does not use Akka. Any thread can submit requests. Requests from one event loop
/// iteration are sent together, and they complete on the thread pool.
/// </summary>
/// <remarks>
/// <code>
/// SendAsync          any thread    encoded request -> loop
/// end of iteration   loop          queued requests -> one frame per node, one send per socket
/// responses          loop          frames -> completed requests, passed to the thread pool together
/// </code>
/// Bounded by <see cref="ClientSettings.RequestsInFlight"/> and <see cref="ClientSettings.RequestsWaiting"/>. The loop's thread owns all
/// state except the request count.
/// </remarks>
internal sealed class ClientLoop : IClientPort, IAsyncDisposable
{
    private const int TickMilliseconds = 20;

    private static readonly TimeSpan DialLimit = TimeSpan.FromSeconds(2);
    private static readonly Action<object> _tick = static client => ((ClientLoop)client).Tick();
    private static readonly Action<object> _pump = static client => ((ClientLoop)client).Pump();
    private static readonly Action<object> _completeFinished = static client => ((ClientLoop)client).CompleteFinished();

    private readonly EventLoop _loop = new("akkakv-client");
    private readonly Action<object> _take;
    private readonly Action<PendingRequest> _add;
    private readonly INodeDialer _dialer;
    private readonly HttpTransport? _http;
    private readonly ClientSettings _settings;
    private readonly ClientDispatcher _dispatcher;

    /// <summary>Connections that are waiting for a response to their hello.</summary>
    private readonly HashSet<LaneConnection> _awaitingWelcome = [];
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private List<FinishedRequest> _finished = [];
    private int _requests;
    private bool _isPumpDue;
    private volatile bool _isClosed;

    /// <summary>Starts a client, which begins to connect to its nodes.</summary>
    /// <param name="contacts">Addresses for <paramref name="dialer"/> or <paramref name="http"/>.</param>
    /// <param name="settings">Timeouts and limits.</param>
    /// <param name="dialer">Connects to nodes.</param>
    /// <param name="http">Required if a contact is an HTTP address.</param>
    public ClientLoop(IReadOnlyList<string> contacts, ClientSettings settings, INodeDialer dialer, HttpTransport? http = null)
    {
        (_dialer, _settings, _http) = (dialer, settings, http);
        (_take, _add) = (request => Take((PendingRequest)request), Add);
        _dispatcher = new ClientDispatcher(contacts, settings, this, Random.Shared);
        _loop.Post(_tick, this);
    }

    /// <summary>Sends a request.</summary>
    /// <typeparam name="T">The reply that the caller expects; any other reply that is not a failure becomes null.</typeparam>
    /// <param name="kind">The kind of the body.</param>
    /// <param name="body">The encoded request.</param>
    /// <param name="token">The token of the request's key.</param>
    /// <param name="timeout">How long the request may take; null for <see cref="ClientSettings.Timeout"/>.</param>
    /// <param name="throws">True to throw failures, false to return them.</param>
    /// <param name="cancellationToken">Stops the wait, not the request.</param>
    /// <param name="span">Tagged with the responding node; null if tracing is off.</param>
    /// <param name="writer">See <see cref="PendingRequest.Writer"/>.</param>
    /// <param name="failsFast">See <see cref="PendingRequest.FailsFast"/>.</param>
    public Task<T?> SendAsync<T>(
        MessageKind kind, byte[] body, Token token, TimeSpan? timeout, bool throws, CancellationToken cancellationToken,
        Activity? span = null, (WriterPool Pool, WriteId Id)? writer = null, bool failsFast = false)
        where T : ClientReply
    {
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled<T?>(cancellationToken);
        if (_isClosed) return Failed<T>(NotReady.ClientDisposed, throws);
        if (body.Length > LaneInbox.MaximumMessageBytes)
            return Failed<T>(new RequestTooLarge(body.Length, LaneInbox.MaximumMessageBytes), throws);
        if (Interlocked.Increment(ref _requests) > _settings.RequestsInFlight + _settings.RequestsWaiting)
        {
            Interlocked.Decrement(ref _requests);
            return Failed<T>(new Overloaded(TimeSpan.FromMilliseconds(100)), throws);
        }

        var deadline = _dispatcher.Now + (long)(timeout ?? _settings.Timeout).TotalMilliseconds;
        var request = new PendingRequest<T>(kind, body, token, deadline, throws)
        {
            Span = span,
            FailsFast = failsFast,
            Writer = writer,
        };
        request.CancelWith(_add, cancellationToken);
        Add(request);
        return request.Task;
    }

    /// <summary>A failed task: throws or returns the failure, as the caller asked.</summary>
    public static Task<T?> Failed<T>(RequestFailure failure, bool throws)
        where T : ClientReply =>
        throws ? Task.FromException<T?>(new AkkaKvException(failure)) : Task.FromResult(failure as T);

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

    // HttpClient does part of its work synchronously, which must not hold up the loop.
    void IClientPort.Probe(HttpLink link) => _ = Task.Run(() => ProbeAsync(link));

    void IClientPort.Post(HttpLink link, IReadOnlyList<LaneItem> batch) => _ = Task.Run(async () =>
    {
        var result = await _http!.PostAsync(link.Address, batch, item => Dispatch(() => _dispatcher.Received(link, item)))
            .ConfigureAwait(false);
        Dispatch(() => _dispatcher.BatchEnded(link, batch, result));
    });

    void IClientPort.Complete(PendingRequest request, ClientReply reply)
    {
        Interlocked.Decrement(ref _requests);
        if (_finished.Count == 0) _loop.Post(LoopStage.Send, _completeFinished, this);
        _finished.Add(new FinishedRequest(request, reply));
    }

    /// <summary>Submits a request to the loop. Cancellation submits it a second time.</summary>
    private void Add(PendingRequest request)
    {
        _loop.Post(_take, request);
        // The loop may have ended before it took this request.
        if (_isClosed) request.Complete(NotReady.ClientDisposed);
    }

    private void Take(PendingRequest request)
    {
        if (_isClosed)
        {
            request.Complete(NotReady.ClientDisposed);
            return;
        }

        _dispatcher.Accept(request);
        PumpSoon();
    }

    private void Tick()
    {
        if (_isClosed) return;
        _dispatcher.Tick();
        PumpSoon();
        _loop.PostAfter(TickMilliseconds, _tick, this);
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
        if (!_isClosed) _dispatcher.Pump();
    }

    /// <summary>
    /// Completes the iteration's finished requests. Waking a pool thread is the expensive part, so one work item completes them all; the
    /// callers' continuations still run in parallel.
    /// </summary>
    private void CompleteFinished()
    {
        if (_finished is [var (request, reply)])
        {
            request.Complete(reply);
            _finished.Clear();
            return;
        }

        ThreadPool.UnsafeQueueUserWorkItem(
            static all => all.ForEach(one => one.Request.Complete(one.Reply)), _finished, preferLocal: false);
        _finished = [];
    }

    private async Task ProbeAsync(HttpLink link)
    {
        try
        {
            var info = await _http!.ProbeAsync(link.Address).ConfigureAwait(false);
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
            _ => Do(() => Ended(connection)),
            readsPreface: true);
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

/// <summary>A request and its response.</summary>
internal readonly record struct FinishedRequest(PendingRequest Request, ClientReply Reply);
