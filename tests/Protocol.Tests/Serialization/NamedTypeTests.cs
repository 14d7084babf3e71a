using System.Runtime.Serialization;
using System.Text;
using System.Text.Json.Serialization;
using Akka.Actor;
using Akka.Configuration;

namespace AkkaKv.Protocol.Tests;

/// <summary>Only types that the application has registered by name are serialized.</summary>
public sealed class NamedTypeTests : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("types", """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.persistence.akkakv.types {
          moved = "AkkaKv.Protocol.Tests.NamedTypeTests+Moved, AkkaKv.Protocol.Tests"
          "shop.event" = "AkkaKv.Protocol.Tests.NamedTypeTests+ShopEvent, AkkaKv.Protocol.Tests"
          adopted = "AkkaKv.Protocol.Tests.NamedTypeTests+Adopted, AkkaKv.Protocol.Tests"
          lossy = "AkkaKv.Protocol.Tests.NamedTypeTests+Lossy, AkkaKv.Protocol.Tests"
          timed = "AkkaKv.Protocol.Tests.NamedTypeTests+Timed, AkkaKv.Protocol.Tests"
        }
        """);

    private readonly NamedTypeSerializer _serializer;

    public NamedTypeTests()
    {
        AkkaKvPersistence.Of(_system);
        _serializer = new NamedTypeSerializer((ExtendedActorSystem)_system);
    }

    public void Dispose() => _system.Dispose();

    [Fact]
    public void Object_should_be_json_under_the_name_of_its_type()
    {
        var moved = new Moved("a", [1, 2], (3, "b"));
        Assert.Equal("moved", _serializer.Manifest(moved));
        Assert.Equal("""{"Where":"a","Steps":[1,2],"Pair":{"Item1":3,"Item2":"b"}}""", Encoding.UTF8.GetString(_serializer.ToBinary(moved)));
        var again = (Moved)_serializer.FromBinary(_serializer.ToBinary(moved), "moved");
        Assert.Equal((moved.Where, moved.Pair), (again.Where, again.Pair));
        Assert.Equal(moved.Steps, again.Steps);
        Assert.IsType<NamedTypeSerializer>(_system.Serialization.FindSerializerFor(moved));
    }

    [Fact]
    public void Derived_type_should_be_kept_if_the_registered_type_declares_it()
    {
        ShopEvent paid = new Paid(4);
        Assert.Equal("shop.event", _serializer.Manifest(paid));
        Assert.Equal(paid, _serializer.FromBinary(_serializer.ToBinary(paid), "shop.event"));
        Assert.Contains("is not registered. Add it", Assert.Throws<SerializationException>(() => _serializer.Manifest(new Undeclared())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Type_that_would_lose_data_should_be_rejected_before_it_is_stored()
    {
        // A first object with default values must not exempt later ones from the check.
        Assert.NotEmpty(_serializer.ToBinary(Lossy.With(0)));
        Assert.Contains("loses", Assert.Throws<SerializationException>(() => _serializer.ToBinary(Lossy.With(3))).Message, StringComparison.Ordinal);
        Assert.NotEmpty(_serializer.ToBinary(new Timed()));
    }

    [Fact]
    public void Plain_JSON_should_store_a_member_as_its_declared_type()
    {
        using var system = ActorSystem.Create(
            "plain", ConfigurationFactory.ParseString($"{NamedTypeSerializer.PlainJsonPath} = on").WithFallback(_system.Settings.Config));
        var plain = new NamedTypeSerializer((ExtendedActorSystem)system);
        var adopted = new Adopted(new Dog("Rex", "collie"), (1, 2));

        Assert.Throws<SerializationException>(() => _serializer.ToBinary(adopted));
        Assert.Equal(adopted with { Pet = new Pet("Rex") }, plain.FromBinary(plain.ToBinary(adopted), "adopted"));
        Assert.Throws<SerializationException>(() => plain.ToBinary(Lossy.With(3)));
    }

    [Fact]
    public void Clr_type_name_should_not_be_deserialized()
    {
        foreach (var name in (string[])["", "nobody", typeof(Moved).AssemblyQualifiedName!, "System.IO.FileInfo"])
            Assert.Contains("is not registered in", Assert.Throws<SerializationException>(() => _serializer.FromBinary("{}"u8.ToArray(), name)).Message, StringComparison.Ordinal);
        Assert.Throws<SerializationException>(() => _serializer.FromBinary("[7"u8.ToArray(), "moved"));
    }

    [Theory]
    [InlineData("a = \"Shop.Nothing, Shop\"", "a refers to the type 'Shop.Nothing, Shop', which was not found")]
    [InlineData("a = \"System.Version\", b = \"System.Version\"", "System.Version under 2 names")]
    public void Invalid_configuration_should_be_rejected(string types, string why) => Assert.Contains(
        why, Assert.Throws<ConfigurationException>(() => NamedTypes.From(ConfigurationFactory.ParseString($"{NamedTypes.Path} {{ {types} }}"))).Message,
        StringComparison.Ordinal);

    public sealed record Moved(string Where, int[] Steps, (int Number, string Text) Pair);

    [JsonDerivedType(typeof(Paid), "paid")]
    public abstract record ShopEvent;

    public sealed record Paid(int Amount) : ShopEvent;

    public sealed record Undeclared : ShopEvent;

    public record Pet(string Name);

    public sealed record Dog(string Name, string Breed) : Pet(Name);

    public sealed record Adopted(Pet Pet, (int, int) Place);

    public sealed class Lossy
    {
        private int _amount;

        public int Amount => _amount;

        public static Lossy With(int amount) => new() { _amount = amount };
    }

    /// <summary>Has a property that changes on every read, which is not data loss.</summary>
    public sealed class Timed
    {
        private static int _reads;

        private readonly int _first = 1;

        public int Reads => _first + _reads++;
    }
}
