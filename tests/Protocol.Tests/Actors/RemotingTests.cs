using System.Diagnostics;
using System.Runtime.Serialization;
using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using Akka.Serialization;
using AkkaKv.Hosting;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>Messages between two members of an application, neither of which configures a serializer.</summary>
public sealed class RemotingTests(RemotingTests.Members members) : IClassFixture<RemotingTests.Members>
{
    private static readonly Type[] Markers =
        [typeof(IClientRequest), typeof(ClientReply), typeof(IWatchCommand), typeof(WatchUpdate), typeof(WatchEvent)];

    /// <summary>Every public request and reply, and every record of the hosting namespace.</summary>
    private static IEnumerable<Type> MessageTypes => typeof(Put).Assembly.GetExportedTypes().Where(type => Markers.Any(type.IsAssignableTo))
        .Concat(typeof(AkkaKvActor).Assembly.GetExportedTypes()
            .Where(type => type.Namespace == typeof(AkkaKvActor).Namespace && type.GetMethod("<Clone>$") is not null))
        .Where(type => !type.IsAbstract)
        .Select(type => type.IsGenericTypeDefinition ? type.MakeGenericType(typeof(Basket)) : type)
        .Append(typeof(AddToBasket));

    [Fact]
    public Task Every_public_message_should_arrive_intact_alone_or_inside_another_message() => Seeded.RunAsync(3, async seed =>
    {
        Assert.Empty(new[] { typeof(Found), typeof(Transact), typeof(TracedRequest), typeof(ValueRead<Basket>) }.Except(MessageTypes));
        var random = new Random(seed);
        Type[] parts = [typeof(ReadOnlyMemory<byte>), typeof(VersionedValue), typeof(ScanRow), typeof(OperationResult)];
        await Task.WhenAll(MessageTypes.Concat(parts).Select(async type =>
        {
            var message = MessageOf(type, random);
            await AssertEchoesAsync(message);
            await AssertEchoesAsync(new Holder<object>(message));
            await AssertEchoesAsync(Activator.CreateInstance(typeof(Holder<>).MakeGenericType(type), message)!);
        }));
    });

    [Fact]
    public async Task Reply_should_keep_its_key_retry_and_message()
    {
        var retry = new Put("a", "1") { WriteId = new WriteIdSource().NextStamp().AsRetry() };
        var timeout = new RequestTimeout(1, 2) { Key = retry.Key, Retry = retry };

        var several = await EchoAsync(new MultiReply([timeout, NotReady.ClientDisposed]));

        foreach (var copy in (RequestTimeout[])[await EchoAsync(timeout), (RequestTimeout)several.Replies[0]])
            Assert.Equal(("a", Structure.Of(retry)), (copy.KeyText, Structure.Of(copy.Retry)));
        Assert.Equal(NotReady.ClientDisposed, several.Replies[1]);
        Assert.Equal(NotReady.ClientDisposed, (await EchoAsync(new WatchUpdate("w", NotReady.ClientDisposed))).Reply);
    }

    [Fact]
    public void Released_decoder_should_skip_the_annotations_of_every_reply() => Seeded.Run(3, seed =>
    {
        foreach (var type in MessageTypes.Where(type => type.IsAssignableTo(typeof(ClientReply))))
        {
            var reply = (ClientReply)RandomMessages.Of(type, new Random(seed)) with { Key = "a"u8.ToArray() };
            var copy = ProtocolCodec.Decode(ProtocolCodec.KindOf(reply), AnnotatedCodec.Encode(reply));
            Assert.Equal(Structure.Of(reply), Structure.Of(copy));
        }
    });

    [Fact]
    public async Task Correlation_ids_and_trace_contexts_should_keep_their_type_and_value()
    {
        object?[] ids =
        [
            null, 7, 7L, "id", Guid.NewGuid(), DayOfWeek.Friday, (1, "a"), members.Echo,
            new Holder<object>(members.Echo), new Holder<object>(7),
        ];
        foreach (var id in ids) Assert.Equal(id, (await EchoAsync(new CorrelatedRequest(new Get("a"), id))).CorrelationId);

        var parent = new ActivityContext(
            ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded, "a=1", isRemote: true);
        Assert.Equal(parent, (await EchoAsync(new TracedRequest(new Get("a"), parent))).Parent);
    }

    [Fact]
    public void Invalid_or_deeply_nested_envelope_should_be_rejected()
    {
        var serializer = new EnvelopeSerializer(members.Front);
        var nested = new CorrelatedRequest(new Get("a"));
        for (var depth = 0; depth < 10; depth++) nested = nested with { CorrelationId = nested };

        foreach (var bytes in (byte[][])[[], [0xFF], serializer.ToBinary(nested)])
            Assert.Throws<SerializationException>(() => serializer.FromBinary(bytes, serializer.Manifest(nested)));
    }

