using System.Diagnostics;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using AkkaKv.Hosting;
using Google.Protobuf;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace AkkaKv.Protocol;

/// <summary>
/// Serializes the messages that wrap a request or reply, with the serializer of each part, and a bare key, value or context.
/// </summary>
internal sealed class EnvelopeSerializer(ExtendedActorSystem owner) : SerializerWithStringManifest(owner)
{
    private const string RequestManifest = "q";
    private const string ReplyManifest = "r";
    private const string TracedManifest = "t";
    private const string BytesManifest = "b";
    private const int MaximumDepth = 8;

    /// <summary>The number of enclosing envelopes that this thread is decoding. A correlation ID can be another envelope.</summary>
    [ThreadStatic]
    private static int _depth;

    public static HashSet<Type> Types { get; } =
        [typeof(CorrelatedRequest), typeof(CorrelatedReply), typeof(TracedRequest), typeof(ReadOnlyMemory<byte>)];

    public static Config Config => SerializerRegistration.ConfigFor<EnvelopeSerializer>("akkakv-envelope", Types);

    /// <inheritdoc/>
    public override int Identifier => 4715;

    /// <inheritdoc/>
    public override string Manifest(object o) => o switch
    {
        CorrelatedRequest => RequestManifest,
        CorrelatedReply => ReplyManifest,
        TracedRequest => TracedManifest,
        ReadOnlyMemory<byte> => BytesManifest,
        _ => throw Unsupported(o),
    };

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj)
    {
        if (obj is ReadOnlyMemory<byte> bytes) return bytes.ToArray();
        ActorWire.Envelope wire = obj switch
        {
            CorrelatedRequest request => new() { Request = Pack(request.Request), CorrelationId = Pack(request.CorrelationId) },
            CorrelatedReply reply =>
                new() { Request = Pack(reply.Request), Reply = Pack(reply.Reply), CorrelationId = Pack(reply.CorrelationId) },
            TracedRequest traced => ToWire(traced),
            _ => throw Unsupported(obj),
        };
        return wire.ToByteArray();
    }

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (manifest == BytesManifest) return new ReadOnlyMemory<byte>(bytes);
        try
        {
            _depth++;
            if (_depth > MaximumDepth) throw new SerializationException($"AkkaKv envelopes are nested more than {MaximumDepth} deep.");
            var wire = ActorWire.Envelope.Parser.ParseFrom(bytes);
            return manifest switch
            {
                RequestManifest => new CorrelatedRequest(Require<IClientRequest>(wire.Request), Unpack(wire.CorrelationId)),
                ReplyManifest => new CorrelatedReply(
                    Require<IClientRequest>(wire.Request), Require<ClientReply>(wire.Reply), Unpack(wire.CorrelationId)),
                TracedManifest => new TracedRequest(Require<object>(wire.Request), ParentIn(wire)),
                _ => throw new SerializationException($"'{manifest}' is not an AkkaKv envelope manifest."),
            };
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new SerializationException($"Cannot decode an AkkaKv envelope: {e.Message}", e);
        }
        finally
        {
            _depth--;
        }
    }

    private ActorWire.Envelope ToWire(TracedRequest traced)
    {
        var parent = traced.Parent;
        var wire = new ActorWire.Envelope
        {
            Request = Pack(traced.Request),
            TraceParent = FormattableString.Invariant($"00-{parent.TraceId}-{parent.SpanId}-{(int)parent.TraceFlags:x2}"),
        };
        if (parent.TraceState is { } state) wire.TraceState = state;
        return wire;
    }

    private static ActivityContext ParentIn(ActorWire.Envelope wire) =>
        ActivityContext.TryParse(wire.TraceParent, wire.HasTraceState ? wire.TraceState : null, isRemote: true, out var parent)
            ? parent
            : default;

    private ActorWire.Payload? Pack(object? value)
    {
        if (value is null) return null;
        // Akka has no binding for the temporary reference of an Ask, and nodes disable the fallback serializer.
        if (value is IActorRef actor) return new() { ActorPath = actor.IsNobody() ? "" : AkkaSerialization.SerializedActorPath(actor) };
        var serializer = system.Serialization.FindSerializerFor(value);
        // Without its type, JSON would return a Guid as a string, and an enum as a number.
        if (serializer is NewtonSoftJsonSerializer && value is ValueType)
            value = Activator.CreateInstance(typeof(ValueSurrogate<>).MakeGenericType(value.GetType()), value)!;
        return new ActorWire.Payload
        {
            Serializer = serializer.Identifier,
            Manifest = AkkaSerialization.ManifestFor(serializer, value),
            Body = ClientCodec.Wrap(serializer.ToBinary(value)),
        };
    }

    private object? Unpack(ActorWire.Payload? payload)
    {
        if (payload is null) return null;
        if (payload.HasActorPath) return payload.ActorPath is "" ? ActorRefs.Nobody : system.Provider.ResolveActorRef(payload.ActorPath);
        var value = system.Serialization.Deserialize(payload.Body.ToByteArray(), payload.Serializer, payload.Manifest);
        return value is IValueSurrogate surrogate ? surrogate.Value : value;
    }

    private T Require<T>(ActorWire.Payload? payload)
        where T : class => Unpack(payload) as T ?? throw new SerializationException($"An AkkaKv envelope lacks its {typeof(T).Name}.");

    private static SerializationException Unsupported(object message) => new($"{message.GetType()} is not an AkkaKv envelope.");

    private sealed record ValueSurrogate<T>(T Value) : IValueSurrogate
        where T : struct
    {
        object IValueSurrogate.Value => Value;
    }

    private interface IValueSurrogate
    {
        object Value { get; }
    }
}
