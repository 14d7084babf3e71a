using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace AkkaKv.Protocol;

/// <summary>
/// A client for applications outside the cluster, over Akka.Remote. It gets the ring from any node, and sends requests straight to the owners of
/// their keys. If a node is lost, refuses, or does not answer, the client sends the request to the next node. It marks such a write as a retry, so
/// that it takes effect once. Thread-safe.
/// </summary>
/// <remarks>
/// Arguments are copied before a call returns. The client bounds how many requests are with nodes
/// (<see cref="AkkaKvClientOptions.RequestsInFlight"/>), and how many wait for their turn (<see cref="AkkaKvClientOptions.RequestsWaiting"/>).
/// Callers that await their answers are slowed down; beyond the second bound, requests fail with <see cref="Overloaded"/>. Cancellation ends the
/// wait, not the request: a cancelled write may still take effect.
/// </remarks>
/// <example>
/// <code>
/// await using var kv = AkkaKvClient.Connect("127.0.0.1:4053", "127.0.0.1:4054");
/// await kv.PutAsync("name", "john");
/// Found? found = await kv.GetAsync("name");
/// </code>
/// </example>
public sealed class AkkaKvClient : IAkkaKvClient
{
    private readonly ActorSystem? _owned;
    private readonly AkkaDialer _dialer;
    private readonly ClientLoop _loop;
    private readonly RequestSender _requests;
    private readonly AkkaKvOptions _options;