    [Fact]
    public void Event_that_was_stored_without_the_converter_should_still_be_read()
    {
        var stored = new NewtonSoftJsonSerializer(members.Front).ToBinary(new Holder<Written>(new Written(new byte[3], "etag", "v")));

        var read = members.Front.Serialization.FindSerializerForType(typeof(object)).FromBinary<Holder<Written>>(stored);

        Assert.Equal("etag", read.Content.ETag);
    }

    [Fact]
    public void Typed_messages_should_be_registrable_by_name_as_a_node_requires()
    {
        Type[] types = [.. MessageTypes.Where(type => type.IsGenericType), typeof(AddToBasket), typeof(Holder<Written>)];
        var names = types.Select((type, index) => $"{NamedTypes.Path}.t{index} = \"{SerializerRegistration.TypeName(type)}\"");
        using var system = ActorSystem.Create("named", string.Join('\n', names));
        system.Settings.InjectTopLevelFallback(NamedTypes.From(system.Settings.Config).Bindings());

        Seeded.Run(3, seed => Assert.All(types, type =>
        {
            var message = RandomMessages.Of(type, new Random(seed));
            var serializer = Assert.IsType<NamedTypeSerializer>(system.Serialization.FindSerializerFor(message));
            var copy = serializer.FromBinary(serializer.ToBinary(message), serializer.Manifest(message));
            Assert.Equal(Structure.Of(message), Structure.Of(copy));
        }));
    }

    [Fact]
    public async Task Typed_values_should_arrive_as_the_client_would_store_them()
    {
        var ticket = new Ticket();

        Assert.Equal([1, 2], (await EchoAsync(new PutValue<Memory<byte>>("k", new byte[] { 1, 2 }))).Value.ToArray());
        Assert.Equal(ticket.Id, (await EchoAsync(new ValueUpdated<Ticket>("k", ticket))).Value.Id);
        Assert.Equal("[1]", (await EchoAsync(new ValueRead<JsonElement>("k", true, JsonElement.Parse("[1]")))).Value.GetRawText());
        Assert.False((await EchoAsync(new ValueRead<JsonElement>("k", false, default))).Exists);
        Assert.Equal("", (await EchoAsync(new PutValue<string>("k", ""))).Value);
    }

    private static object MessageOf(Type type, Random random)
    {
        var put = (Put)RandomMessages.Of(typeof(Put), random);
        if (type == typeof(CorrelatedRequest)) return new CorrelatedRequest(put, random.Next());
        if (type == typeof(CorrelatedReply)) return new CorrelatedReply(put, (Found)RandomMessages.Of(typeof(Found), random), "id");
        if (type == typeof(TracedRequest)) return new TracedRequest(new CorrelatedRequest(put), default);
        var message = RandomMessages.Of(type, random);
        return message is ClientReply reply ? reply with { Key = put.Key } : message;
    }

    private async Task AssertEchoesAsync(object message)
    {
        var copy = await EchoAsync(message);
        Assert.Equal(Structure.Of(message), Structure.Of(copy));
        if (message is ClientReply reply) Assert.Equal(reply.Key.ToArray(), ((ClientReply)copy).Key.ToArray());
    }

    private Task<T> EchoAsync<T>(T message)
    {
        // Remoting only logs the exceptions of a serializer, so the test would otherwise fail with a timeout.
        var serialization = members.Front.Serialization;
        var serializer = serialization.FindSerializerFor(message);
        serialization.Deserialize(serialization.Serialize(message), serializer.Identifier, Serialization.ManifestFor(serializer, message));
        return members.Echo.Ask<T>(message, Eventually.Limit);
    }

    private sealed record Holder<T>(T Content);

    private sealed class Ticket
    {
        public Guid Id { get; } = Guid.NewGuid();
    }

    private sealed class EchoActor : ReceiveActor
    {
        public EchoActor() => ReceiveAny(message => Sender.Tell(message));
    }

    public sealed class Members : IAsyncLifetime
    {
        private const string Remoting = "akka { actor.provider = remote, remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }";

        private readonly TestHosts _hosts = new();

        internal ExtendedActorSystem Front { get; private set; } = null!;

        /// <summary>An actor of the other member.</summary>
        internal IActorRef Echo { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            var back = await StartAsync(akka => akka.WithAkkaKvClient());
            Front = await StartAsync(akka => akka.WithAkkaKvSerialization());
            back.ActorOf(Props.Create(() => new EchoActor()), "echo");
            Echo = await Front.ActorSelection($"{back.Provider.DefaultAddress}/user/echo").ResolveOne(Eventually.Limit);
        }

        public Task DisposeAsync() => _hosts.StopAsync();

        private async Task<ExtendedActorSystem> StartAsync(Action<AkkaConfigurationBuilder> configure) =>
            (ExtendedActorSystem)await _hosts.StartAsync(
                new InMemoryAkkaKv(), akka => configure(akka.AddHocon(Remoting, HoconAddMode.Prepend)));
    }
}
