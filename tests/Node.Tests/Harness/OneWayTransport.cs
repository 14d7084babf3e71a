using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace AkkaKv.Node.Tests;

/// <summary>A transport adapter that makes open connections behave as if the peer had stopped reading messages from them.</summary>
internal sealed class OneWayTransport(Transport inner, ILoggingAdapter log) : Transport, IAssociationEventListener
{
    public const string Hocon = """
        akka.remote.adapters.one-way = "AkkaKv.Node.Tests.OneWayTransport+Provider,AkkaKv.Node.Tests"
        akka.remote.dot-netty.tcp.applied-adapters = ["akkakv", "one-way"]
        """;

    /// <summary>The management command that breaks the existing connections. Later connections work.</summary>
    public const string Break = "break";

    private readonly ConcurrentBag<Handle> _handles = [];
    private readonly TaskCompletionSource<IAssociationEventListener> _listener = new();

    public override string SchemeIdentifier => inner.SchemeIdentifier;

    public override long MaximumPayloadBytes => inner.MaximumPayloadBytes;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (address, listener) = await inner.Listen();
        _ = _listener.Task.ContinueWith(_ => listener.SetResult(this), TaskScheduler.Default);
        return (address, _listener);
    }

    public void Notify(IAssociationEvent ev) =>
        _listener.Task.Result.Notify(ev is InboundAssociation inbound ? new InboundAssociation(Track(inbound.Association)) : ev);

    public override bool IsResponsibleFor(Address remote) => inner.IsResponsibleFor(remote);

    public override async Task<AssociationHandle> Associate(Address remoteAddress) => Track(await inner.Associate(remoteAddress));

    public override Task<bool> Shutdown() => inner.Shutdown();

    public override Task<bool> ManagementCommand(object message)
    {
        if (message is not Break) return inner.ManagementCommand(message);
        foreach (var handle in _handles) handle.IsBroken = true;
        return Task.FromResult(!_handles.IsEmpty);
    }

    private Handle Track(AssociationHandle connection)
    {
        var handle = new Handle(connection, log);
        _handles.Add(handle);
        return handle;
    }

    internal sealed class Provider : ITransportAdapterProvider
    {
        public Transport Create(Transport wrappedTransport, ExtendedActorSystem system) =>
            new OneWayTransport(wrappedTransport, system.Log);
    }

    private sealed class Handle : AssociationHandle
    {
        /// <summary>Akka's transport heartbeats are this small. They still pass, so Akka considers the connection healthy.</summary>
        private const int ControlFrameBytes = 8;

        public volatile bool IsBroken;

        private readonly AssociationHandle _inner;
        private readonly ILoggingAdapter _log;

        public Handle(AssociationHandle inner, ILoggingAdapter log)
            : base(inner.LocalAddress, inner.RemoteAddress) => (_inner, _log, ReadHandlerSource) = (inner, log, inner.ReadHandlerSource);

        public override bool Write(ByteString payload) => (IsBroken && payload.Length > ControlFrameBytes) || _inner.Write(payload);

        [Obsolete("Obsolete in the base class, but abstract.")]
        public override void Disassociate() => _inner.Disassociate("closed by Akka", _log);
    }
}
