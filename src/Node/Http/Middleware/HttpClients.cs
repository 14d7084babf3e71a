using System.Collections.Concurrent;
using System.Net;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Connections.Features;

namespace AkkaKv.Node;

/// <summary>Registers an HTTP connection when it sends its first request for keys. Thread-safe.</summary>
internal sealed class HttpClients
{
    private readonly ConcurrentDictionary<string, ClientConnection> _open = new();

    public HttpClients(NodeParts node)
    {
        Node = node;
        ToRouter = (request, timeout) => node.Traffic.Router.AskAsync(request, timeout, resumeOn: EventLoop.Current, isAdmitted: true);
    }

    public NodeParts Node { get; }

    public Func<IProtocolMessage, TimeSpan, Task<ClientReply>> ToRouter { get; }

    /// <summary>Identifies the sender of a request. The result can be used concurrently, which the context cannot.</summary>
    public static HttpSender SenderOf(HttpContext http)
    {
        var clients = http.RequestServices.GetRequiredService<HttpClients>();
        var node = clients.Node.Context;
        var caller = node.Access.IsOff ? Caller.Anonymous : HttpLogin.CallerOf(http);
        var trace = node.Meters.Tracer.IsOn ? TraceParent.Parse(http.Request.Headers.TraceParent, http.Request.Headers.TraceState) : null;
        return new HttpSender(clients, caller, clients.ConnectionOf(http).SourceOf(caller, ReverseProxy.ClientOf(http)), trace);
    }

    private ClientConnection ConnectionOf(HttpContext http)
    {
        var id = http.Connection.Id ?? "";
        return _open.TryGetValue(id, out var known) ? known : Open(http, id);
    }

    private ClientConnection Open(HttpContext http, string id)
    {
        var registry = Node.Traffic.Monitor.Clients;
        // A host with another server than Kestrel does not report the end of a connection.
        if (http.Features.Get<IConnectionLifetimeFeature>() is not { ConnectionClosed.CanBeCanceled: true } lifetime) return registry.Local;
        var address = ClientRegistry.TextOf(http.Connection.RemoteIpAddress ?? IPAddress.Loopback, http.Connection.RemotePort);
        var opened = registry.Open("http", address, lifetime.Abort);
        var connection = _open.GetOrAdd(id, opened);
        lifetime.ConnectionClosed.UnsafeRegister(_ => Close(), null);
        return connection;

        void Close()
        {
            _open.TryRemove(id, out _);
            opened.Dispose();
        }
    }
}

/// <summary>Checks, admits and measures the messages of one HTTP request.</summary>
internal readonly struct HttpSender(HttpClients clients, Caller caller, RequestSource source, TraceParent? trace)
{
    public NodeParts Node => clients.Node;

    public Func<IProtocolMessage, TimeSpan, Task<ClientReply>> ToRouter => clients.ToRouter;

    /// <summary>Returns null if the caller has the right to a request. A denial counts as one of its errors.</summary>
    public RequestFailure? Check(IProtocolMessage request)
    {
        var denial = Node.Context.Access.Check(caller, request, source.Ip);
        return denial is null ? null : Node.Traffic.Messages.Deny(source, request, denial);
    }

    /// <summary>Sends a request that has been checked, by default to the router.</summary>
    /// <param name="request">The request.</param>
    /// <param name="timeout">Its timeout.</param>
    /// <param name="send">Runs the request once it is admitted.</param>
    /// <param name="upload">The reservation for a body that holds only this request. Its ticket takes it over.</param>
    public Task<ClientReply> SendAsync(
        IProtocolMessage request, TimeSpan timeout, Func<IProtocolMessage, TimeSpan, Task<ClientReply>>? send = null,
        RequestBody.Reservation? upload = null)
    {
        if (request is ClientRequest { IsFromNode: true }) return Node.Traffic.Router.AskAsync(request, timeout, EventLoop.Current);
        var gate = Node.Traffic.Messages;
        var ticket = gate.Arrive(source, request, timeout) with { TraceHeader = trace, Admitted = upload?.HandOver() ?? default };
        return gate.SendAsync(ticket, send ?? clients.ToRouter);
    }

    /// <summary>Responds to a request that has been checked.</summary>
    public Task<ClientReply> DeclareAsync(Declare request, bool isAdmin) =>
        Node.Declarations.HandleAsync(request, caller, source.Ip, isAdmin);

    /// <summary>Counts data that is not part of a message.</summary>
    public void AddBytes(long bytes)
    {
        source.Count(new Usage(0, bytes, 0, 0));
        Node.Traffic.Monitor.LimiterOf(source)?.Reserve(0, bytes, Monotonic.Milliseconds(Node.Context.Time));
    }

    /// <summary>Sends the entries that the caller has the right to, and returns a denial for each of the others.</summary>
    public Task<ClientReply> SendAllowedAsync(
        MultiRequest multi, TimeSpan timeout, Func<IProtocolMessage, TimeSpan, Task<ClientReply>>? send = null)
    {
        var sender = this;
        return Node.Context.Access.SendAsync(caller, multi, source.Ip, allowed => sender.SendAsync(allowed, timeout, send));
    }
}
