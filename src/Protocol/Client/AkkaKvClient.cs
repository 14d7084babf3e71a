using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using AkkaKv.Hosting;

namespace AkkaKv.Protocol;

/// <summary>
/// A client that connects to a cluster from the outside over Akka.Remote. It fetches the ring from any node and sends each request directly
/// to a replica of its key. If that node is down, rejects the request or does not respond, the client retries on the next node. Retried
/// writes are deduplicated and take effect once. This class is thread-safe.
/// </summary>
/// <remarks>
/// <para>Arguments are copied before a call returns. The client limits the number of requests in flight
/// (<see cref="AkkaKvClientOptions.RequestsInFlight"/>) and the number queued (<see cref="AkkaKvClientOptions.RequestsWaiting"/>). Queuing
/// applies backpressure to callers, and requests fail with <see cref="Overloaded"/> once the queue is full. Cancellation stops the wait but
/// not the request, so a canceled write may still take effect.</para>
/// <para>The client splits multi-key requests, sends each key directly to one of its replicas, and retries each key independently. Keys for
/// the same node share frames. The limits of <see cref="MultiRequest"/> apply to the request, but the response size is unlimited.</para>
/// </remarks>
/// <example>
/// <code>
/// await using var kv = AkkaKvClient.Connect("127.0.0.1:4053", "127.0.0.1:4054");
/// await kv.PutAsync("name", "john");
/// Found? found = await kv.GetAsync("name");
/// </code>
/// </example>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AkkaKvClient : IAkkaKvClient
{
    private readonly ActorSystem? _owned;
    private readonly AkkaDialer _dialer;
    private readonly ClientLoop _loop;
    private readonly RequestSender _requests;
    private readonly AkkaKvOptions _options;

    private AkkaKvClient(ActorSystem system, ActorSystem? owned, IReadOnlyList<string> contacts, AkkaKvClientOptions options)
    {
        if (contacts.Count == 0) throw new ArgumentException("Specify at least one node as host:port.", nameof(contacts));
        _owned = owned;
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestsInFlight, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfNegative(options.RequestsWaiting, nameof(options));
        _options = options.ToOptions(contacts);
        var settings = options.ToSettings() with { Log = new ActorSystemLogger(Logging.GetLogger(system, typeof(AkkaKvClient))) };
        AkkaKvSerialization.AddTo(system);
        _dialer = new AkkaDialer(system, options.Tls);
        _loop = new ClientLoop(contacts, settings, _dialer);
        _requests = new RequestSender(_loop, settings);
        system.RegisterOnTermination(_loop.Close);
    }

    /// <summary>Creates a client with its own actor system, which listens on a free loopback port.</summary>
    /// <param name="contacts">One or more node addresses in host:port form, using the Akka port.</param>
    public static AkkaKvClient Connect(params string[] contacts) => Connect(contacts, new AkkaKvClientOptions());

    /// <summary>Creates a client with its own actor system.</summary>
    /// <param name="contacts">One or more node addresses in host:port form, using the Akka port.</param>
    /// <param name="options">Timeouts, limits and TLS settings.</param>
    /// <param name="host">The address at which nodes can reach this process. With an IPv6 address, node names resolve to IPv6.</param>
    public static AkkaKvClient Connect(IReadOnlyList<string> contacts, AkkaKvClientOptions options, string host = "127.0.0.1")
    {
        var isIPv6 = IPAddress.TryParse(host, out var address) && address.AddressFamily == AddressFamily.InterNetworkV6;
        var config = ConfigurationFactory.ParseString($$"""
            akka {
              actor.provider = remote
              loglevel = WARNING
              # By default, a failed TLS handshake with one node would terminate the actor system.
              coordinated-shutdown.terminate-actor-system = off
              coordinated-shutdown.run-by-actor-system-terminate = off
              stdout-loglevel = OFF
              remote {
                retry-gate-closed-for = 1s
                log-remote-lifecycle-events = off
                dot-netty.tcp {
                  hostname = "{{(isIPv6 ? $"[{address}]" : host)}}"
                  dns-use-ipv6 = {{(isIPv6 ? "on" : "off")}}
                  port = 0
                }
              }
            }
            {{(options.Tls is null ? "" : PeerTls.Hocon)}}
            """);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config));
        var system = ActorSystem.Create("akkakv-client", options.Tls is { } tls ? setup.And(tls.ToSetup()) : setup);
        try
        {
            return new AkkaKvClient(system, system, contacts, options);
        }
        catch
        {
            system.Dispose();
            throw;
        }
    }

    /// <summary>Creates a client in an existing actor system. Disposing the client leaves the actor system running.</summary>
    /// <param name="system">The actor system, which must have remoting enabled.</param>
    /// <param name="contacts">One or more node addresses in host:port form, using the Akka port.</param>
    /// <param name="options">Timeouts and limits, or null for the defaults.</param>
    public static AkkaKvClient Create(ActorSystem system, IReadOnlyList<string> contacts, AkkaKvClientOptions? options = null) =>
        new(system, null, contacts, options ?? new AkkaKvClientOptions());

    /// <summary>Stores a string, encoded as UTF-8.</summary>
    /// <exception cref="AkkaKvException">The value was not stored, or the outcome is unknown.</exception>
    public Task<Written> PutAsync(string key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(UnicodeText.ToUtf8(key, "key"), UnicodeText.ToUtf8(value, "value"), cancellationToken);

    /// <summary>Stores a binary value.</summary>
    /// <exception cref="AkkaKvException">The value was not stored, or the outcome is unknown.</exception>
    public Task<Written> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        _requests.PutAsync(key, value, cancellationToken);

    /// <summary>Stores a value with request options such as a context, W or a condition.</summary>
    /// <exception cref="AkkaKvException">The value was not stored, or the outcome is unknown.</exception>
    public Task<Written> PutAsync(Put put, CancellationToken cancellationToken = default) =>
        _requests.BeginAsync<Written>(put, true, cancellationToken)!;

    /// <summary>Reads a key. Returns null if the key has no value.</summary>
    /// <exception cref="AkkaKvException">The key could not be read.</exception>
    public Task<Found?> GetAsync(string key, CancellationToken cancellationToken = default) =>
        GetAsync(UnicodeText.ToUtf8(key, "key"), cancellationToken);

    /// <inheritdoc cref="GetAsync(string,CancellationToken)"/>
    public Task<Found?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        _requests.GetAsync(key, cancellationToken);

    /// <summary>Reads a key with request options such as R or a context. Returns null if the key has no value.</summary>
    /// <exception cref="AkkaKvException">The key could not be read.</exception>
    public Task<Found?> GetAsync(Get get, CancellationToken cancellationToken = default) =>
        _requests.BeginAsync<Found>(get, true, cancellationToken);

    /// <summary>Deletes a key's value, if it has one.</summary>
    /// <exception cref="AkkaKvException">The value was not deleted, or the outcome is unknown.</exception>
    public Task<Deleted> DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        DeleteAsync(new Delete(key), cancellationToken);

    /// <inheritdoc cref="DeleteAsync(string,CancellationToken)"/>
    public Task<Deleted> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        DeleteAsync(new Delete(key), cancellationToken);

    /// <summary>Deletes a key's value with request options such as a context, W or a condition.</summary>
    /// <exception cref="AkkaKvException">The value was not deleted, or the outcome is unknown.</exception>
    public Task<Deleted> DeleteAsync(Delete delete, CancellationToken cancellationToken = default) =>
        _requests.BeginAsync<Deleted>(delete, true, cancellationToken)!;

    /// <summary>
    /// Reads several keys. Returns one reply per key, in order: <see cref="Found"/>, <see cref="NotFound"/> or a failure.
    /// </summary>
    /// <exception cref="AkkaKvException">The request exceeds a limit. Failures of individual keys are returned as replies.</exception>
    public Task<MultiReply> MultiGetAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
        MultiGetAsync(new MultiGet([.. keys.Select(key => new Get(key))]), cancellationToken);

    /// <inheritdoc cref="MultiGetAsync(IEnumerable{string},CancellationToken)"/>
    public Task<MultiReply> MultiGetAsync(IEnumerable<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken = default) =>
        MultiGetAsync(new MultiGet([.. keys.Select(key => new Get(key))]), cancellationToken);

    /// <inheritdoc cref="MultiGetAsync(IEnumerable{string},CancellationToken)"/>
    public Task<MultiReply> MultiGetAsync(MultiGet gets, CancellationToken cancellationToken = default) =>
        SendAllAsync(gets, cancellationToken);

    /// <summary>
    /// Stores several values. The operation is not atomic: some writes may succeed while others fail. Returns one reply per value, in
    /// order: <see cref="Written"/> or a failure.
    /// </summary>
    /// <exception cref="AkkaKvException">The request exceeds a limit. Failures of individual keys are returned as replies.</exception>
    public Task<MultiReply> MultiPutAsync(
        IEnumerable<KeyValuePair<string, string>> values, CancellationToken cancellationToken = default) =>
        MultiPutAsync(new MultiPut([.. values.Select(pair => new Put(pair.Key, pair.Value))]), cancellationToken);

    /// <inheritdoc cref="MultiPutAsync(IEnumerable{KeyValuePair{string, string}},CancellationToken)"/>
    public Task<MultiReply> MultiPutAsync(
        IEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> values, CancellationToken cancellationToken = default) =>
        MultiPutAsync(new MultiPut([.. values.Select(pair => new Put(pair.Key, pair.Value))]), cancellationToken);

    /// <summary>Stores and deletes several keys. The operation is not atomic. Returns one reply per write, in order.</summary>
    /// <exception cref="AkkaKvException">The request exceeds a limit. Failures of individual keys are returned as replies.</exception>
    public Task<MultiReply> MultiPutAsync(MultiPut writes, CancellationToken cancellationToken = default) =>
        SendAllAsync(writes, cancellationToken);

    /// <summary>
    /// Sends a request and returns its reply. Failures are returned rather than thrown. Cancellation stops the wait but not the request.
    /// </summary>
    public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken = default) =>
        _requests.BeginAsync<ClientReply>(request, false, cancellationToken)!;

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
        _loop.WatchAsync(request, _options, cancellationToken);

    /// <inheritdoc/>
    AkkaKvOptions IAkkaKvClient.Options => _options;

    /// <inheritdoc/>
    public AkkaKvDataCenter? DataCenter => _loop.DataCenter;

    /// <inheritdoc/>
    Task<ClientReply> IAkkaKvClient.SendAsync(IClientRequest request, CancellationToken cancellationToken) =>
        _requests.SendAsync(request, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        await _dialer.CloseAsync().ConfigureAwait(false);
        if (_owned is not null) await _owned.Terminate().ConfigureAwait(false);
    }

    private async Task<MultiReply> SendAllAsync(MultiRequest several, CancellationToken cancellationToken) =>
        await _requests.SendAsync(several, cancellationToken).ConfigureAwait(false) switch
        {
            MultiReply replies => replies,
            var failure => throw new AkkaKvException((RequestFailure)failure),
        };
}