    private AkkaKvClient(ActorSystem system, ActorSystem? owned, IReadOnlyList<string> contacts, AkkaKvClientOptions options)
    {
        if (contacts.Count == 0) throw new ArgumentException("Name at least one node as host:port.", nameof(contacts));
        _owned = owned;
        ArgumentOutOfRangeException.ThrowIfLessThan(options.RequestsInFlight, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfNegative(options.RequestsWaiting, nameof(options));
        _options = options.ToOptions(contacts);
        ProtocolSerializer.AddTo(system);
        _dialer = new AkkaDialer(system, options.Tls);
        _loop = new ClientLoop(contacts, options.ToSettings(), _dialer);
        _requests = new RequestSender(_loop);
        system.RegisterOnTermination(_loop.Close);
    }

    /// <summary>A client with its own actor system, on a free port of the loopback interface.</summary>
    /// <param name="contacts">The addresses of some nodes, as host:port with the Akka port.</param>
    public static AkkaKvClient Connect(params string[] contacts) => Connect(contacts, new AkkaKvClientOptions());

    /// <summary>A client with its own actor system.</summary>
    /// <param name="contacts">The addresses of some nodes, as host:port with the Akka port.</param>
    /// <param name="options">Timeouts, bounds and TLS.</param>
    /// <param name="host">The address at which nodes reach this process.</param>
    public static AkkaKvClient Connect(IReadOnlyList<string> contacts, AkkaKvClientOptions options, string host = "127.0.0.1")
    {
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
                  hostname = "{{host}}"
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

    /// <summary>A client in an existing actor system, which must have remoting. Disposing the client leaves the actor system running.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="contacts">The addresses of some nodes, as host:port with the Akka port.</param>
    /// <param name="options">Timeouts and bounds; null for the defaults.</param>
    public static AkkaKvClient Create(ActorSystem system, IReadOnlyList<string> contacts, AkkaKvClientOptions? options = null) =>
        new(system, null, contacts, options ?? new AkkaKvClientOptions());

    /// <summary>Stores text, as UTF-8.</summary>
    /// <exception cref="AkkaKvException">The value was not stored, or the outcome is unknown.</exception>
    public Task<Written> PutAsync(string key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(UnicodeText.ToUtf8(key, "key"), UnicodeText.ToUtf8(value, "value"), cancellationToken);

    /// <summary>Stores bytes.</summary>
    /// <exception cref="AkkaKvException">The value was not stored, or the outcome is unknown.</exception>
    public Task<Written> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        key.Length is 0 or > KeyLimits.MaximumBytes
            ? PutAsync(new Put(key, value), cancellationToken)
            : _requests.PutAsync(key.Span, value.Span, cancellationToken);

    /// <summary>Stores a value with the options of the request, such as context, W and condition.</summary>
    /// <exception cref="AkkaKvException">The value was not stored, or the outcome is unknown.</exception>
    public Task<Written> PutAsync(Put put, CancellationToken cancellationToken = default) => _requests.BeginAsync<Written>(put, true, cancellationToken)!;

    /// <summary>Reads a key; null if it has no value.</summary>
    /// <exception cref="AkkaKvException">The key could not be read.</exception>
    public Task<Found?> GetAsync(string key, CancellationToken cancellationToken = default) =>
        GetAsync(UnicodeText.ToUtf8(key, "key"), cancellationToken);

    /// <inheritdoc cref="GetAsync(string,CancellationToken)"/>
    public Task<Found?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        key.Length is 0 or > KeyLimits.MaximumBytes
            ? GetAsync(new Get(key), cancellationToken)
            : _loop.SendAsync<Found>(MessageKind.Get, RequestEncoder.Get(key.Span), Token.Of(key.Span), null, true, cancellationToken);

    /// <summary>Reads a key with the options of the request, such as R and context; null if it has no value.</summary>
    /// <exception cref="AkkaKvException">The key could not be read.</exception>
    public Task<Found?> GetAsync(Get get, CancellationToken cancellationToken = default) => _requests.BeginAsync<Found>(get, true, cancellationToken);

    /// <summary>Deletes a key's value, if it has one.</summary>
    /// <exception cref="AkkaKvException">The value was not deleted, or the outcome is unknown.</exception>
    public Task<Deleted> DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        DeleteAsync(new Delete(key), cancellationToken);

    /// <inheritdoc cref="DeleteAsync(string,CancellationToken)"/>
    public Task<Deleted> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        DeleteAsync(new Delete(key), cancellationToken);

    /// <summary>Deletes a key's value with the options of the request, such as context, W and condition.</summary>
    /// <exception cref="AkkaKvException">The value was not deleted, or the outcome is unknown.</exception>
    public Task<Deleted> DeleteAsync(Delete delete, CancellationToken cancellationToken = default) =>
        _requests.BeginAsync<Deleted>(delete, true, cancellationToken)!;

    /// <summary>Reads several keys. The replies are in the order of the keys: <see cref="Found"/>, <see cref="NotFound"/> or a failure.</summary>
    /// <exception cref="AkkaKvException">The request as a whole exceeds a bound. If a single key fails, its reply is the failure.</exception>
    public Task<MultiReply> MultiGetAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
        MultiGetAsync(new MultiGet([.. keys.Select(key => new Get(key))]), cancellationToken);

    /// <inheritdoc cref="MultiGetAsync(IEnumerable{string},CancellationToken)"/>
    public Task<MultiReply> MultiGetAsync(IEnumerable<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken = default) =>
        MultiGetAsync(new MultiGet([.. keys.Select(key => new Get(key))]), cancellationToken);

    /// <inheritdoc cref="MultiGetAsync(IEnumerable{string},CancellationToken)"/>
    public Task<MultiReply> MultiGetAsync(MultiGet gets, CancellationToken cancellationToken = default) => SendAllAsync(gets, cancellationToken);

    /// <summary>
    /// Stores several values independently: some may be stored and others not. The replies are in the order of the values: <see cref="Written"/> or a
    /// failure.
    /// </summary>
    /// <exception cref="AkkaKvException">The request as a whole exceeds a bound. If a single key fails, its reply is the failure.</exception>
    public Task<MultiReply> MultiPutAsync(IEnumerable<KeyValuePair<string, string>> values, CancellationToken cancellationToken = default) =>
        MultiPutAsync(
            new MultiPut([.. values.Select(pair => new Put(pair.Key, pair.Value))]), cancellationToken);

    /// <inheritdoc cref="MultiPutAsync(IEnumerable{KeyValuePair{string, string}},CancellationToken)"/>
    public Task<MultiReply> MultiPutAsync(
        IEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> values, CancellationToken cancellationToken = default) =>
        MultiPutAsync(new MultiPut([.. values.Select(pair => new Put(pair.Key, pair.Value))]), cancellationToken);

    /// <summary>Puts and deletes several keys independently. The replies are in the order of the requests.</summary>
    /// <exception cref="AkkaKvException">The request as a whole exceeds a bound. If a single key fails, its reply is the failure.</exception>
    public Task<MultiReply> MultiPutAsync(MultiPut writes, CancellationToken cancellationToken = default) => SendAllAsync(writes, cancellationToken);

    /// <summary>Sends a request and returns its reply, also if that is a failure. Cancellation ends the wait, not the request.</summary>
    public Task<ClientReply> SendAsync(ClientRequest request, CancellationToken cancellationToken = default) =>
        _requests.BeginAsync<ClientReply>(request, false, cancellationToken)!;

    /// <inheritdoc/>
    AkkaKvOptions IAkkaKvClient.Options => _options;

    /// <inheritdoc/>
    Task<ClientReply> IAkkaKvClient.SendAsync(IClientRequest request, CancellationToken cancellationToken) => _requests.SendAsync(request, cancellationToken);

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
