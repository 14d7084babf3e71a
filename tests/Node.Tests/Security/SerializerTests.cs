using Akka.Actor;
using Akka.Configuration;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Any client of the Akka port can choose the serializer, so serializers that can create arbitrary types must be absent.</summary>
[Trait("Category", "Slow")]
public sealed class SerializerTests
{
    private const string Plain =
        """
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }
        """;

    [Fact]
    public async Task Generic_json_should_not_be_read_from_the_wire()
    {
        using var sender = ActorSystem.Create("sender", ConfigurationFactory.ParseString(Plain));
        // Control case: a default actor system deserializes the payload, which proves that the test can detect it.
        using var open = ActorSystem.Create("open", ConfigurationFactory.ParseString(Plain));
        var address = ((ExtendedActorSystem)open).Provider.DefaultAddress;
        Made.Count = 0;
        sender.ActorSelection($"{address}/user/kv").Tell(new Made());
        await Eventually.HoldsAsync(() => Made.Count > 0, "an open actor system makes an object out of JSON");

        await using var cluster = await TestCluster.StartAsync(
            1, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        Made.Count = 0;
        await using var client = AkkaKvClient.Create(
            sender, [$"127.0.0.1:{cluster[0].Port}"], new AkkaKvClientOptions { Timeout = Eventually.Limit });
        await client.PutAsync("before", "1");
        sender.ActorSelection($"{cluster[0].Running.AkkaAddress}/user/kv").Tell(new Made());
        // Messages on one connection are ordered, so this response means that the previous message was processed.
        await client.PutAsync("after", "1");
        Assert.Equal(0, Made.Count);
    }

    [Theory]
    [InlineData(1, typeof(ShutJsonSerializer))]
    [InlineData(3, typeof(ShutDaemonMsgCreateSerializer))]
    public async Task Serializer_should_be_disabled(int identifier, Type shut)
    {
        await using var cluster = await TestCluster.StartAsync(
            1, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        var serialization = ((ExtendedActorSystem)cluster[0].Running.ActorSystem).Serialization;
        var refused = Assert.ThrowsAny<Exception>(
            () => serialization.Deserialize("{}"u8.ToArray(), identifier, typeof(Made).AssemblyQualifiedName));
        Assert.Contains(refused.GetBaseException().GetType() == typeof(System.Runtime.Serialization.SerializationException) ? "disabled" : shut.Name, refused.GetBaseException().Message, StringComparison.Ordinal);
    }

    /// <summary>Counts how many times it is deserialized.</summary>
    public sealed class Made
    {
        private string _name = "mallory";

        public static int Count { get; set; }

        public string Name
        {
            get => _name;
            set => (_name, Count) = (value, Count + 1);
        }
    }
}
